package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Where the caller's entities cannot be restored, no success is stored without its write. */
class EntityConflictTest extends EntityCase {
  @RegisterExtension final Warnings log = new Warnings();
  private final List<String> warnings = log.messages;

  /** Another transaction adds 10 cents to the account during the failing try. */
  private void chargeDuringDeposit() {
    if (failures.get() > 0) {
      String deposit = "UPDATE versioned_accounts SET cents = 10, version = 1 WHERE id = ?";
      CompletableFuture.runAsync(() -> jdbc.update(deposit, ref)).join();
    }
    charge();
  }

  @Test
  void aNewerVersionOfTheArgumentStopsTheTries() throws Exception {
    Runnable controller =
        () ->
            call(
                load().account,
                account -> {
                  chargeDuringDeposit();
                  account.cents++;
                });
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [open cents=0 items=1]", request(controller));
    assertEquals(11, balance());
  }

  @Test
  void aMethodThatLoadsTheEntityGetsItsNewerVersion() throws Exception {
    Runnable controller =
        () ->
            call(
                load().ref,
                key -> {
                  entities.find(Account.class, key).cents++;
                  chargeDuringDeposit();
                });
    assertEquals("200 charges=1 [open cents=0 items=1]", request(controller));
    assertEquals(11, balance());
  }

  @Test
  void anUpdateDuringTheBackoffIsNotOverwritten() throws Exception {
    Runnable update = () -> jdbc.update("UPDATE invoice SET cents = 10 WHERE id = ?", id);
    onNextRetry(() -> CompletableFuture.runAsync(update).join());
    Runnable controller =
        () -> call("resilience4j", load().id, unused -> chargeAndMarkPaid(load()));
    assertEquals("200 charges=1 [paid cents=10 items=1]", request(controller));
  }

  @Test
  void aRetryListenersChangeIsSaved() throws Exception {
    onNextRetry(() -> load().addCent());
    Runnable controller = () -> call("resilience4j", load(), this::chargeAndMarkPaid);
    assertEquals("200 charges=1 [paid cents=1 items=1]", request(controller));
  }

  @Test
  void aRetryListenersNewElementIsSaved() throws Exception {
    onNextRetry(() -> load().lines.add(new Invoice.Line()));
    Runnable controller = () -> call("resilience4j", load(), this::chargeAndMarkPaid);
    assertEquals("200 charges=1 [paid cents=0 items=2]", request(controller));
  }

  @Test
  void aChangeToAHiddenStaleEntityFailsBeforeTheCommit() throws Exception {
    Runnable controller =
        () ->
            call(
                new AtomicReference<>(load().account),
                hidden -> {
                  chargeDuringDeposit();
                  hidden.get().cents++;
                });
    assertEquals("500 charges=1 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=2 [open cents=0 items=1]", request(controller));
    assertEquals(11, balance());
  }

  @Test
  void aLazyCollectionAsAnArgumentStopsTheTries() throws Exception {
    Runnable controller =
        () ->
            call(
                load().lines,
                lines -> {
                  assertEquals(1, lines.size());
                  charge();
                  lines.add(new Invoice.Line());
                });
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [open cents=0 items=2]", request(controller));
  }

  @Test
  void theCallersUnsavedCollectionStopsTheTries() throws Exception {
    Runnable controller =
        () -> {
          load().lines.add(new Invoice.Line());
          call(load(), this::chargeAndMarkPaid);
        };
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [paid cents=0 items=2]", request(controller));
  }

  @Test
  void aFallbackStoresNoSuccessAfterTheTriesWereStopped() throws Exception {
    Runnable controller =
        () -> {
          load().lines.add(new Invoice.Line());
          Supplier<String> work =
              () -> {
                charge();
                return "charged";
              };
          bean(Retried.Recovering.class).recovered(ref, work, () -> "queued");
        };
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
  }

  @Test
  void aChangeToADetachedEntityWarnsUnlessItIsSaved() {
    Invoice detached = load();
    bean(Retried.OnMethod.class)
        .springRetry(
            ref,
            () -> {
              detached.addCent();
              return invoices.save(detached).status;
            });
    assertEquals(List.of(), warnings);
    bean(Retried.OnMethod.class).springRetry(ref + " unsaved", () -> detached.status = "paid");
    assertTrue(warnings.toString().contains("Pass an id"), warnings.toString());
  }

  @Test
  void aChangedEmbeddableAsAnArgumentStopsTheTries() throws Exception {
    Runnable controller =
        () ->
            call(
                load().total,
                total -> {
                  total.cents++;
                  charge();
                });
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [open cents=1 items=1]", request(controller));
  }

  @Test
  void aLateChangeToAPassedEmbeddableFailsBeforeTheCommit() throws Exception {
    Runnable controller =
        () ->
            call(
                load().total,
                total -> {
                  charge();
                  total.cents++;
                });
    assertEquals("500 charges=1 [open cents=0 items=1]", request(controller));
  }

  @Test
  void withoutASnapshotAManagedArgumentStopsTheTries() throws Exception {
    Invoice unreadable = new Invoice();
    unreadable.account = new Account() {}; // Hibernate has no mapping for this class.
    Runnable controller =
        () -> call(List.of(load(), unreadable), both -> chargeAndMarkPaid(both.get(0)));
    assertEquals("500 charges=0 [open cents=0 items=1]", request(controller));
    assertEquals("200 charges=1 [paid cents=0 items=1]", request(controller));
  }

  @Test
  void aFieldDoesNotRememberAFailedTrysChargeAndTheStarterWarns() throws Exception {
    failures.set(0);
    AtomicBoolean isWarehouseUp = new AtomicBoolean();
    Runnable controller =
        () -> {
          Invoice invoice = load();
          Supplier<String> work =
              () -> {
                if (invoice.status.equals("open")) {
                  chargeAndMarkPaid(invoice);
                }
                if (!isWarehouseUp.getAndSet(true)) {
                  throw new IllegalStateException("the warehouse is unavailable");
                }
                return invoices.save(invoice).status;
              };
          bean(Retried.Resilient.class).resilience4j(ref, work);
        };
    assertEquals("200 charges=2 [paid cents=0 items=1]", request(controller));
    assertTrue(warnings.toString().contains("downstreamKey"), warnings.toString());
  }
}
