package io.github.onceward;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Date;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;

/** Decodes a result before it is stored, to find out whether its replay would be the same value. */
final class ReplayCheck {
  private static final String ROOT = "$";

  /** A path has at most 256 bytes, and a code point at most 4. */
  private static final int PATH_CODE_POINTS_MAX = 64;

  private static final Set<Class<?>> SCALARS =
      Set.of(
          String.class,
          Boolean.class,
          Integer.class,
          Long.class,
          BigDecimal.class,
          UUID.class,
          Instant.class);

  /** Scalars and flat records, which the default codec always restores, need no check. */
  private static final ClassValue<Boolean> FLAT =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          return isScalar(type)
              || type.isRecord()
                  && type.getAnnotations().length == 0
                  && Fields.of(type).stream()
                      .allMatch(
                          field -> isScalar(field.getType()) && field.getAnnotations().length == 0);
        }
      };

  /** The first field whose content a replay loses. */
  private String lost;

  /** The first field that a replay returns with the same JSON, but as another Java value. */
  private String changed;

  private ReplayCheck() {}

  private static boolean isScalar(Class<?> type) {
    return type.isPrimitive() || SCALARS.contains(type);
  }

  /** Warns about any difference. Returns the field's path if replays must fail, otherwise null. */
  static String failingField(
      Object value, String json, Type type, String member, Settings settings) {
    JsonCodec codec = settings.json;
    if (value == null
        || type == Void.class
        || codec instanceof GsonCodec && type == value.getClass() && FLAT.get(value.getClass())) {
      return null;
    }
    ReplayCheck check = new ReplayCheck();
    String reason = "";
    try {
      Object replay = SealedTypes.read(json, type, member, codec);
      check.compare(
          new Node(value, JsonParser.parseString(codec.write(value))),
          new Node(replay, JsonParser.parseString(codec.write(replay))),
          ROOT);
    } catch (Exception | StackOverflowError e) {
      check.lost = ROOT;
      reason = " (" + e.getClass().getSimpleName() + ")"; // The message may quote the result.
    }
    String operation = settings.address.getOperation();
    if (check.lost != null) {
      Warnings.once(
          operation,
          "replay fails",
          ("field %s of the result cannot be restored from JSON as %s%s, so replays fail with"
                  + " RESULT_GONE. Return a record or a sealed type")
              .formatted(check.lost, type.getTypeName(), reason));
      int[] path = check.lost.codePoints().limit(PATH_CODE_POINTS_MAX).toArray();
      return new String(path, 0, path.length);
    }
    if (check.changed != null) {
      Warnings.once(
          operation,
          "replay differs",
          ("field %s of the result is replayed in its JSON form, which differs from the first"
                  + " value. Declare its full type, such as List<Receipt>")
              .formatted(check.changed));
    }
    return null;
  }

  /** A piece of JSON and the value behind it, which is null if that is not known. */
  private record Node(Object value, JsonElement json) {}

  private void compare(Node first, Node replay, String path) {
    if (lost != null) {
      return;
    }
    Object dropped = Fields.droppedFrom(first.value(), first.json());
    if (replay.json() == null) {
      lost = first.json().isJsonNull() ? null : path;
    } else if (dropped != null
        && !dropped.equals(Fields.droppedFrom(replay.value(), replay.json()))) {
      lost = path;
    } else if (first.json() instanceof JsonObject a && replay.json() instanceof JsonObject b) {
      Function<String, Object> before = Fields.propertiesOf(first.value());
      Function<String, Object> after = Fields.propertiesOf(replay.value());
      for (String name : a.keySet()) {
        compare(
            new Node(before.apply(name), a.get(name)),
            new Node(after.apply(name), b.get(name)),
            path.equals(ROOT) ? name : path + "." + name);
      }
    } else if (first.json() instanceof JsonArray a
        && replay.json() instanceof JsonArray b
        && a.size() == b.size()) {
      boolean isOrdered = first.value() instanceof List || first.value() instanceof Object[];
      List<Node> before = itemsOf(first, isOrdered);
      List<Node> after = itemsOf(replay, isOrdered);
      for (int index = 0; index < before.size(); index++) {
        compare(before.get(index), after.get(index), path + "[" + index + "]");
      }
    } else if (first.value() instanceof Date a
        && replay.value() instanceof Date b
        && a.getTime() == b.getTime()) {
      return; // A Timestamp in a Date field, as JPA loads it.
    } else if (!first.json().equals(replay.json())) {
      lost = path;
    }
    if (changed == null && !isSameJavaValue(first.value(), replay.value())) {
      changed = path;
    }
  }

  /** A decoded set may iterate in another order, so its items are sorted. */
  private static List<Node> itemsOf(Node array, boolean isOrdered) {
    Collection<?> items = Fields.itemsOf(array.value());
    Iterator<?> values = items == null ? Collections.emptyIterator() : items.iterator();
    List<Node> nodes = new ArrayList<>();
    for (JsonElement json : array.json().getAsJsonArray()) {
      nodes.add(new Node(values.hasNext() ? values.next() : null, json));
    }
    if (!isOrdered) {
      Map<Node, String> keys = new IdentityHashMap<>();
      nodes.forEach(node -> keys.put(node, sortKeyOf(node.json())));
      nodes.sort(Comparator.comparing(keys::get));
    }
    return nodes;
  }

  /** Does not depend on the order of nested sets and maps. */
  private static String sortKeyOf(JsonElement json) {
    if (json instanceof JsonArray array) {
      return array.asList().stream().map(ReplayCheck::sortKeyOf).sorted().toList().toString();
    }
    if (json instanceof JsonObject object) {
      return object.keySet().stream()
          .sorted()
          .map(name -> name + ":" + sortKeyOf(object.get(name)))
          .toList()
          .toString();
    }
    return json.toString();
  }

  /** Compares one level only: {@link #compare} visits the children. */
  private static boolean isSameJavaValue(Object first, Object replay) {
    if (first == null) {
      return true;
    }
    if (first instanceof Map<?, ?> map) {
      return replay instanceof Map<?, ?> other && map.keySet().equals(other.keySet());
    }
    if (first instanceof Collection) {
      return replay instanceof Collection && first instanceof Set == replay instanceof Set;
    }
    return replay != null
        && first.getClass() == replay.getClass()
        && (!(first instanceof Comparable)
            || !Fields.of(first.getClass()).isEmpty()
            || first.equals(replay));
  }
}
