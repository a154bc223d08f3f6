package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.EnqueueRequest;
import com.onceward.v1.EnqueueResponse;
import com.onceward.v1.InboxServiceGrpc;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Objects;

/** The options of one call of {@link Onceward#enqueue}. */
public final class EnqueueOptions {
  private static final int CONTENT_TYPE_MAX = 256;

  private final Settings settings;
  private final EnqueueRequest.Builder request = EnqueueRequest.newBuilder();

  EnqueueOptions(Settings defaults, String topic, String key) {
    settings = defaults.of("", key);
    request
        .setNamespace(settings.address.getNamespace())
        .setTopic(settings.checked("topic", topic, Integer.MAX_VALUE))
        .setKey(settings.address.getKey());
  }

  /** Sets the topic's namespace. The default is the client's. */
  public EnqueueOptions namespace(String name) {
    request.setNamespace(settings.checked("namespace", name, Settings.NAMESPACE_MAX));
    return this;
  }

  /**
   * Sets the {@code Content-Type} that targets receive. The default is text/plain for a string,
   * none for bytes, and application/json for any other body.
   */
  public EnqueueOptions contentType(String type) {
    request.setContentType(settings.checked("content type", type, CONTENT_TYPE_MAX));
    return this;
  }

  /** Events with the same stream are delivered in the topic's order. */
  public EnqueueOptions stream(String name) {
    request.setStream(settings.checked("stream", name, Settings.STREAM_MAX));
    return this;
  }

  /** The event's position in its stream, for a topic whose order is next or newer. */
  public EnqueueOptions sequence(long number) {
    request.setSequence(settings.notNegative("sequence", number));
    return this;
  }

  Enqueued send(Channel channel, Object body) {
    settings.orFault(() -> setBody(body));
    if (settings.faults() != null) {
      throw failed(Outcome.REFUSED, Duration.ZERO, settings.faults(), null);
    }
    EnqueueResponse response;
    try {
      response =
          Unary.call(
              InboxServiceGrpc.newBlockingStub(channel),
              settings.tracedBy(),
              error ->
                  Statuses.isRetryableStatus(error) && !Statuses.hasReason(error, "INBOX_FULL"),
              stub -> stub.enqueue(request.build()));
    } catch (StatusRuntimeException e) {
      throw failed(Statuses.outcomeOf(e), Statuses.retryDelay(e), Statuses.reasonOf(e), e);
    } catch (Caller.LeftException e) {
      throw failed(Outcome.NO_ANSWER, Duration.ZERO, e.getMessage(), e.getCause());
    }
    return switch (response.getOutcome()) {
      case ACCEPTED -> new Enqueued(response.getEventId(), false);
      case DUPLICATE -> new Enqueued(response.getEventId(), true);
      case MISMATCH ->
          throw failed(
              Outcome.MISMATCH,
              Duration.ZERO,
              "the key was already used for a different body",
              null);
      default -> throw failed(Outcome.UNKNOWN, Duration.ZERO, Outcome.UNKNOWN.explanation, null);
    };
  }

  private void setBody(Object body) {
    String type = "";
    if (body instanceof byte[] bytes) {
      request.setBody(ByteString.copyFrom(bytes));
    } else if (body instanceof ByteString bytes) {
      request.setBody(bytes);
    } else {
      boolean isText = body == null || body instanceof CharSequence;
      String text = isText ? Objects.toString(body, null) : jsonOf(body);
      request.setBody(ByteString.copyFromUtf8(settings.checked("body", text, Integer.MAX_VALUE)));
      type = isText ? "text/plain; charset=utf-8" : "application/json";
    }
    if (request.getContentType().isEmpty()) {
      request.setContentType(type);
    }
  }

  private String jsonOf(Object body) {
    try {
      String json = settings.json.write(body);
      if (json.equals("null")) {
        // Gson does this for anonymous classes, including a map with an initializer block.
        throw new IllegalArgumentException("the codec wrote null: use a record or a plain map");
      }
      return json;
    } catch (Exception | StackOverflowError e) {
      throw new IllegalArgumentException(
          "the body cannot be written as JSON: " + OncewardException.reasonOf(e), e);
    }
  }

  private static OncewardNotRunException failed(
      Outcome outcome, Duration retryAfter, String reason, Throwable cause) {
    return new OncewardNotRunException("enqueue failed: " + reason, outcome, retryAfter, cause);
  }
}
