package io.github.onceward.testing;

import com.onceward.v1.BeginBatchItem;
import com.onceward.v1.BeginBatchResponse;
import com.onceward.v1.BeginRequest;
import com.onceward.v1.BeginResponse;
import com.onceward.v1.CheckpointRequest;
import com.onceward.v1.CheckpointResponse;
import com.onceward.v1.CompleteBatchItem;
import com.onceward.v1.CompleteBatchResponse;
import com.onceward.v1.CompleteRequest;
import com.onceward.v1.CompleteResponse;
import com.onceward.v1.GetRequest;
import com.onceward.v1.GetResponse;
import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.ReleaseRequest;
import com.onceward.v1.ReleaseResponse;
import com.onceward.v1.RenewRequest;
import com.onceward.v1.RenewResponse;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/** Answers what a client asks. */
final class Sessions extends IdempotencyServiceGrpc.IdempotencyServiceImplBase {
  private final Records records;

  /** A call that waits holds up no other. */
  private final ExecutorService threads =
      Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "onceward in memory");
        thread.setDaemon(true);
        return thread;
      });

  Sessions(Records records) {
    this.records = records;
  }

  @Override
  public void begin(BeginRequest request, StreamObserver<BeginResponse> answer) {
    reply(answer, () -> records.begin(request));
  }

  @Override
  public void complete(CompleteRequest request, StreamObserver<CompleteResponse> answer) {
    reply(answer, () -> records.complete(request));
  }

  @Override
  public void renew(RenewRequest request, StreamObserver<RenewResponse> answer) {
    reply(answer, () -> records.renew(request));
  }

  @Override
  public void checkpoint(CheckpointRequest request, StreamObserver<CheckpointResponse> answer) {
    reply(answer, () -> records.checkpoint(request));
  }

  @Override
  public void release(ReleaseRequest request, StreamObserver<ReleaseResponse> answer) {
    reply(answer, () -> records.release(request));
  }

  @Override
  public void get(GetRequest request, StreamObserver<GetResponse> answer) {
    reply(answer, () -> records.get(request));
  }

  private <T> void reply(StreamObserver<T> answer, Supplier<T> call) {
    expectToLeave(answer);
    threads.execute(() -> {
      try {
        answer.onNext(call.get());
        answer.onCompleted();
      } catch (StatusRuntimeException e) {
        answer.onError(e);
      }
    });
  }

  /** Lets answers to callers who have left go nowhere, rather than throw. */
  private static <T> void expectToLeave(StreamObserver<T> answer) {
    ((ServerCallStreamObserver<T>) answer).setOnCancelHandler(() -> {});
  }

  @Override
  public StreamObserver<SessionRequest> session(StreamObserver<SessionResponse> answers) {
    expectToLeave(answers);
    return new StreamObserver<>() {
      @Override
      public void onNext(SessionRequest request) {
        threads.execute(() -> {
          SessionResponse.Builder response = answer(request);
          synchronized (answers) {
            answers.onNext(response.setCorrelationId(request.getCorrelationId()).build());
          }
        });
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {
        synchronized (answers) {
          answers.onCompleted();
        }
      }
    };
  }

  private SessionResponse.Builder answer(SessionRequest request) {
    SessionResponse.Builder response = SessionResponse.newBuilder();
    try {
      return switch (request.getCallCase()) {
        case BEGIN -> response.setBegin(records.begin(request.getBegin()));
        case COMPLETE -> response.setComplete(records.complete(request.getComplete()));
        case RENEW -> response.setRenew(records.renew(request.getRenew()));
        case CHECKPOINT -> response.setCheckpoint(records.checkpoint(request.getCheckpoint()));
        case GET -> response.setGet(records.get(request.getGet()));
        case RELEASE -> response.setRelease(records.release(request.getRelease()));
        case BEGIN_BATCH -> response.setBeginBatch(beginAll(request));
        case COMPLETE_BATCH -> response.setCompleteBatch(completeAll(request));
        default -> throw Status.UNIMPLEMENTED.asRuntimeException();
      };
    } catch (StatusRuntimeException e) {
      return response.setError(StatusProto.fromThrowable(e));
    }
  }

  private BeginBatchResponse beginAll(SessionRequest request) {
    BeginBatchResponse.Builder batch = BeginBatchResponse.newBuilder();
    for (BeginRequest item : request.getBeginBatch().getItemsList()) {
      BeginBatchItem.Builder answer = batch.addItemsBuilder();
      try {
        answer.setResponse(records.begin(item));
      } catch (StatusRuntimeException e) {
        answer.setError(StatusProto.fromThrowable(e));
      }
    }
    return batch.build();
  }

  private CompleteBatchResponse completeAll(SessionRequest request) {
    CompleteBatchResponse.Builder batch = CompleteBatchResponse.newBuilder();
    for (CompleteRequest item : request.getCompleteBatch().getItemsList()) {
      CompleteBatchItem.Builder answer = batch.addItemsBuilder();
      try {
        answer.setResponse(records.complete(item));
      } catch (StatusRuntimeException e) {
        answer.setError(StatusProto.fromThrowable(e));
      }
    }
    return batch.build();
  }
}
