package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.data.jpa.repository.support.SimpleJpaRepository;

/** Each try gets the caller's JPA entities as the first try got them. */
class EntityRetryTest extends EntityCase {
  record Command(List<Invoice> invoices) {}

  static List<String> ways() {
    return List.of("spring retry", "transactional", "resilience4j");
  }

  private void addCentAndPay(Invoice invoice) {
    invoice.addCent();
    entities.flush();
    chargeAndMarkPaid(invoice);
  }

  @ParameterizedTest
  @MethodSource("ways")
  void aChangeToTheArgumentIsSavedAndReplayed(String way) throws Exception {
    Runnable controller = () -> call(way, load(), this::chargeAndMarkPaid);
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
  }

  @ParameterizedTest
  @MethodSource("ways")
  void aNewArgumentIsInsertedOnce(String way) throws Exception {
    Runnable controller =
        () ->
            call(
                way,
                newInvoice(),
                invoice -> {
                  invoices.save(invoice);
                  charge();
                });
    assertEquals("200 charges=1 [open cents=0 items=1, open cents=0 items=1]", request(controller));
  }

  @ParameterizedTest
  @MethodSource("ways")
  void aChangedArgumentCanBePassedToSave(String way) throws Exception {
    Runnable controller =
        () ->
            call(
                way,
                load(),
                invoice -> {
                  chargeAndMarkPaid(invoice);
                  invoices.save(invoice);
                });
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
  }

  @ParameterizedTest
  @MethodSource("ways")
  void aRowThatTheMethodCreatesIsInsertedOnce(String way) throws Exception {
    Runnable controller =
        () ->
            call(
                way,
                load(),
                invoice -> {
                  invoices.save(newInvoice());
                  charge();
                });
    assertEquals("200 charges=1 [open cents=0 items=1, open cents=0 items=1]", request(controller));
  }

  @ParameterizedTest
  @MethodSource("ways")
  void anIncrementIsAppliedOnce(String way) throws Exception {
    Runnable controller =
        () ->
            call(
                way,
                load(),
                invoice -> {
                  invoice.addCent();
                  charge();
                });
    assertEquals("200 charges=1 [open cents=1 items=1]", request(controller));
  }

  @ParameterizedTest
  @MethodSource("ways")
  void theCallersChangeToTheArgumentIsSaved(String way) throws Exception {
    Runnable controller =
        () -> {
          load().addCent();
          call(way, load(), invoice -> charge());
        };
    assertEquals("200 charges=1 [open cents=1 items=1]", request(controller));
  }

  @Test
  void bothIncrementsSurviveTwoFlushedTries() throws Exception {
    failures.set(2);
    Runnable controller =
        () -> {
          load().addCent();
          call(load(), this::addCentAndPay);
        };
    assertEquals("200 charges=1 [paid cents=2 items=1]", request(controller));
  }

  @Test
  void theCallersChangeToAnEntityThatItDoesNotPassIsSaved() throws Exception {
    Runnable controller =
        () -> {
          load().addCent();
          call(ref, unused -> charge());
        };
    assertEquals("200 charges=1 [open cents=1 items=1]", request(controller));
  }

  @Test
  void theCallerCanSaveItsOwnObjectAfterPassingAnId() throws Exception {
    Runnable controller =
        () -> {
          Invoice own = load();
          call(id, unused -> chargeAndMarkPaid(load()));
          own.addCent();
          invoices.save(own);
        };
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
  }

  @Test
  void aVersionedAssociationIsIncrementedOnce() throws Exception {
    Runnable controller =
        () ->
            call(
                load(),
                invoice -> {
                  invoice.account.cents++;
                  addCentAndPay(invoice);
                });
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
    assertEquals(1, balance());
  }

  @Test
  void collectionsGetTheChangesOfOneTry() throws Exception {
    failures.set(2);
    Runnable controller =
        () -> {
          assertEquals(1, load().lines.size());
          call(
              load(),
              invoice -> {
                invoice.lines.get(0).quantity += 10;
                invoice.lines.add(new Invoice.Line());
                invoice.tags.add("tag " + invoice.tags.size());
                addCentAndPay(invoice);
              });
        };
    assertEquals("200 charges=1 [paid cents=1 items=12]", request(controller));
    assertEquals(
        List.of("tag 0"),
        jdbc.queryForList("SELECT tags FROM invoice_tags WHERE invoice_id = ?", String.class, id));
  }

  @Test
  void aLazyCollectionLoadsInTheSecondTry() throws Exception {
    Runnable controller =
        () ->
            call(
                load(),
                invoice -> {
                  charge();
                  invoice.lines.get(0).quantity++;
                });
    assertEquals("200 charges=1 [open cents=0 items=2]", request(controller));
  }

