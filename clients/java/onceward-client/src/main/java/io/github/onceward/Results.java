package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.Record;
import java.lang.reflect.Type;
import java.time.Duration;

/** Turns what effects return into what is stored, and back. */
final class Results {
  private static final String JSON = "application/json";

  /** Metadata: the path of a field that a replay cannot restore. */
  static final String DIFFERS = "replay-differs";

  /** Metadata: which member of a sealed type the result is. */
  private static final String MEMBER = "result-type";

  private Results() {}

  static com.onceward.v1.Result encode(Object value, Type type, Settings settings)
      throws Exception {
    com.onceward.v1.Result.Builder result = com.onceward.v1.Result.newBuilder();
    if (value instanceof Result own) {
      result.setBody(ByteString.copyFrom(own.body())).setContentType(own.contentType());
      return result.putAllMetadata(own.metadata()).build();
    }
    String member =
        value != null && SealedTypes.isSealed(type) ? value.getClass().getSimpleName() : null;
    String json =
        member == null ? SealedTypes.write(value, type, settings.json) : settings.json.write(value);
    if (member != null) {
      result.putMetadata(MEMBER, member);
    }
    String differs = ReplayCheck.failingField(value, json, type, member, settings);
    if (differs != null) {
      result.putMetadata(DIFFERS, differs);
    }
    return result.setBody(ByteString.copyFromUtf8(json)).setContentType(JSON).build();
  }

  static OncewardNotRunException differs(String field) {
    return new OncewardNotRunException(
        Outcome.RESULT_GONE,
        Duration.ZERO,
        "field " + field + " would differ from the first result",
        null);
  }

  /** Earlier releases stored what Jackson writes for the future itself, without its value. */
  static Object decodeFuture(Record record, Type type, JsonCodec json) {
    String body = record.getResult().getBody().toStringUtf8();
    if (body.contains("\"completedExceptionally\":") && body.contains("\"numberOfDependents\":")) {
      throw differs("$");
    }
    return decode(record, type, json);
  }

  /** Notes where results of the type cannot be stored, before an effect has one. */
  static void check(Type type, Settings settings) {
    if (type != Void.class && type != Result.class) {
      try {
        settings.json.check(type);
      } catch (Exception e) {
        settings.fault(
            "a %s cannot be written as JSON; pass a codec that supports it to the builder's json(): %s"
                .formatted(type.getTypeName(), OncewardException.reasonOf(e)));
      }
    }
  }

  /**
   * The value of an effect that has happened.
   *
   * @throws OncewardNotRunException if it is gone, or not of that type
   */
  static Object decode(Record record, Type type, JsonCodec json) {
    if (type == Void.class) {
      return null;
    }
    if (record.getResultOmitted()) {
      throw new OncewardNotRunException(Outcome.RESULT_GONE, Duration.ZERO, null, null);
    }
    com.onceward.v1.Result stored = record.getResult();
    if (stored.containsMetadata(DIFFERS)) {
      throw differs(stored.getMetadataOrThrow(DIFFERS));
    }
    if (type == Result.class) {
      return new Result(
          stored.getBody().toByteArray(), stored.getContentType(), stored.getMetadataMap());
    }
    try {
      return SealedTypes.read(
          stored.getBody().toStringUtf8(), type, stored.getMetadataOrDefault(MEMBER, null), json);
    } catch (Exception e) {
      String reason =
          "it cannot be read as " + type.getTypeName() + ": " + OncewardException.reasonOf(e);
      throw new OncewardNotRunException(Outcome.RESULT_GONE, Duration.ZERO, reason, e);
    }
  }
}
