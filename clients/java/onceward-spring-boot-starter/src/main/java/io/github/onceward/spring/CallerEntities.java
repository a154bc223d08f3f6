package io.github.onceward.spring;

import java.util.function.Consumer;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.util.ClassUtils;

/**
 * The JPA entities that a method's caller has loaded or passed. A rollback detaches them and leaves
 * the failed try's values in them, so the next try's changes would be lost or applied twice.
 */
interface CallerEntities {
  CallerEntities NONE = () -> {};

  boolean HAS_JPA =
      isPresent("jakarta.persistence.EntityManager")
          && isPresent("org.springframework.orm.jpa.EntityManagerHolder");

  /** Continuing could lose a write. */
  final class DetachedException extends IllegalStateException {
    private static final long serialVersionUID = 1;

    DetachedException(String problem) {
      super(
          "the rollback of a failed try has detached the caller's JPA entities, and "
              + problem
              + ". Pass an id, and load and change the entity in the method");
    }

    /** Not as the cause, which the application's exception handlers would match. */
    DetachedException(String problem, Throwable reason) {
      this(problem);
      if (reason != null) {
        addSuppressed(reason);
      }
    }
  }

  /** Call this in the transaction of the first try, before the method runs. */
  static CallerEntities capture(PlatformTransactionManager manager, Object[] arguments) {
    return HAS_JPA && manager instanceof ResourceTransactionManager resources
        ? JpaEntities.capture(resources.getResourceFactory(), arguments)
        : NONE;
  }

  static boolean isPresent(String className) {
    return ClassUtils.isPresent(className, CallerEntities.class.getClassLoader());
  }

  /**
   * Gives a new transaction the entities as the first try got them.
   *
   * @throws DetachedException if no further try may start
   */
  void restore();

  /** Restores them again after the backoff, during which their rows may have changed. */
  default void refresh() {}

  /** After the call has failed, lets its caller see the values that the last try had set. */
  default void undoRestore() {}

  /**
   * The last check before the commit.
   *
   * @throws DetachedException if a rollback has caused a change to be lost
   */
  default void checkSaved(Consumer<String> warn) {}
}
