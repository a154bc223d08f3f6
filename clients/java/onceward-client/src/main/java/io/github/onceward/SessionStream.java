package io.github.onceward;

import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.SessionRequest;
import com.onceward.v1.SessionResponse;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One Session. It sends Begins and Completes together where several are waiting, everything else by
 * itself. The lock is held while messages are handed to gRPC, which does not block, and never while
 * a caller is told its answer.
 */
final class SessionStream implements StreamObserver<SessionResponse> {
  private final PollingLock lock = new PollingLock();
  private final BatchQueue begins = new BatchQueue();
  private final BatchQueue completes = new BatchQueue();
  private final Deque<PendingCall> singles = new ArrayDeque<>();
  private final Map<Long, List<PendingCall>> sent = new HashMap<>();
  private ClientCallStreamObserver<SessionRequest> requests;
  private long lastId;

  /** How many callers wait for an answer. */
  private int owed;

  /** A retired stream takes no more calls, and ends with its last answer. */
  private boolean isRetired;

  /** Nothing can be sent any more; whoever still waits is told by {@link #onError}. */
  private boolean isEnded;

  /**
   * Opens a stream of its own life: it does not end with the gRPC context of whoever comes first.
   */
  static SessionStream open(Channel channel, PendingCall first) {
    SessionStream stream = new SessionStream();
    stream.lock.lock();
    try {
      stream.queue(first); // Before anything can end the stream.
      Context.ROOT.run(() ->
          stream.requests =
              (ClientCallStreamObserver<SessionRequest>)
                  IdempotencyServiceGrpc.newStub(channel).session(stream));
      stream.flush();
    } finally {
      stream.lock.unlock();
    }
    return stream;
  }

  /**
   * Queues a call and sends what it can, or returns false if the stream accepts no more calls. It
   * locks only once, because a virtual thread that waited again could miss the response for
   * seconds.
   */
  boolean add(PendingCall call) {
    lock.lock();
    try {
      if (isRetired) {
        return false;
      }
      queue(call);
      flush();
      return true;
    } finally {
      lock.unlock();
    }
  }

  private void queue(PendingCall call) {
    owed++;
    if (!PendingCall.sharesMessages(call.request)) {
      singles.add(call);
    } else if (call.request.hasBegin()) {
      begins.waiting.add(call);
    } else {
      completes.waiting.add(call);
    }
  }

  /** Sends what may leave now. Like {@link #queue}, it requires the lock. */
  private void flush() {
    try {
      while (!isEnded) {
        List<PendingCall> calls = next();
        if (calls.isEmpty()) {
          return;
        }
        lastId++;
        sent.put(lastId, calls);
        requests.onNext(Batches.messageOf(calls, lastId));
      }
    } catch (RuntimeException | Error e) {
      // The message would hold its place in the queue forever. All calls retry on a new stream.
      cancel("a request could not be sent", e);
    }
  }

  private List<PendingCall> next() {
    while (!singles.isEmpty()) {
      PendingCall call = singles.remove();
      if (!call.isDone) {
        return List.of(call);
      }
    }
    List<PendingCall> calls = completes.take();
    return calls.isEmpty() ? begins.take() : calls;
  }

  /**
   * Forgets a call that was not answered in time. The stream may be dead while its connection
   * lives, so the next call takes another one.
   */
  void abandon(PendingCall call) {
    lock.lock();
    try {
      settle(call);
      retire();
    } finally {
      lock.unlock();
    }
  }

  /** Lets the stream end as soon as everything on it is answered. */
  void retire() {
    lock.lock();
    try {
      isRetired = true;
      endIfIdle();
    } finally {
      lock.unlock();
    }
  }

  /** Ends the stream under whoever still waits. */
  void end() {
    lock.lock();
    try {
      cancel("the client is closed", null);
    } finally {
      lock.unlock();
    }
  }

  private void cancel(String reason, Throwable cause) {
    isRetired = true;
    isEnded = true;
    requests.cancel(reason, cause);
  }

  /** False for a call that was settled before. */
  private boolean settle(PendingCall call) {
    if (call.isDone) {
      return false;
    }
    call.isDone = true;
    owed--;
    return true;
  }

  private void endIfIdle() {
    if (isRetired && !isEnded && owed == 0) {
      cancel("the stream is idle", null);
    }
  }

  @Override
  public void onNext(SessionResponse response) {
    List<PendingCall> calls;
    List<Integer> open = new ArrayList<>();
    lock.lock();
    try {
      calls = sent.remove(response.getCorrelationId());
      if (calls == null) {
        return;
      }
      SessionRequest request = calls.get(0).request;
      if (PendingCall.sharesMessages(request)) {
        (request.hasBegin() ? begins : completes).answered();
      }
      for (int index = 0; index < calls.size(); index++) {
        if (settle(calls.get(index))) {
          open.add(index);
        }
      }
      flush();
      endIfIdle();
    } finally {
      lock.unlock();
    }
    for (int index : open) {
      Batches.answer(calls.get(index), response, index, calls.size());
    }
  }

  /** Tells every caller that the stream has ended: what became of the calls is not known. */
  @Override
  public void onError(Throwable error) {
    Status status = Status.fromThrowable(error);
    Status ended = Status.UNAVAILABLE.withDescription("the stream ended before the response");
    Throwable told =
        status.getCode() == Status.Code.CANCELLED
            ? ended.withCause(status.getCause()).asRuntimeException()
            : error;
    List<PendingCall> open = new ArrayList<>();
    lock.lock();
    try {
      isRetired = true;
      isEnded = true;
      sent.values().forEach(open::addAll);
      for (Collection<PendingCall> queue : List.of(singles, begins.waiting, completes.waiting)) {
        open.addAll(queue);
        queue.clear();
      }
      sent.clear();
      open.removeIf(call -> !settle(call));
    } finally {
      lock.unlock();
    }
    open.forEach(call -> call.answer.completeExceptionally(told));
  }

  @Override
  public void onCompleted() {
    onError(Status.CANCELLED.asRuntimeException());
  }
}
