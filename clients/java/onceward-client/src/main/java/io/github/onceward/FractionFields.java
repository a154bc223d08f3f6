package io.github.onceward;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.util.HashSet;
import java.util.Set;

/**
 * Finds fields that can hold a fraction, so that a fingerprint is refused at the first call, not at
 * the first amount that has one.
 */
final class FractionFields {
  private static final Set<Class<?>> FRACTIONS =
      Set.of(float.class, double.class, Float.class, Double.class);

  /** The first such field of each class, by its name; empty where there is none. */
  private static final ClassValue<String> FIRST =
      new ClassValue<>() {
        @Override
        protected String computeValue(Class<?> type) {
          return find(type, "", new HashSet<>());
        }
      };

  private FractionFields() {}

  /** Empty where there is none that the codec would write as a number. */
  static String firstOf(Object value, JsonCodec json) throws Exception {
    String found = value == null ? "" : FIRST.get(value.getClass());
    boolean isText = !found.isEmpty() && json.write(new BigDecimal("0.5")).startsWith("\"");
    return isText ? "" : found;
  }

  private static String find(Type type, String name, Set<Type> above) {
    if (FRACTIONS.contains(type)) {
      return name;
    }
    if (type instanceof ParameterizedType generic) {
      for (Type argument : generic.getActualTypeArguments()) {
        String found = find(argument, name, above);
        if (!found.isEmpty()) {
          return found;
        }
      }
    }
    if (!(type instanceof Class<?> owner) || !above.add(type)) {
      return "";
    }
    if (owner.isArray()) {
      return find(owner.getComponentType(), name, above);
    }
    // What belongs to Java is written in ways of its own, and so is what has an annotation.
    boolean isOwn = owner.getClassLoader() != null && !owner.isEnum();
    for (Field field : isOwn ? owner.getDeclaredFields() : new Field[0]) {
      boolean isWritten = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
      if (isWritten && field.getAnnotations().length == 0) {
        String path = owner.getSimpleName() + "." + field.getName();
        String found = find(field.getGenericType(), path, above);
        if (!found.isEmpty()) {
          return found;
        }
      }
    }
    return "";
  }
}
