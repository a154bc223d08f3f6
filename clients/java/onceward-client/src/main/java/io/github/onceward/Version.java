package io.github.onceward;

import io.grpc.Status;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A client needs a sidecar at least as new, because an older sidecar ignores request fields that it
 * does not know, such as a limit on retries.
 */
final class Version {
  private static final String CLIENT_VERSION = "0.12.0";
  private static final Pattern MAJOR_MINOR = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})");
  private static final String UPGRADE =
      "client " + CLIENT_VERSION + " needs a sidecar at least as new, so upgrade the sidecar first";

  private Version() {}

  /** Whether a sidecar's major and minor version are below this client's. Empty is older. */
  static boolean isOlder(String version) {
    return !version.equals(CLIENT_VERSION)
        && Arrays.compare(majorMinor(version), majorMinor(CLIENT_VERSION)) < 0;
  }

  /** UNIMPLEMENTED is not retried, and no consumer dead-letters a message for it. */
  static RuntimeException sidecarTooOld() {
    return Status.UNIMPLEMENTED.withDescription(UPGRADE).asRuntimeException();
  }

  static boolean isSidecarTooOld(Throwable error) {
    return UPGRADE.equals(Status.fromThrowable(error).getDescription());
  }

  private static int[] majorMinor(String version) {
    Matcher numbers = MAJOR_MINOR.matcher(version);
    return numbers.lookingAt()
        ? new int[] {Integer.parseInt(numbers.group(1)), Integer.parseInt(numbers.group(2))}
        : new int[] {};
  }
}
