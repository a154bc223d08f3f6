package io.github.onceward.kafka;

import io.github.onceward.TxBatch;
import io.github.onceward.kafka.PartitionWorker.Progress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * Chooses the records that share a transaction, and falls back to single records after an error.
 */
final class TxBatches implements PartitionWorker.Batcher {
  /** How long the handlers of a batch should take together, since its locks are held that long. */
  private static final long HANDLERS_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Adds a record's effect to a batch; false if the record must be processed alone. */
  interface Adder {
    boolean add(TxBatch batch, ConsumerRecord<byte[], byte[]> record);
  }

  private final DataSource database;
  private final Adder adder;
  private final AtomicLong nextWarningAt = new AtomicLong(System.nanoTime());

  /** Starts small, because the handler may be slow. */
  private volatile int limit = 1;

  TxBatches(DataSource database, Adder adder) {
    this.database = database;
    this.adder = adder;
  }

  @Override
  public Progress apply(List<ConsumerRecord<byte[], byte[]>> records) {
    TxBatch batch = new TxBatch();
    int size = Math.min(records.size(), limit);
    int count = 0;
    while (count < size && add(batch, records.get(count))) {
      count++;
    }
    int singles = count < size ? 1 : 0;
    try {
      if (count > 0) {
        batch.run(database);
      }
    } catch (Exception e) {
      warn(records.get(0), count, e);
      return new Progress(0, count + singles, Duration.ZERO);
    }
    if (batch.nanosPerEffect() > 0) {
      long fitting = HANDLERS_NANOS / batch.nanosPerEffect();
      limit = Math.clamp(fitting, 1, RECORDS_MAX);
    }
    return new Progress(count, singles, Duration.ZERO);
  }

  private boolean add(TxBatch batch, ConsumerRecord<byte[], byte[]> record) {
    try {
      // Only the sidecar knows what an operator has decided about a dead letter.
      return !KafkaRecords.isRedriven(record) && adder.add(batch, record);
    } catch (RuntimeException e) {
      return false; // The single try reports it.
    }
  }

  private void warn(ConsumerRecord<?, ?> first, int count, Exception error) {
    long due = nextWarningAt.get();
    long now = System.nanoTime();
    if (now - due >= 0 && nextWarningAt.compareAndSet(due, now + WARNING_INTERVAL_NANOS)) {
      Delivery.LOGGER.log(
          System.Logger.Level.WARNING,
          "a batch of %d records from %s failed, so they are processed one by one: %s"
              .formatted(count, KafkaRecords.positionOf(first), error));
    }
  }
}
