package io.github.onceward.spring;

import static io.github.onceward.spring.JpaEntities.elementsOf;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.FetchTiming;
import org.hibernate.engine.spi.SelfDirtinessTracker;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.hibernate.type.descriptor.java.spi.FormatMapperBasedJavaType;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * A copy of one entity's persistent properties. Copying loads nothing from the database. Entities
 * are compared by identity, because their own equals and hashCode may run queries or never return.
 */
final class EntitySnapshot {
  static final class EnhancedException extends IllegalStateException {
    private static final long serialVersionUID = 1;

    EnhancedException(String entityName) {
      super(entityName + " has enhanced bytecode");
    }
  }

  /** A loaded collection and a copy of its elements. */
  private record Content(int property, Type elementType, Object collection, Object elements) {
    boolean isChanged() {
      if (elements instanceof Map<?, ?> before && collection instanceof Map<?, ?> now) {
        return !before.keySet().equals(now.keySet())
            || before.keySet().stream()
                .anyMatch(key -> !isSame(elementType, before.get(key), now.get(key)));
      }
      Iterator<?> now = elementsOf(collection).iterator();
      return elementsOf(elements).size() != elementsOf(collection).size()
          || elementsOf(elements).stream().anyMatch(each -> !isSame(elementType, each, now.next()));
    }

    @SuppressWarnings("unchecked") // A collection gets its own elements back.
    void reset() {
      if (collection instanceof Map<?, ?> map) {
        map.clear();
        ((Map<Object, Object>) map).putAll((Map<?, ?>) elements);
      } else if (collection instanceof Collection<?> all) {
        all.clear();
        ((Collection<Object>) all).addAll((Collection<?>) elements);
      }
    }
  }

  final Object entity;
  final EntityPersister persister;
  final Object id;
  private final Object version;
  private final Type[] types;
  private final Object[] values;

  /** Includes the collections in embeddables, which Hibernate does not copy. */
  private final List<Content> contents = new ArrayList<>();

  /** Spring Data's {@code Persistable.isNew} usually reads a flag that is not persistent. */
  private final Map<Field, Object> flags = new LinkedHashMap<>();

