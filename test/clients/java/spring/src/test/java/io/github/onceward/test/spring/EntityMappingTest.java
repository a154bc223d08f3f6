package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Less common mappings, and several calls in one request, with and without a failed try. */
class EntityMappingTest extends EntityCase {
  EntityMappingTest() {
    jdbc.execute(Plan.SCHEMA);
    jdbc.update("INSERT INTO plan VALUES (?, 0, 0, 0, NULL, '{}', 'shop')", ref);
    jdbc.update("INSERT INTO monthly VALUES (?)", ref);
    jdbc.update("INSERT INTO installment VALUES (?, 1, ?, 0)", ref, ref);
    jdbc.update("INSERT INTO fee VALUES (gen_random_uuid(), ?, 0)", ref);
  }

  private Plan plan() {
    return entities.find(Plan.class, ref);
  }

  private void assertRequest(String expected, Runnable controller) throws Exception {
    assertEquals(expected, request(controller).split(" \\[")[0]);
  }

  private void assertRow(String expected, String query) {
    assertEquals(expected, jdbc.queryForObject(query, String.class, ref));
  }

  /** Charges, then changes the entity, under a key of its own. */
  private <T> void pay(String key, T entity, Consumer<T> change) {
    bean(Retried.OnMethod.class)
        .springRetry(
            ref + key,
            () -> {
              charge();
              change.accept(entity);
              return "ok";
            });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void convertedAndJsonValuesChangeOnce(int failed) throws Exception {
    failures.set(failed);
    jdbc.update("UPDATE plan SET memo = 'a' WHERE id = ?", ref);
    assertRequest(
        "200 charges=1",
        () ->
            call(
                plan(),
                plan -> {
                  plan.memo.text += "b";
                  plan.metadata.merge("k", "c", String::concat);
                  charge();
                }));
    assertRow("abc", "SELECT memo || (metadata->>'k') FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aConvertedValueWithoutEqualsCanBeAnArgument(int failed) throws Exception {
    failures.set(failed);
    jdbc.update("UPDATE plan SET memo = 'a' WHERE id = ?", ref);
    assertRequest("200 charges=1", () -> call(plan().memo, memo -> charge()));
  }

  @Test
  void aValueWithoutEqualsDoesNotHideAnUpdateDuringTheBackoff() throws Exception {
    jdbc.update("UPDATE plan SET memo = 'a' WHERE id = ?", ref);
    Runnable update =
        () -> jdbc.update("UPDATE plan SET memo = 'b', version = 1 WHERE id = ?", ref);
    onNextRetry(() -> CompletableFuture.runAsync(update).join());
    assertRequest(
        "200 charges=1",
        () ->
            call(
                "resilience4j",
                plan().id,
                unused -> {
                  charge();
                  plan().cents++;
                }));
    assertRow("b1", "SELECT memo || cents FROM plan WHERE id = ?");
  }

  @Test
  void aConvertedValueWithoutEqualsIsNotTheCallersChange() throws Exception {
    jdbc.update("UPDATE plan SET memo = 'a' WHERE id = ?", ref);
    Runnable update =
        () -> jdbc.update("UPDATE plan SET memo = 'b', version = 1 WHERE id = ?", ref);
    assertRequest(
        "200 charges=1",
        () ->
            call(
                plan().id,
                unused -> {
                  CompletableFuture.runAsync(update).join();
                  charge();
                  plan().cents++;
                }));
    assertRow("b1", "SELECT memo || cents FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void anAuditListenerCountsOneUpdate(int failed) throws Exception {
    failures.set(failed);
    assertRequest(
        "200 charges=1",
        () -> {
          plan().cents++;
          pay("", plan(), plan -> plan.cents++);
        });
    assertRow("2 1", "SELECT cents || ' ' || edits FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aCollectionInAChangedEmbeddableGetsOneElement(int failed) throws Exception {
    failures.set(failed);
    Runnable controller =
        () -> {
          plan().history.author = "caller";
          call(
              plan(),
              plan -> {
                plan.history.notes.add("paid");
                charge();
              });
        };
    if (failed > 0) {
      assertRequest("500 charges=0", controller);
    }
    assertRequest("200 charges=1", controller);
    assertRow("1", "SELECT count(*) FROM plan_notes WHERE plan_id = ?");
    assertRow("caller", "SELECT author FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aCollectionInANewEntitysEmbeddableGetsOneElement(int failed) throws Exception {
    failures.set(failed);
    Plan created = new Plan();
    created.id = ref + "new";
    assertRequest(
        "200 charges=1",
        () ->
            call(
                created,
                plan -> {
                  plan.history.notes.add("paid");
                  entities.persist(plan);
                  entities.flush();
                  charge();
                }));
    assertRow("1", "SELECT count(*) FROM plan_notes WHERE plan_id = ? || 'new'");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aConverterThatRejectsAnIncompleteArgumentLosesNoChange(int failed) throws Exception {
    failures.set(failed);
    Plan draft = new Plan();
    draft.memo = new Plan.Memo(null);
    Runnable controller =
        () -> {
          plan().cents++;
          call(draft, unused -> charge());
        };
    if (failed > 0) {
      assertRequest("500 charges=0", controller);
    }
    assertRequest("200 charges=1", controller);
    assertRow("1", "SELECT cents FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void theParentOfAnArgumentWithACompositeIdStaysManaged(int failed) throws Exception {
    failures.set(failed);
    assertRequest(
        "200 charges=2",
        () -> {
          Plan own = plan();
          pay("first", own.installments.get(0), installment -> installment.cents++);
          pay("second", own, plan -> plan.cents++);
        });
    assertRow("1", "SELECT cents FROM installment WHERE ref = ?");
    assertRow("1", "SELECT cents FROM plan WHERE id = ?");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void anElementOfAnEagerCollectionIsSaved(int failed) throws Exception {
    failures.set(failed);
    assertRequest("200 charges=1", () -> pay("", plan().fees.get(0), fee -> fee.cents++));
    assertRow("1", "SELECT cents FROM fee WHERE plan_id = ?");
  }

  @Test
  void aParentWithAnElementOfItsEagerCollectionStopsTheTries() throws Exception {
    Runnable controller =
        () -> {
          Plan.Fee fee = plan().fees.get(0);
          call(
              plan(),
              plan -> {
                charge();
                fee.cents++;
              });
        };
    assertRequest("500 charges=0", controller);
    assertRequest("200 charges=1", controller);
    assertRow("1", "SELECT cents FROM fee WHERE plan_id = ?");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLaterCallMustSaveAnEntityThatStayedDetached(boolean saves) throws Exception {
    Runnable controller =
        () -> {
          Plan.Fee own = plan().fees.get(0);
          pay("first", plan(), plan -> plan.cents++);
          call(
              own,
              fee -> {
                fee.cents++;
                if (saves) {
                  entities.merge(fee);
                }
              });
        };
    if (!saves) {
      assertRequest("500 charges=1", controller);
    }
    assertRequest("200 charges=1", controller);
    assertRow("1", "SELECT cents FROM fee WHERE plan_id = ?");
  }

  @Test
  void aCollectionInAnUnchangedEmbeddableGetsOneElement() throws Exception {
    assertRequest(
        "200 charges=1",
        () -> {
          assertEquals(0, plan().history.notes.size());
          call(
              plan(),
              plan -> {
                plan.history.notes.add("paid");
                charge();
              });
        });
    assertRow("1", "SELECT count(*) FROM plan_notes WHERE plan_id = ?");
  }

  @Test
  void fetchedCollectionsCanBeReadAfterTheRequest() throws Exception {
    AtomicReference<Plan> own = new AtomicReference<>();
    assertRequest(
        "200 charges=1",
        () -> {
          own.set(plan());
          assertEquals(1, plan().installments.size() + plan().history.notes.size());
          call(plan(), unused -> charge());
          entities.clear(); // The response can arrive before the session closes.
        });
    assertEquals(1, own.get().installments.size() + own.get().history.notes.size());
  }

  @Test
  void aCommittedFieldDoesNotBypassTheOptimisticLock() {
    Plan plan = plan();
    Supplier<String> work =
        () -> {
          if (plan.memo == null) {
            plan.memo = new Plan.Memo("key");
            plan.version++;
            // Version 2 stands for a later update by another transaction.
            separately(
                () -> jdbc.update("UPDATE plan SET memo = 'key', version = 2 WHERE id = ?", ref));
          }
          charge();
          return plan.memo.text + " " + plan.version;
        };
    assertEquals("key 0", bean(Retried.OnMethod.class).springRetry(ref, work));
  }

  @Test
  void anArgumentThatASeparateTransactionHasInsertedKeepsItsId() throws Exception {
    assertRequest(
        "200 charges=1",
        () ->
            call(
                new Payment(new Order(ref, 100)),
                payment -> {
                  separately(() -> bean(Payments.class).save(payment));
                  charge();
                }));
    assertEquals(1, Shop.rows(ref));
  }

  @Test
  void theLastEntityOfALargeBatchIsSaved() throws Exception {
    jdbc.update(
        "INSERT INTO versioned_accounts SELECT ? || n, 0, 0 FROM generate_series(1, 1100) n", ref);
    assertRequest(
        "200 charges=2",
        () -> {
          List<Account> batch =
              entities
                  .createQuery("FROM Account WHERE id LIKE ?1", Account.class)
                  .setParameter(1, ref + "%")
                  .getResultList();
          pay("first", batch.get(0), account -> account.cents++);
          pay("last", batch.get(1100), account -> account.cents++);
        });
    assertRow("2", "SELECT sum(cents) FROM versioned_accounts WHERE id LIKE ? || '%'");
  }
}
