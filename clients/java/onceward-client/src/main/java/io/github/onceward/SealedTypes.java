package io.github.onceward;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** Writes and reads values of sealed types so that a replay has the same member class. */
final class SealedTypes implements TypeAdapterFactory {
  private static final String TAG = "@type";

  static boolean isSealed(Type type) {
    return type instanceof Class<?> owner
        && owner.isSealed()
        && !owner.isEnum()
        && owner.getClassLoader() != null;
  }

  private static boolean containsSealed(Type type) {
    if (type instanceof ParameterizedType generic) {
      return Arrays.stream(generic.getActualTypeArguments()).anyMatch(SealedTypes::containsSealed);
    }
    return isSealed(type);
  }

  private static Stream<Class<?>> membersOf(Class<?> type) {
    Stream<Class<?>> itself =
        Modifier.isAbstract(type.getModifiers()) && !type.isEnum() ? Stream.of() : Stream.of(type);
    return isSealed(type)
        ? Stream.concat(
                itself,
                Arrays.stream(type.getPermittedSubclasses()).flatMap(SealedTypes::membersOf))
            .distinct()
        : itself;
  }

  /** The default codec needs the declared type to tag the members. */
  static String write(Object value, Type type, JsonCodec codec) throws Exception {
    return codec instanceof GsonCodec gson && containsSealed(type)
        ? gson.write(value, type)
        : codec.write(value);
  }

  /** The name is that of the member class, or null if none was stored. */
  static Object read(String json, Type type, String name, JsonCodec codec) throws Exception {
    if (!isSealed(type)) {
      return codec.read(json, type);
    }
    try {
      Object value = codec.read(json, type);
      if (value == null || name == null || name.equals(value.getClass().getSimpleName())) {
        return value;
      }
    } catch (Exception e) {
      // The codec cannot choose a member without help.
    }
    return readMember(json, (Class<?>) type, name, codec);
  }

  /** Reads the member with this name, or else the only member that encodes back to the JSON. */
  private static Object readMember(String json, Class<?> type, String name, JsonCodec codec)
      throws Exception {
    List<Class<?>> named =
        membersOf(type).filter(member -> member.getSimpleName().equals(name)).toList();
    if (named.size() == 1) {
      return codec.read(json, named.get(0));
    }
    List<Object> matches = new ArrayList<>();
    for (Class<?> member : membersOf(type).toList()) {
      try {
        Object value = codec.read(json, member);
        if (JsonParser.parseString(codec.write(value)).equals(JsonParser.parseString(json))) {
          matches.add(value);
        }
      } catch (Exception e) {
        // Not this member.
      }
    }
    if (matches.size() != 1) {
      throw new JsonParseException(
          matches.size() + " members of " + type.getSimpleName() + " match the stored JSON");
    }
    return matches.get(0);
  }

  @Override
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
    Class<?> raw = type.getRawType();
    boolean isTagged =
        isSealed(type.getType())
            && Modifier.isAbstract(raw.getModifiers())
            && !raw.isAnnotationPresent(com.google.gson.annotations.JsonAdapter.class);
    return isTagged ? new Tagged<T>(gson, raw).nullSafe() : null;
  }

  private static final class Tagged<T> extends TypeAdapter<T> {
    private final Gson gson;
    private final Class<?> type;

    Tagged(Gson gson, Class<?> type) {
      this.gson = gson;
      this.type = type;
    }

    @Override
    public void write(JsonWriter to, T value) {
      JsonElement json = gson.toJsonTree(value);
      if (json instanceof JsonObject object && !object.has(TAG)) {
        object.addProperty(TAG, value.getClass().getSimpleName());
      }
      gson.toJson(json, to);
    }

    @Override
    @SuppressWarnings("unchecked")
    public T read(JsonReader from) throws IOException {
      JsonElement json = JsonParser.parseReader(from);
      JsonElement tag = json instanceof JsonObject object ? object.remove(TAG) : null;
      try {
        return (T)
            readMember(
                json.toString(), type, tag == null ? null : tag.getAsString(), new GsonCodec(gson));
      } catch (Exception e) {
        throw new IOException(e.getMessage(), e);
      }
    }
  }
}
