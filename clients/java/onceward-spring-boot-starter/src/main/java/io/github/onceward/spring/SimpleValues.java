package io.github.onceward.spring;

import java.lang.reflect.RecordComponent;
import java.time.temporal.TemporalAmount;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The allowlist of arguments that cannot contain a JPA entity: simple values, and records and
 * collections of them. Each check returns the first class that is not allowed, or null.
 */
final class SimpleValues {
  /** Any other collection may belong to an entity, as Hibernate's do. */
  private static final List<String> COLLECTIONS =
      List.of("java.util.", "kotlin.collections.", "com.google.common.collect.");

  private SimpleValues() {}

  /** Accepts a type whose values must decide, such as {@code Object} or an interface. */
  static Class<?> offenderInType(ResolvableType type) {
    return inType(type, new HashSet<>());
  }

  static Class<?> offenderIn(Object[] arguments) {
    return inValue(arguments, Collections.newSetFromMap(new IdentityHashMap<>()));
  }

  private static Class<?> inType(ResolvableType type, Set<Class<?>> enclosing) {
    Class<?> raw = type.toClass();
    Stream<ResolvableType> parts;
    if (isSimple(raw) || raw == Object.class || raw == Record.class) {
      return null;
    } else if (type.isArray()) {
      parts = Stream.of(type.getComponentType());
    } else if (raw.isRecord() && !enclosing.contains(raw)) {
      parts =
          Arrays.stream(raw.getRecordComponents())
              .map(part -> ResolvableType.forType(part.getGenericType(), type));
    } else if (raw.isRecord() || isContainer(raw)) {
      parts = Arrays.stream(type.getGenerics());
    } else {
      return raw.isInterface() && !raw.isAnnotationPresent(FunctionalInterface.class) ? null : raw;
    }
    Set<Class<?>> path = new HashSet<>(enclosing);
    path.add(raw);
    return firstOf(parts.map(part -> inType(part, path)));
  }

  private static Class<?> inValue(Object value, Set<Object> seen) {
    if (value == null || isSimple(value.getClass()) || !seen.add(value)) {
      return null;
    }
    Stream<?> parts =
        switch (value) {
          case Object[] array -> Arrays.stream(array);
          case Record record ->
              Arrays.stream(record.getClass().getRecordComponents())
                  .map(part -> read(part, record));
          case Optional<?> optional -> optional.stream();
          case Collection<?> all when isContainer(all.getClass()) -> all.stream();
          case Map<?, ?> map when isContainer(map.getClass()) ->
              Stream.concat(map.keySet().stream(), map.values().stream());
          default -> null;
        };
    return parts == null ? value.getClass() : firstOf(parts.map(part -> inValue(part, seen)));
  }

  /** Reads the field, because an accessor may return a copy. */
  private static Object read(RecordComponent part, Record record) {
    var field = ReflectionUtils.findField(record.getClass(), part.getName());
    ReflectionUtils.makeAccessible(field);
    return ReflectionUtils.getField(field, record);
  }

  private static Class<?> firstOf(Stream<Class<?>> offenders) {
    return offenders.filter(Objects::nonNull).findFirst().orElse(null);
  }

  private static boolean isSimple(Class<?> type) {
    return BeanUtils.isSimpleValueType(type)
        || TemporalAmount.class.isAssignableFrom(type)
        || ClassUtils.isPrimitiveArray(type);
  }

  private static boolean isContainer(Class<?> type) {
    return Stream.of(Collection.class, Map.class, Optional.class)
            .anyMatch(kind -> kind.isAssignableFrom(type))
        && COLLECTIONS.stream().anyMatch(type.getName()::startsWith);
  }
}
