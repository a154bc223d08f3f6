package io.github.onceward;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.lang.annotation.Annotation;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/** Reads the state of the application's own classes. JDK classes and enums have no fields here. */
final class Fields {
  /** Deeper object graphs are not inspected. */
  static final int DEPTH_MAX = 64;

  private static final ClassValue<List<Field>> FIELDS =
      new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
          if (type.getName().startsWith("java.")
              || Enum.class.isAssignableFrom(type)
              || JsonElement.class.isAssignableFrom(type)
              || type.getSuperclass() == null) {
            return List.of();
          }
          Stream<Field> own =
              Arrays.stream(type.getDeclaredFields())
                  .filter(
                      field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0)
                  .filter(field -> !field.isSynthetic() && field.trySetAccessible());
          return Stream.concat(own, get(type.getSuperclass()).stream()).toList();
        }
      };

  private Fields() {}

  static List<Field> of(Class<?> type) {
    return FIELDS.get(type);
  }

  static Object valueOf(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The items of a collection or an object array; null for any other value. */
  static Collection<?> itemsOf(Object value) {
    if (value instanceof Object[] array) {
      return Arrays.asList(array);
    }
    return value instanceof Collection<?> items ? items : null;
  }

  /** Finds the values behind the properties of an object's JSON; null for those it cannot match. */
  static Function<String, Object> propertiesOf(Object value) {
    Map<String, Object> properties = new HashMap<>();
    if (value instanceof Map<?, ?> map) {
      map.forEach((key, item) -> properties.put(String.valueOf(key), item));
      return properties::get;
    }
    for (Field field : value == null ? List.<Field>of() : of(value.getClass())) {
      Object item = valueOf(field, value);
      properties.put(normalized(jsonNameOf(field)), item);
      properties.putIfAbsent(normalized(field.getName()), item); // Gson ignores @JsonProperty.
    }
    return name -> properties.get(normalized(name));
  }

  /** The same for camel case, snake case and kebab case. */
  private static String normalized(String name) {
    return name.replace("_", "").replace("-", "").toLowerCase(Locale.ROOT);
  }

  private static String jsonNameOf(Field field) {
    for (Annotation annotation : field.getAnnotations()) {
      Class<?> type = annotation.annotationType();
      if (Set.of("JsonProperty", "SerializedName").contains(type.getSimpleName())) {
        try {
          if (type.getMethod("value").invoke(annotation) instanceof String name
              && !name.isEmpty()) {
            return name;
          }
        } catch (ReflectiveOperationException e) {
          // Another library's annotation with the same name.
        }
      }
    }
    return field.getName();
  }

  /**
   * The state of a value that a codec has written as empty: Jackson does so for a class without
   * getters, and Gson for a local or anonymous class. Null if nothing was dropped.
   */
  static Object droppedFrom(Object value, JsonElement json) {
    if (value == null) {
      return null;
    }
    Class<?> type = value.getClass();
    boolean isSkipped = json.isJsonNull() && (type.isAnonymousClass() || type.isLocalClass());
    if (!isSkipped && !(json instanceof JsonObject object && object.size() == 0)) {
      return null;
    }
    if (value instanceof Map<?, ?> map) {
      return isSkipped ? new HashMap<>(map) : null;
    }
    if (value instanceof Collection<?> items) {
      return value instanceof Set ? new HashSet<>(items) : new ArrayList<>(items);
    }
    Map<String, Object> state = new TreeMap<>();
    for (Field field : of(type)) {
      Object item = valueOf(field, value);
      if (item != null && field.getAnnotations().length == 0) {
        state.put(
            field.getName(),
            item instanceof Double || item instanceof Float ? item.toString() : item);
      }
    }
    return state.isEmpty() ? null : state;
  }
}
