package io.github.onceward;

import java.io.ByteArrayOutputStream;
import java.security.PublicKey;
import java.util.Arrays;

/**
 * Converts the key formats that cert-manager writes by default, {@code RSA PRIVATE KEY} and {@code
 * EC PRIVATE KEY}. The JDK cannot read them.
 */
final class Pkcs8 {
  private static final int SEQUENCE = 0x30;
  private static final int OCTET_STRING = 0x04;
  private static final byte[] VERSION_0 = {0x02, 0x01, 0x00};

  private Pkcs8() {}

  /** PKCS #8 is a version, the algorithm identifier of the public key, and the key as it is. */
  static byte[] wrap(byte[] key, PublicKey owner) {
    byte[] info = owner.getEncoded(); // SEQUENCE { algorithm identifier, public key }
    int start = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
    // The identifiers of RSA and of named curves are short enough for a one-byte length.
    byte[] algorithm = Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
    return der(SEQUENCE, VERSION_0, algorithm, der(OCTET_STRING, key));
  }

  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length > 0xff) {
      out.write(0x82);
      out.write(length >> 8);
    } else if (length > 0x7f) {
      out.write(0x81);
    }
    out.write(length);
    Arrays.stream(parts).forEach(out::writeBytes);
    return out.toByteArray();
  }
}
