package io.github.onceward;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import com.onceward.v1.Fingerprint;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Makes the bytes that a value's fingerprint is made of. */
final class Fingerprints {
  /** A larger exponent is not expanded into digits. */
  private static final int SCALE_MAX = 1000;

  private Fingerprints() {}

  /**
   * Text and bytes as they are, anything else as RFC 8785 writes it, with integers in full.
   *
   * @throws IllegalArgumentException for a value that languages write differently
   */
  static Fingerprint of(Object value, JsonCodec json) {
    JsonCodec codec = json instanceof GsonCodec ? GsonCodec.UNTAGGED : json;
    return Fingerprint.newBuilder()
        .setPayload(ByteString.copyFrom(payloadOf(value, codec, true)))
        .build();
  }

  /** The fingerprints that earlier releases stored for the value; none if they rejected it. */
  static List<Fingerprint> unnormalized(Object value, JsonCodec json) {
    List<JsonCodec> codecs =
        json instanceof GsonCodec
            ? List.of(GsonCodec.LOCAL_DATES, GsonCodec.LOCAL_DATES_OF_JAVA_17)
            : List.of(json);
    try {
      return codecs.stream()
          .map(codec -> ByteString.copyFrom(payloadOf(value, codec, false)))
          .distinct()
          .map(payload -> Fingerprint.newBuilder().setPayload(payload).build())
          .toList();
    } catch (IllegalArgumentException e) {
      return List.of();
    }
  }

  private static byte[] payloadOf(Object value, JsonCodec json, boolean isNormalized) {
    if (value instanceof byte[] bytes) {
      return bytes;
    }
    if (value instanceof CharSequence text) {
      return text.toString().getBytes(StandardCharsets.UTF_8);
    }
    StringBuilder canonical = new StringBuilder();
    try {
      String field = FractionFields.firstOf(value, json);
      if (!field.isEmpty()) {
        throw fraction(field);
      }
      JsonElement tree = JsonParser.parseString(json.write(value));
      append(canonical, isNormalized ? normalize(value, tree, json, 0) : tree);
    } catch (IllegalArgumentException e) {
      throw e;
    } catch (Exception e) {
      String reason = OncewardException.reasonOf(e);
      throw new IllegalArgumentException("the fingerprint cannot be written as JSON: " + reason, e);
    }
    return canonical.toString().getBytes(StandardCharsets.UTF_8);
  }

  /** Sorts sets, writes decimals as text, and restores state that the codec has dropped. */
  private static JsonElement normalize(Object value, JsonElement tree, JsonCodec json, int depth)
      throws Exception {
    if (value == null || depth > Fields.DEPTH_MAX) {
      return tree;
    }
    if (value instanceof Optional<?> optional) {
      return normalize(optional.orElse(null), tree, json, depth + 1);
    }
    if (value instanceof BigDecimal decimal
        && tree instanceof JsonPrimitive number
        && number.isNumber()) {
      BigDecimal stripped = decimal.stripTrailingZeros();
      return new JsonPrimitive(
          Math.abs(stripped.scale()) > SCALE_MAX ? stripped.toString() : stripped.toPlainString());
    }
    Object dropped = Fields.droppedFrom(value, tree);
    if (dropped != null) {
      // Half of the remaining depth: the dropped state may refer back to its owner.
      return normalize(
          dropped,
          JsonParser.parseString(json.write(dropped)),
          json,
          (depth + Fields.DEPTH_MAX) / 2 + 1);
    }
    Collection<?> items = Fields.itemsOf(value);
    List<Field> fields = Fields.of(value.getClass());
    if (tree instanceof JsonObject object) {
      Function<String, Object> properties = Fields.propertiesOf(value);
      for (Map.Entry<String, JsonElement> entry : object.entrySet()) {
        entry.setValue(
            normalize(properties.apply(entry.getKey()), entry.getValue(), json, depth + 1));
      }
    } else if (tree instanceof JsonArray array && items != null && items.size() == array.size()) {
      Iterator<?> values = items.iterator();
      for (int index = 0; index < array.size(); index++) {
        array.set(index, normalize(values.next(), array.get(index), json, depth + 1));
      }
      if (value instanceof Set) {
        array.asList().sort(Comparator.comparing(Fingerprints::canonical));
      }
    } else if (fields.size() == 1) {
      // A wrapper that is written as its content, such as with @JsonValue.
      return normalize(Fields.valueOf(fields.get(0), value), tree, json, depth + 1);
    }
    return tree;
  }

  private static String canonical(JsonElement value) {
    StringBuilder text = new StringBuilder();
    append(text, value);
    return text.toString();
  }

  private static void append(StringBuilder to, JsonElement value) {
    if (value instanceof JsonObject object) {
      appendObject(to, object);
    } else if (value.isJsonArray()) {
      to.append('[');
      String separator = "";
      for (JsonElement item : value.getAsJsonArray()) {
        append(to.append(separator), item);
        separator = ",";
      }
      to.append(']');
    } else if (value instanceof JsonPrimitive primitive && primitive.isString()) {
      appendText(to, primitive.getAsString());
    } else if (value instanceof JsonPrimitive primitive && primitive.isNumber()) {
      appendNumber(to, primitive.getAsString());
    } else {
      to.append(value);
    }
  }

  private static IllegalArgumentException fraction(String where) {
    return new IllegalArgumentException(
        where
            + " is a fraction, which languages write differently: leave it out of the fingerprint,"
            + " or use a BigDecimal, a string or minor units");
  }

  private static void appendNumber(StringBuilder to, String number) {
    if (!number.matches("-?\\d+")) {
      throw fraction(number);
    }
    to.append(number.equals("-0") ? "0" : number);
  }

  private static void appendObject(StringBuilder to, JsonObject object) {
    List<String> names = new ArrayList<>(object.keySet());
    names.sort(null); // By UTF-16, as Java compares.
    to.append('{');
    String separator = "";
    for (String name : names) {
      appendText(to.append(separator), name);
      append(to.append(':'), object.get(name));
      separator = ",";
    }
    to.append('}');
  }

  /** Escapes what has to be escaped and nothing else. */
  private static void appendText(StringBuilder to, String text) {
    to.append('"');
    for (int index = 0; index < text.length(); index++) {
      char character = text.charAt(index);
      switch (character) {
        case '"', '\\' -> to.append('\\').append(character);
        case '\b' -> to.append("\\b");
        case '\f' -> to.append("\\f");
        case '\n' -> to.append("\\n");
        case '\r' -> to.append("\\r");
        case '\t' -> to.append("\\t");
        default -> {
          if (character < ' ') {
            to.append("\\u%04x".formatted((int) character));
          } else {
            to.append(character);
          }
        }
      }
    }
    to.append('"');
  }
}
