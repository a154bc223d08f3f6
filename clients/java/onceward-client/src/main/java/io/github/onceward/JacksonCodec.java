package io.github.onceward;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;

/**
 * Calls an {@code ObjectMapper} by the names of its methods, which Jackson 2 and 3 share: neither
 * has to be there.
 */
final class JacksonCodec implements JsonCodec {
  private final Object mapper;
  private final Method write;
  private final Method typeOf;
  private final Object reader;
  private final Method forType;
  private final Method read;

  JacksonCodec(Object mapper) {
    this.mapper = mapper;
    try {
      Class<?> type = mapper.getClass();
      write = type.getMethod("writeValueAsString", Object.class);
      typeOf = type.getMethod("constructType", Type.class);
      reader = keepingOffsets(type.getMethod("reader").invoke(mapper));
      forType = reader.getClass().getMethod("forType", typeOf.getReturnType());
      read = reader.getClass().getMethod("readValue", String.class);
    } catch (ReflectiveOperationException e) {
      throw new IllegalArgumentException(
          "JsonCodec.jackson needs an ObjectMapper, but got a " + mapper.getClass().getName(), e);
    }
  }

  /** By default Jackson converts every date that it reads to UTC. */
  private Object keepingOffsets(Object defaults) throws ReflectiveOperationException {
    Class<?> javaType = typeOf.getReturnType();
    String databind = javaType.getPackageName();
    boolean isJackson3 = databind.startsWith("tools.");
    ClassLoader loader = javaType.getClassLoader();
    Class<?> features =
        loader.loadClass(
            databind + (isJackson3 ? ".cfg.DateTimeFeature" : ".DeserializationFeature"));
    Class<?> parameter =
        isJackson3 ? loader.loadClass(databind + ".cfg.DatatypeFeature") : features;
    Object adjust = features.getField("ADJUST_DATES_TO_CONTEXT_TIME_ZONE").get(null);
    return defaults.getClass().getMethod("without", parameter).invoke(defaults, adjust);
  }

  @Override
  public String write(Object value) throws Exception {
    return (String) call(mapper, write, value);
  }

  @Override
  public Object read(String json, Type type) throws Exception {
    return call(call(reader, forType, call(mapper, typeOf, type)), read, json);
  }

  private static Object call(Object target, Method method, Object... arguments) throws Exception {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Exception cause) {
        throw cause;
      }
      throw e;
    }
  }
}
