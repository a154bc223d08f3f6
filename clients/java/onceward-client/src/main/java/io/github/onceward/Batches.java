package io.github.onceward;

import com.onceward.v1.BeginBatchItem;
import com.onceward.v1.BeginBatchRequest;
import com.onceward.v1.CompleteBatchItem;
import com.onceward.v1.CompleteBatchRequest;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.util.List;

/** Makes one message of several calls, and several answers of one message. */
final class Batches {
  private Batches() {}

  /** One message of calls of one kind. */
  static SessionRequest messageOf(List<PendingCall> calls, long id) {
    SessionRequest first = calls.get(0).request;
    if (calls.size() == 1) {
      return first.toBuilder().setCorrelationId(id).build();
    }
    SessionRequest.Builder message = SessionRequest.newBuilder().setCorrelationId(id);
    if (first.hasBegin()) {
      BeginBatchRequest.Builder batch = BeginBatchRequest.newBuilder();
      calls.forEach(call -> batch.addItems(call.request.getBegin()));
      return message.setBeginBatch(batch).build();
    }
    CompleteBatchRequest.Builder batch = CompleteBatchRequest.newBuilder();
    calls.forEach(call -> batch.addItems(call.request.getComplete()));
    return message.setCompleteBatch(batch).build();
  }

  /** Gives a call its part of the answer to so many calls. */
  static void answer(PendingCall call, SessionResponse response, int index, int calls) {
    if (response.hasError()) {
      fail(call, response.getError());
    } else if (calls == 1) {
      call.answer.complete(response);
    } else if (response.getBeginBatch().getItemsCount() == calls) {
      BeginBatchItem item = response.getBeginBatch().getItems(index);
      if (item.hasError()) {
        fail(call, item.getError());
      } else {
        call.answer.complete(SessionResponse.newBuilder().setBegin(item.getResponse()).build());
      }
    } else if (response.getCompleteBatch().getItemsCount() == calls) {
      CompleteBatchItem item = response.getCompleteBatch().getItems(index);
      if (item.hasError()) {
        fail(call, item.getError());
      } else {
        call.answer.complete(SessionResponse.newBuilder().setComplete(item.getResponse()).build());
      }
    } else {
      String reason = "the batch response has the wrong number of items";
      call.answer.completeExceptionally(
          Status.UNKNOWN.withDescription(reason).asRuntimeException());
    }
  }

  private static void fail(PendingCall call, com.google.rpc.Status status) {
    call.answer.completeExceptionally(StatusProto.toStatusRuntimeException(status));
  }
}