  @Test
  void aLazyProxyLoadsInTheSecondTry() throws Exception {
    Runnable controller = () -> call(invoices.getReferenceById(id), this::chargeAndMarkPaid);
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
  }

  @Test
  void aProxyThatAFailedTryHasLoadedIsReloaded() throws Exception {
    failures.set(2);
    Runnable controller = () -> call(invoices.getReferenceById(id), this::addCentAndPay);
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
  }

  @Test
  void entitiesInsideAnArgumentAreRestored() throws Exception {
    Runnable controller =
        () ->
            call(
                new Command(List.of(load(), newInvoice())),
                command -> {
                  command.invoices().forEach(Invoice::addCent);
                  invoices.save(command.invoices().get(1));
                  charge();
                });
    assertEquals("200 charges=1 [open cents=1 items=1, open cents=1 items=1]", request(controller));
  }

  @Test
  void anArgumentThatAFailedTryHasDeletedIsDeletedAgain() throws Exception {
    Runnable controller =
        () ->
            call(
                load(),
                invoice -> {
                  entities.remove(invoice);
                  entities.flush();
                  charge();
                });
    assertEquals("200 charges=1 []", request(controller));
  }

  @Test
  void aTryAfterADatabaseErrorSavesTheArgument() throws Exception {
    Runnable controller =
        () ->
            call(
                load(),
                invoice -> {
                  invoice.addCent();
                  entities
                      .createNativeQuery("SELECT 1 / " + (1 - failures.getAndSet(0)))
                      .getResultList();
                  chargeAndMarkPaid(invoice);
                });
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
  }

  @Test
  void aFallbackSavesItsOwnChangeToTheCallersEntity() throws Exception {
    failures.set(3);
    Runnable controller =
        () -> {
          Invoice invoice = load();
          Supplier<String> work =
              () -> {
                addCentAndPay(invoice);
                return "paid";
              };
          bean(Retried.Recovering.class).recovered(ref, work, () -> invoice.status = "queued");
        };
    assertEquals("200 charges=0 [queued cents=0 items=1]", request(controller));
  }

  @Test
  void theCallerSeesTheLastTrysValuesAfterAFailure() throws Exception {
    failures.set(3);
    Runnable controller =
        () -> {
          Invoice own = load();
          assertThrows(
              IllegalStateException.class,
              () ->
                  call(
                      own,
                      invoice -> {
                        invoice.status = "declined";
                        charge();
                      }));
          invoices.save(own);
        };
    assertEquals("200 charges=0 [declined cents=0 items=1]", request(controller));
  }

  @Test
  void aDetachedArgumentIsIncrementedOnceWithoutOpenInView() {
    Invoice invoice = load();
    bean(Retried.OnMethod.class)
        .springRetry(
            ref,
            () -> {
              invoice.addCent();
              invoices.save(invoice);
              charge();
              return "ok";
            });
    assertEquals("charges=1 [open cents=1 items=1]", effects());
  }

  private int parcels(UUID shipment) {
    return jdbc.queryForObject(
        "SELECT parcels FROM shipment WHERE id = ?", Integer.class, shipment);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLazyAssociationThatRefersBackIsChangedOnce(boolean isLoadedByCaller) throws Exception {
    UUID shipment = UUID.randomUUID();
    jdbc.update("INSERT INTO shipment VALUES (?, 0, 0)", shipment);
    jdbc.update("UPDATE invoice SET shipment_id = ? WHERE id = ?", shipment, id);
    failures.set(2);
    Runnable controller =
        () ->
            call(
                isLoadedByCaller ? entities.find(Shipment.class, shipment).invoice : load(),
                invoice -> {
                  invoice.shipment.addParcel();
                  addCentAndPay(invoice);
                });
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
    assertEquals(1, parcels(shipment));
  }

  @Test
  void aPersistableArgumentIsNewInEachTry() throws Exception {
    Shipment created = new Shipment();
    var shipments = new SimpleJpaRepository<>(Shipment.class, entities);
    Runnable controller =
        () ->
            call(
                created,
                shipment -> {
                  shipments.saveAndFlush(shipment);
                  charge();
                  shipment.addParcel();
                });
    assertEquals("200 charges=1 [open cents=0 items=1]", request(controller));
    assertEquals(1, parcels(created.id));
  }

  @Test
  void aSubclassThatIsNoEntityIsAnOrdinaryArgument() throws Exception {
    Runnable controller = () -> call(new Invoice() {}, form -> chargeAndMarkPaid(load()));
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
  }
}
