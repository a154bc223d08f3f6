package io.github.onceward.kafka;

import org.apache.kafka.clients.consumer.ConsumerRecord;

/** Stores the records that a consumer cannot process. It may be called from several threads. */
@FunctionalInterface
public interface DeadLetters {
  /** Stops the consumer at the first such record, without committing it. */
  DeadLetters STOP =
      (record, reason) -> {
        throw new ConsumerStoppedException(
            "cannot process record " + KafkaRecords.positionOf(record) + ": " + reason, null);
      };

  /**
   * Returns once the record is stored durably. After an exception the record is not committed, and
   * is tried again. The same record may be passed more than once.
   *
   * @param record the raw record, with the headers that {@link KafkaRecords} names added
   */
  void accept(ConsumerRecord<byte[], byte[]> record, String reason) throws Exception;
}
