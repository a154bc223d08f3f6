package io.github.onceward.testing;

import com.onceward.v1.EnqueueRequest;
import com.onceward.v1.EnqueueResponse;
import com.onceward.v1.EnqueueResponse.Outcome;
import com.onceward.v1.InboxServiceGrpc;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;

/** Accepts events of any topic, and delivers nothing. */
final class Inbox extends InboxServiceGrpc.InboxServiceImplBase {
  private static final int KEY_BYTES_MAX = 512;

  /** By event id. */
  private final Map<String, EnqueueRequest> events = new LinkedHashMap<>();

  synchronized void clear() {
    events.clear();
  }

  synchronized List<EnqueuedEvent> events() {
    return events.values().stream().map(Inbox::eventOf).toList();
  }

  @Override
  public void enqueue(EnqueueRequest request, StreamObserver<EnqueueResponse> response) {
    String problem = problemOf(request);
    if (problem != null) {
      response.onError(Status.INVALID_ARGUMENT.withDescription(problem).asRuntimeException());
      return;
    }
    response.onNext(accept(request));
    response.onCompleted();
  }

  private synchronized EnqueueResponse accept(EnqueueRequest request) {
    EnqueueRequest.Builder address = request.toBuilder().setNamespace(namespaceOf(request));
    address.clearBody().clearContentType().clearSequence();
    String id = UUID.nameUUIDFromBytes(address.build().toByteArray()).toString().replace("-", "");
    EnqueueRequest first = events.putIfAbsent(id, request);
    Outcome outcome = Outcome.ACCEPTED;
    if (first != null) {
      outcome = first.getBody().equals(request.getBody()) ? Outcome.DUPLICATE : Outcome.MISMATCH;
    }
    return EnqueueResponse.newBuilder().setOutcome(outcome).setEventId(id).build();
  }

  /** Null if the request is valid. */
  private static String problemOf(EnqueueRequest request) {
    int keyBytes = request.getKeyBytes().size();
    if (request.getTopic().isEmpty() || keyBytes == 0 || keyBytes > KEY_BYTES_MAX) {
      return "an event needs a topic, and a key of 1 to 512 bytes";
    }
    boolean lacksStream = request.hasSequence() && request.getStream().isEmpty();
    return lacksStream ? "sequence needs a stream" : null;
  }

  private static String namespaceOf(EnqueueRequest request) {
    return request.getNamespace().isEmpty() ? "default" : request.getNamespace();
  }

  private static EnqueuedEvent eventOf(EnqueueRequest request) {
    return new EnqueuedEvent(
        namespaceOf(request),
        request.getTopic(),
        request.getKey(),
        request.getStream(),
        request.hasSequence() ? OptionalLong.of(request.getSequence()) : OptionalLong.empty(),
        request.getContentType().isEmpty() ? "application/octet-stream" : request.getContentType(),
        request.getBody().toByteArray());
  }
}
