package io.github.onceward.test.kafka;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import io.github.onceward.kafka.KafkaRecords;
import java.security.MessageDigest;
import org.junit.jupiter.api.Test;

/** The default fingerprint is stored, and the Python consumer must compute the same. */
class FingerprintTest {
  @Test
  void aBodyOver1MibIsReplacedByItsSha256() throws Exception {
    byte[] longest = new byte[1 << 20];
    assertArrayEquals(longest, KafkaRecords.fingerprintOf(longest));
    byte[] longer = new byte[longest.length + 1];
    assertArrayEquals(
        MessageDigest.getInstance("SHA-256").digest(longer), KafkaRecords.fingerprintOf(longer));
  }
}
