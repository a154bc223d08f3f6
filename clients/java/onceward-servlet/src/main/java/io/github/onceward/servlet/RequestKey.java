package io.github.onceward.servlet;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;

/** Makes the key of a record out of that of a request. */
final class RequestKey {
  private static final Pattern KEY = Pattern.compile("[ -~]{1,255}");
  private static final Pattern ESCAPED = Pattern.compile("\\\\([\"\\\\])");

  private RequestKey() {}

  /** The key behind whose it is, which may be a credential. */
  static String of(List<String> keys, String scope) throws Refusal {
    if (keys.size() != 1) {
      throw new Refusal(400, "Send exactly one Idempotency-Key header.");
    }
    String key = keys.get(0).strip();
    if (key.length() > 1 && key.startsWith("\"") && key.endsWith("\"")) {
      // As the draft of the header has it; a bare one is the same.
      key = ESCAPED.matcher(key.substring(1, key.length() - 1)).replaceAll("$1");
    }
    if (!KEY.matcher(key).matches()) {
      throw new Refusal(400, "The Idempotency-Key must be 1 to 255 printable ASCII characters.");
    }
    if (scope == null || scope.isEmpty()) {
      throw new Refusal(400, "A request with an Idempotency-Key must identify its user.");
    }
    byte[] owner = sha256().digest(scope.getBytes(StandardCharsets.UTF_8));
    return HexFormat.of().formatHex(Arrays.copyOf(owner, owner.length / 2)) + ":" + key;
  }

  static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }
}