  EntitySnapshot(Object entity, SessionImplementor session) {
    this.entity = entity;
    persister = session.getEntityPersister(null, entity);
    if (persister.isInstrumented() || entity instanceof SelfDirtinessTracker) {
      // Its dirty tracking would miss the values that are set here.
      throw new EnhancedException(persister.getEntityName());
    }
    id = persister.getIdentifier(entity, session);
    types = persister.getPropertyTypes();
    version = persister.isVersioned() ? persister.getVersion(entity) : null;
    values = new Object[types.length];
    for (int property : properties().toArray()) {
      values[property] = copy(property, valueOf(entity, property));
      captureCollections(property, types[property], values[property]);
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

  private void captureCollections(int property, Type type, Object value) {
    if (type instanceof CollectionType collection && Hibernate.isInitialized(value)) {
      Type element = collection.getElementType(persister.getFactory());
      contents.add(new Content(property, element, value, contentOf(value)));
    } else if (value != null && type instanceof CompositeType embeddable && hasCollection(type)) {
      Object[] parts = embeddable.getPropertyValues(value);
      for (int index = 0; index < embeddable.getSubtypes().length; index++) {
        captureCollections(property, embeddable.getSubtypes()[index], parts[index]);
      }
    }
  }

  private Stream<Content> contents(int property) {
    return contents.stream().filter(content -> content.property() == property);
  }

  /** Whether a failed try has inserted the entity in a separate transaction that committed. */
  boolean isInsertedElsewhere(SessionImplementor session) {
    Object current = persister.getIdentifier(entity, session);
    return current != null
        && !persister.getIdentifierType().isEqual(id, current)
        && persister.getCurrentVersion(current, session) != null;
  }

  /** Whether the row shows that no change to an association or a collection was committed. */
  boolean canUndoAssociations(Object[] row) {
    return properties()
        .filter(index -> hasPart(types[index], Type::isAssociationType) && isChanged(index))
        .allMatch(index ->
            isCollection(index)
                ? contents(index)
                    .anyMatch(content -> isUncommitted(content, elementsOf(row[index])))
                : types[index].isEqual(values[index], row[index], persister.getFactory()));
  }

  private boolean isUncommitted(Content content, Collection<?> stored) {
    Collection<?> before = elementsOf(content.elements());
    Type type = content.elementType();
    Predicate<Object> isStored =
        one -> stored.stream().anyMatch(other -> type.isEqual(one, other, persister.getFactory()));
    // With the same size, only the order or a map's keys may have changed.
    return before.size() != elementsOf(content.collection()).size()
        && before.size() == stored.size()
        && before.stream().allMatch(isStored);
  }

  /** Whether a field that was null now has a value, which the row has too. */
  boolean isFilledIn(Object[] row) {
    return properties()
        .filter(this::isChanged)
        .anyMatch(
            index -> isFilled(types[index], values[index], valueOf(entity, index), row[index]));
  }

  private static boolean isFilled(Type type, Object before, Object now, Object stored) {
    if (type instanceof ComponentType embeddable) {
      Object[] oldParts = embeddable.getPropertyValues(before);
      Object[] newParts = embeddable.getPropertyValues(now);
      Object[] storedParts = embeddable.getPropertyValues(stored);
      Type[] parts = embeddable.getSubtypes();
      return IntStream.range(0, parts.length)
          .anyMatch(index ->
              isFilled(parts[index], oldParts[index], newParts[index], storedParts[index]));
    }
    return before == null && now != null && isSame(type, now, stored);
  }

  /** Makes {@link #reset} give the changed properties the row's values, except associations. */
  void adopt(Object[] row) {
    int versionIndex =
        persister.isVersioned()
            ? persister.getVersionMapping().getVersionAttribute().getStateArrayPosition()
            : -1;
    properties()
        .filter(index -> !hasPart(types[index], Type::isAssociationType))
        .filter(index -> isChanged(index) && !has(index, row[index]))
        // A version that the application has not seen would bypass its optimistic lock.
        .filter(index ->
            index != versionIndex || isSame(types[index], valueOf(entity, index), row[index]))
        .forEach(index -> values[index] = row[index]);
  }

  /** A reload makes collections lazy again, but the caller may read them after its session. */
  void loadCollections() {
    properties()
        .forEach(index -> loadCollections(types[index], values[index], valueOf(entity, index)));
  }

  private void loadCollections(Type type, Object before, Object now) {
    if (type instanceof ComponentType embeddable) {
      Object[] oldParts = embeddable.getPropertyValues(before);
      Object[] newParts = embeddable.getPropertyValues(now);
      for (int index = 0; index < embeddable.getSubtypes().length; index++) {
        loadCollections(embeddable.getSubtypes()[index], oldParts[index], newParts[index]);
      }
    } else if (type.isCollectionType() && wasLoaded(before)) {
      Hibernate.initialize(now);
    }
  }

  private boolean wasLoaded(Object collection) {
    return contents.stream().anyMatch(content -> content.collection() == collection);
  }

  /** Such a collection has no copy to compare, so a change is visible only until a flush. */
  boolean hasChangedLazyCollection() {
    return Stream.of(values)
        .anyMatch(value ->
            value instanceof PersistentCollection<?> lazy && lazy.isDirty() && !wasLoaded(lazy));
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
        .filter(index ->
            persister.getAttributeMapping(index).getPropertyAccess().getGetter().getMember()
                != null);
  }

  boolean isCollection(int property) {
    return types[property].isCollectionType();
  }

  /** Whether the property is a collection, or an embeddable with one. */
  boolean hasCollection(int property) {
    return hasCollection(types[property]);
  }

  private static boolean hasCollection(Type type) {
    return hasPart(type, Type::isCollectionType);
  }

  private static boolean hasPart(Type type, Predicate<Type> matches) {
    return matches.test(type)
        || type instanceof CompositeType embeddable
            && Stream.of(embeddable.getSubtypes()).anyMatch(part -> hasPart(part, matches));
  }

  boolean isLazyCollection(int property) {
    return isCollection(property)
        && persister.getAttributeMapping(property).getMappedFetchOptions().getTiming()
            == FetchTiming.DELAYED;
  }

  boolean has(int property, Object value) {
    return isSame(types[property], values[property], value);
  }

  /** Whether one of the entity's sets has exactly these elements, compared by their columns. */
  boolean hasElements(Collection<?> set, Collection<?> elements) {
    Content own = contents.stream().filter(each -> each.collection() == set).findAny().orElse(null);
    if (own == null || set.size() != elements.size()) {
      return false;
    }
    // Sorting puts each match first. A hash can differ for equal values, as with encryption.
    List<?> unmatched = new LinkedList<>(sortedByHash(own.elementType(), elements));
    for (Object element : sortedByHash(own.elementType(), set)) {
      Iterator<?> candidates = unmatched.iterator();
      while (!isSame(own.elementType(), candidates.next(), element)) {
        if (!candidates.hasNext()) {
          return false;
        }
      }
      candidates.remove();
    }
    return true;
  }

  private static List<?> sortedByHash(Type type, Collection<?> elements) {
    record Hashed(int hash, Object element) {}
    return elements.stream()
        .map(element -> new Hashed(hashOf(type, element), element))
        .sorted(Comparator.comparingInt(Hashed::hash))
        .map(Hashed::element)
        .toList();
  }

  private static int hashOf(Type type, Object value) {
    if (type instanceof ComponentType embeddable) {
      Object[] parts = embeddable.getPropertyValues(value);
      return IntStream.range(0, embeddable.getSubtypes().length)
          .reduce(
              0,
              (hash, index) -> 31 * hash + hashOf(embeddable.getSubtypes()[index], parts[index]));
    }
    return value != null && type instanceof BasicType<?> basic
        ? Arrays.deepHashCode(new Object[] {columnOf(basic, value)})
        : System.identityHashCode(value);
  }

  private static boolean isSame(Type type, Object one, Object other) {
    return type.isSame(one, other) || hasSameColumns(type, one, other);
  }

  /** Without {@code equals}, a converted or JSON value differs from its own copy. */
  private static boolean hasSameColumns(Type type, Object one, Object other) {
    if (one == null || other == null) {
      return false;
    }
    if (type instanceof ComponentType embeddable) {
      Type[] parts = embeddable.getSubtypes();
      Object[] ones = embeddable.getPropertyValues(one);
      Object[] others = embeddable.getPropertyValues(other);
      return one.getClass() == other.getClass()
          && IntStream.range(0, parts.length)
              .allMatch(index -> isSame(parts[index], ones[index], others[index]));
    }
    return type instanceof BasicType<?> basic
        && (basic.getValueConverter() != null
            || basic.getJavaTypeDescriptor() instanceof FormatMapperBasedJavaType)
        && Objects.deepEquals(columnOf(basic, one), columnOf(basic, other));
  }

  @SuppressWarnings("unchecked") // The value has the property's type.
  private static Object columnOf(BasicType<?> basic, Object value) {
    return basic.getValueConverter() == null
            && ((BasicType<Object>) basic).getJavaTypeDescriptor()
                instanceof FormatMapperBasedJavaType<Object> format
        ? format.toString(value)
        : basic.convertToRelationalValue(value);
  }

  /** One check per value that is also an argument. It is true while that value is unchanged. */
  Stream<BooleanSupplier> watch(Predicate<Object> isPassed) {
    return properties()
        .boxed()
        .flatMap(index -> watch(types[index], valueOf(entity, index), isPassed));
  }

  private Stream<BooleanSupplier> watch(Type type, Object value, Predicate<Object> isPassed) {
    if (value == null || type.isEntityType() || !Hibernate.isInitialized(value)) {
      return Stream.empty();
    }
    if (type instanceof CollectionType collection) {
      Type element = collection.getElementType(persister.getFactory());
      Predicate<Object> isElementPassed = isPassed.test(value) ? any -> true : isPassed;
      return elementsOf(contentOf(value)).stream()
          .flatMap(each -> watch(element, each, isElementPassed));
    }
    if (isPassed.test(value)) {
      Object copy = type.deepCopy(value, persister.getFactory());
      return Stream.of(() -> isSame(type, copy, value));
    }
    if (type instanceof ComponentType embeddable) {
      Object[] parts = embeddable.getPropertyValues(value);
      return IntStream.range(0, embeddable.getSubtypes().length)
          .boxed()
          .flatMap(index -> watch(embeddable.getSubtypes()[index], parts[index], isPassed));
    }
    return Stream.empty();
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
    return contents(property).anyMatch(Content::isChanged);
  }

  /** Whether a managed copy has the entity's current value, as it does after {@code merge}. */
  boolean isMergedInto(Object copy, int property) {
    Object own = valueOf(entity, property);
    Object other = valueOf(copy, property);
    if (own == null || other == null) {
      return own == other;
    }
    return isCollection(property)
        ? elementsOf(contentOf(own)).size() == elementsOf(contentOf(other)).size()
        : types[property].isEqual(own, other, persister.getFactory())
            || hasSameColumns(types[property], own, other);
  }

  /** The entities and proxies that a property referred to. */
  Stream<Object> references(int property) {
    Collection<?> all = List.of();
    if (types[property].isEntityType()) {
      all = Collections.singleton(values[property]);
    } else if (types[property] instanceof CollectionType type
        && type.getElementType(persister.getFactory()).isEntityType()) {
      all = elementsOf(contents(property).map(Content::elements).findAny().orElse(null));
    }
    return all.stream().filter(Objects::nonNull).map(Object.class::cast);
  }

  Stream<Object> references() {
    return properties().boxed().flatMap(this::references);
  }

  void reset(int property) {
    contents(property).filter(Content::isChanged).forEach(Content::reset);
    // Hibernate treats its wrapper of a collection as the same value, but rejects a used wrapper.
    if (hasCollection(property)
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

  private static Object contentOf(Object value) {
    if (!Hibernate.isInitialized(value)) {
      return null;
    }
    return value instanceof Map<?, ?> map
        ? new LinkedHashMap<>(map)
        : new ArrayList<>(elementsOf(value));
  }
}
