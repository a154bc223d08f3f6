package io.github.onceward.kafka;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;

/** Processes the records of one partition in order. While it waits to retry, it holds no thread. */
final class PartitionWorker {
  /** The partition is paused beyond either limit, so memory does not depend on the backlog. */
  private static final int QUEUED_RECORDS_MAX = 500;

  private static final long QUEUED_BYTES_MAX = 1024 * 1024;

  /** After this long, a worker yields its thread to other partitions. */
  private static final long TIME_SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Returns a task that tries the record, and returns the delay before a retry or zero. */
  interface Processor extends Function<ConsumerRecord<byte[], byte[]>, Supplier<Duration>> {}

  /** Processes several records together, from the first one. */
  interface Batcher extends Function<List<ConsumerRecord<byte[], byte[]>>, Progress> {
    int RECORDS_MAX = 50;
  }

  /**
   * What one step has achieved.
   *
   * @param finished how many records may be committed
   * @param singles how many of the following records must be processed one by one
   * @param delay how long to wait before the next step
   */
  record Progress(int finished, int singles, Duration delay) {}

  private final ScheduledExecutorService threads;
  private final Processor processor;
  private final Batcher batcher;
  private final Consumer<Throwable> onFailure;
  private final Deque<ConsumerRecord<byte[], byte[]>> queue = new ArrayDeque<>();
  private long queuedBytes;
  private Supplier<Duration> current;
  private int singles;
  private boolean isRunning;
  private boolean isStopped;
  private OffsetAndMetadata finished;

  /** The batcher may be null. */
  PartitionWorker(
      ScheduledExecutorService threads,
      Processor processor,
      Batcher batcher,
      Consumer<Throwable> onFailure) {
    this.threads = threads;
    this.processor = processor;
    this.batcher = batcher;
    this.onFailure = onFailure;
  }

  synchronized void add(List<ConsumerRecord<byte[], byte[]>> records) {
    boolean wasIdle = queue.isEmpty();
    for (ConsumerRecord<byte[], byte[]> record : records) {
      queue.add(record);
      queuedBytes += sizeOf(record);
    }
    if (wasIdle) {
      schedule(Duration.ZERO);
    }
  }

  synchronized boolean isFull() {
    return queue.size() >= QUEUED_RECORDS_MAX || queuedBytes >= QUEUED_BYTES_MAX;
  }

  /** The offset after the last finished record; null before the first. */
  synchronized OffsetAndMetadata finished() {
    return finished;
  }

  /** If no record is unfinished, moves past transaction markers and aborted records too. */
  synchronized void skipTo(long position) {
    if (queue.isEmpty() && (finished == null || finished.offset() < position)) {
      finished = new OffsetAndMetadata(position);
    }
  }

  /** Starts nothing new. A running effect continues. */
  synchronized void stop() {
    isStopped = true;
  }

  synchronized void awaitRunning(long deadlineNanos) throws InterruptedException {
    while (isRunning && deadlineNanos - System.nanoTime() > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, deadlineNanos - System.nanoTime());
    }
  }

  private void schedule(Duration delay) {
    if (!isStopped) {
      threads.schedule(this::work, delay.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private void work() {
    long yieldAt = System.nanoTime() + TIME_SLICE_NANOS;
    try {
      for (Supplier<Progress> task = start(); task != null; task = start()) {
        if (!end(task.get(), System.nanoTime() - yieldAt > 0)) {
          return;
        }
      }
    } catch (RuntimeException | Error e) {
      synchronized (this) {
        isStopped = true;
        isRunning = false;
        notifyAll();
      }
      onFailure.accept(e);
    }
  }

  private synchronized Supplier<Progress> start() {
    if (isStopped) {
      return null;
    }
    isRunning = true;
    if (batcher != null && singles == 0) {
      var records = queue.stream().limit(Batcher.RECORDS_MAX).toList();
      return () -> batcher.apply(records);
    }
    if (current == null) {
      current = processor.apply(queue.element());
    }
    Supplier<Duration> task = current;
    int left = Math.max(singles, 1);
    return () -> {
      Duration delay = task.get();
      return delay.isZero() ? new Progress(1, left - 1, delay) : new Progress(0, left, delay);
    };
  }

  /** Returns whether this thread continues with the next record. */
  private synchronized boolean end(Progress progress, boolean mustYield) {
    isRunning = false;
    notifyAll();
    singles = progress.singles;
    Duration delay = progress.delay;
    for (int count = 0; count < progress.finished; count++) {
      ConsumerRecord<byte[], byte[]> record = queue.remove();
      queuedBytes -= sizeOf(record);
      finished = new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), "");
      current = null;
    }
    if (queue.isEmpty()) {
      return false;
    }
    if (mustYield || !delay.isZero()) {
      schedule(delay);
      return false;
    }
    return true;
  }

  private static long sizeOf(ConsumerRecord<?, ?> record) {
    return (long) record.serializedKeySize() + record.serializedValueSize();
  }
}
