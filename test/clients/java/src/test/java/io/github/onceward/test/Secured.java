package io.github.onceward.test;

import io.github.onceward.Onceward;
import java.nio.file.Path;

/** The sidecars and credentials of secured.ts. */
final class Secured {
  static final String ADDRESS = System.getenv("TEST_TLS_ADDRESS");

  private Secured() {}

  static Path file(String name) {
    return Path.of(System.getenv("TEST_CREDENTIALS"), name);
  }

  /** The access file lists the tokens named caller, observer and root. */
  static String token(String name) {
    return "ow_" + name + "x".repeat(43 - name.length());
  }

  /** Trusts the sidecar, and has no credential yet. */
  static Onceward.Builder builder() {
    return Onceward.builder().address(ADDRESS).ca(file("ca.crt"));
  }

  static Onceward.Builder withCertificate(String name) {
    return builder().certificate(file(name + ".crt")).privateKey(file(name + ".key"));
  }

  /** Runs an effect with the client that the environment configures. */
  public static void main(String[] arguments) {
    try (Onceward client = Onceward.builder().build()) {
      System.out.print(client.once(arguments[0], "order", String.class).run(attempt -> "paid"));
    }
  }
}
