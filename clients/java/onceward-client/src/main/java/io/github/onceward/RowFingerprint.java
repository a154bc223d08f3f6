package io.github.onceward;

import com.google.protobuf.ByteString;
import com.onceward.v1.Fingerprint;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/**
 * The second row of an effect, which says which request wrote it. The effect's row outlives the
 * sidecar's record, so the sidecar alone cannot detect a reused key. All clients use this format.
 */
final class RowFingerprint {
  private RowFingerprint() {}

  static String idOf(String effectId) {
    return hash(ByteString.copyFrom("fingerprint:" + effectId, StandardCharsets.US_ASCII));
  }

  /** Null for a call without a fingerprint. */
  static String digestOf(String effectId, Fingerprint fingerprint) {
    if (fingerprint == null || !fingerprint.hasPayload()) {
      return null;
    }
    ByteString id = ByteString.copyFrom(effectId, StandardCharsets.US_ASCII);
    return hash(id.concat(fingerprint.getPayload()));
  }

  private static String hash(ByteString bytes) {
    return HexFormat.of().formatHex(Completion.sha256(bytes.toByteArray()));
  }
}
