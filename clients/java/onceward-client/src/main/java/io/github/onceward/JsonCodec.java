package io.github.onceward;

import java.lang.reflect.Type;

/** Converts results to and from JSON. */
public interface JsonCodec {
  /**
   * Throws if values of the type are known to be unwritable. It is called before the effect runs,
   * because a failure afterwards would lose the result.
   */
  default void check(Type type) throws Exception {}

  /** Writes a value as JSON. */
  String write(Object value) throws Exception;

  /** Reads a value of the type, which is a {@link Class} or a generic type. */
  Object read(String json, Type type) throws Exception;

  /** Returns a codec that uses an {@code ObjectMapper} of Jackson 2 or 3. */
  static JsonCodec jackson(Object objectMapper) {
    return new JacksonCodec(objectMapper);
  }
}
