package io.github.onceward.spring;

import jakarta.persistence.EntityManager;
import jakarta.persistence.metamodel.Metamodel;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.hibernate.proxy.HibernateProxy;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

/** Finds the entities in a method's arguments, with any JPA provider. */
final class JpaEntities {
  private static final boolean HAS_HIBERNATE = CallerEntities.isPresent("org.hibernate.Session");

  /** Reaches the elements of a list in a field of an argument. */
  private static final int DEPTH_MAX = 2;

  private final Set<Class<?>> types = new HashSet<>();
  private final List<Object> found = new ArrayList<>();

  /** Everything else in the arguments, which may be a collection or an embeddable of an entity. */
  private final Set<Object> others = Collections.newSetFromMap(new IdentityHashMap<>());

  private JpaEntities(Metamodel model) {
    model.getEntities().forEach(type -> types.add(type.getJavaType()));
  }

  static CallerEntities capture(Object factory, Object[] arguments) {
    // Without open-in-view, each transaction has a new EntityManager.
    Supplier<EntityManager> current =
        () ->
            TransactionSynchronizationManager.getResource(factory) instanceof EntityManagerHolder in
                ? in.getEntityManager()
                : null;
    EntityManager manager = current.get();
    if (manager == null) {
      return CallerEntities.NONE;
    }
    JpaEntities passed = new JpaEntities(manager.getMetamodel());
    Arrays.stream(arguments).forEach(argument -> passed.search(argument, 0));
    try {
      return HAS_HIBERNATE
          ? new HibernateEntities(current, passed.found, passed.others)
          : passed.rejectIfManaged(manager, null);
    } catch (RuntimeException | LinkageError e) {
      return passed.rejectIfManaged(manager, e); // The first try needs no snapshot.
    }
  }

  private CallerEntities rejectIfManaged(EntityManager manager, Throwable cause) {
    if (found.stream().noneMatch(manager::contains)) {
      return CallerEntities.NONE;
    }
    return () -> {
      throw new CallerEntities.DetachedException("this JPA setup cannot restore them", cause);
    };
  }

  private void search(Object value, int depth) {
    if (value == null) {
      return;
    }
    Class<?> type = value.getClass();
    if (types.contains(
        HAS_HIBERNATE && value instanceof HibernateProxy ? type.getSuperclass() : type)) {
      found.add(value);
      return;
    }
    others.add(value);
    boolean isJdk = type.getClassLoader() == null;
    boolean mayBeLazy = !isJdk && (value instanceof Collection || value instanceof Map);
    if (depth < DEPTH_MAX && !mayBeLazy) {
      try {
        (isJdk || value instanceof Object[] ? elementsOf(value) : fieldsOf(value))
            .forEach(part -> search(part, depth + 1));
      } catch (RuntimeException | LinkageError e) {
        // An argument that cannot be read, such as a list that is changing, must not fail the call.
      }
    }
  }

  static Collection<?> elementsOf(Object value) {
    if (value instanceof Object[] array) {
      return Arrays.asList(array);
    }
    if (value instanceof Optional<?> optional) {
      return optional.stream().toList();
    }
    if (value instanceof Map<?, ?> map) {
      return map.values();
    }
    return value instanceof Collection<?> collection ? collection : List.of();
  }

  private static Collection<?> fieldsOf(Object value) {
    List<Object> values = new ArrayList<>();
    ReflectionUtils.doWithFields(
        value.getClass(),
        field -> values.add(field.get(value)),
        field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible());
    return values;
  }
}
