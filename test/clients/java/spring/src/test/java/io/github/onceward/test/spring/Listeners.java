package io.github.onceward.test.spring;

import io.github.onceward.spring.Once;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;

/** Synchronous listeners whose bodies the tests supply. */
class Listeners {
  record Committed(String key, Runnable work) {}

  record Committing(String key, Runnable work) {}

  record RolledBack(String key, Runnable work) {}

  @Once(operation = "listen", key = "#event.key", inTx = true)
  @TransactionalEventListener
  public void committed(Committed event) {
    event.work().run();
  }

  @Once(operation = "listen", key = "#event.key", inTx = true)
  @TransactionalEventListener(phase = TransactionPhase.BEFORE_COMMIT)
  public void committing(Committing event) {
    event.work().run();
  }

  @Once(operation = "listen", key = "#event.key", inTx = true)
  @TransactionalEventListener(phase = TransactionPhase.AFTER_ROLLBACK)
  public void rolledBack(RolledBack event) {
    event.work().run();
  }
}
