package io.github.onceward.spring;

import static io.github.onceward.spring.JpaEntities.elementsOf;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.SelfDirtinessTracker;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.Type;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** A copy of one entity's persistent properties. It never loads anything from the database. */
final class EntitySnapshot {
  final Object entity;
  final EntityPersister persister;
  final Object id;
  private final Object version;
  private final Type[] types;
  private final Object[] values;

  /** The elements of each loaded collection, and null for any other property. */
  private final Object[] contents;

  /** Spring Data's {@code Persistable.isNew} usually reads a flag that is not persistent. */
  private final Map<Field, Object> flags = new LinkedHashMap<>();

  EntitySnapshot(Object entity, SessionImplementor session) {
    this.entity = entity;
    persister = session.getEntityPersister(null, entity);
    if (persister.isInstrumented() || entity instanceof SelfDirtinessTracker) {
      // Its dirty tracking would miss the values that are set here.
      throw new IllegalStateException(persister.getEntityName() + " has enhanced bytecode");
    }
    id = persister.getIdentifier(entity, session);
    types = persister.getPropertyTypes();
    version = persister.isVersioned() ? persister.getVersion(entity) : null;
    values = new Object[types.length];
    contents = new Object[types.length];
    for (int property : properties().toArray()) {
      values[property] = copy(property, valueOf(entity, property));
      contents[property] = contentOf(property, values[property]);
    }
    if (ReflectionUtils.findMethod(entity.getClass(), "isNew") != null) {
      ReflectionUtils.doWithFields(
          entity.getClass(),
          field -> flags.put(field, field.get(entity)),
          field ->
              ClassUtils.isAssignable(Boolean.class, field.getType())
                  && ReflectionUtils.COPYABLE_FIELDS.matches(field)
                  && field.trySetAccessible());
    }
  }

  /** Makes an entity that a failed try has inserted new again. */
  void resetIdentity(SessionImplementor session) {
    if (!Objects.equals(id, persister.getIdentifier(entity, session))) {
      persister.setIdentifier(entity, id, session);
    }
    flags.forEach((field, value) -> ReflectionUtils.setField(field, entity, value));
  }

  /** Omits synthetic properties, such as the foreign key of a one-way {@code @OneToMany}. */
  IntStream properties() {
    return IntStream.range(0, types.length)
        .filter(
            index ->
                persister.getAttributeMapping(index).getPropertyAccess().getGetter().getMember()
                    != null);
  }

  boolean isCollection(int property) {
    return types[property].isCollectionType();
  }

  boolean has(int property, Object value) {
    return types[property].isSame(values[property], value);
  }

  boolean hasVersion(Object version) {
    return !persister.isVersioned() || persister.getVersionType().isSame(version, this.version);
  }

  boolean isChanged() {
    return properties().anyMatch(this::isChanged);
  }

  boolean isChanged(int property) {
    return !has(property, valueOf(entity, property)) || hasOtherElements(property);
  }

  /** Whether the original collection has changed, even if the entity now has another. */
  boolean hasOtherElements(int property) {
    return contents[property] != null
        && !contents[property].equals(contentOf(property, values[property]));
  }

  /** Whether a managed copy has the entity's current value, as it does after {@code merge}. */
  boolean isMergedInto(Object copy, int property) {
    Object own = valueOf(entity, property);
    Object other = valueOf(copy, property);
    if (own == null || other == null) {
      return own == other;
    }
    return isCollection(property)
        ? elementsOf(contentOf(property, own)).size()
            == elementsOf(contentOf(property, other)).size()
        : types[property].isEqual(own, other, persister.getFactory());
  }

  /** The entities and proxies that a property referred to. */
  Stream<Object> references(int property) {
    Collection<?> all = List.of();
    if (types[property].isEntityType()) {
      all = Collections.singleton(values[property]);
    } else if (types[property] instanceof CollectionType type
        && type.getElementType(persister.getFactory()).isEntityType()) {
      all = elementsOf(contents[property]);
    }
    return all.stream().filter(Objects::nonNull).map(Object.class::cast);
  }

  Stream<Object> references() {
    return properties().boxed().flatMap(this::references);
  }

  @SuppressWarnings("unchecked") // A collection gets its own elements back.
  void reset(int property) {
    if (hasOtherElements(property)) {
      if (values[property] instanceof Map<?, ?> map) {
        map.clear();
        ((Map<Object, Object>) map).putAll((Map<?, ?>) contents[property]);
      } else if (values[property] instanceof Collection<?> collection) {
        collection.clear();
        ((Collection<Object>) collection).addAll((Collection<?>) contents[property]);
      }
    }
    // Hibernate treats its wrapper of a collection as the same value, but rejects a used wrapper.
    if (isCollection(property)
        ? valueOf(entity, property) != values[property]
        : isChanged(property)) {
      persister.setValue(entity, property, copy(property, values[property]));
    }
  }

  private Object valueOf(Object owner, int property) {
    return persister.getValue(owner, property);
  }

  private Object copy(int property, Object value) {
    return types[property].deepCopy(value, persister.getFactory());
  }

  private Object contentOf(int property, Object value) {
    if (!isCollection(property) || !Hibernate.isInitialized(value)) {
      return null;
    }
    return value instanceof Map<?, ?> map
        ? new LinkedHashMap<>(map)
        : new ArrayList<>(elementsOf(value));
  }
}
