package io.github.onceward;

import io.grpc.CallCredentials;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.SecurityLevel;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;

/** Adds a token to a call, unless it would cross the network in plaintext. */
final class BearerToken extends CallCredentials {
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
  private static final Pattern LOOPBACK =
      Pattern.compile(
          "(dns:///)?(localhost|127(\\.(25[0-5]|2[0-4]\\d|1?\\d?\\d)){3}|\\[::1])(:\\d+)?",
          Pattern.CASE_INSENSITIVE);

  private final String header;
  private final boolean allowsPlaintext;

  private BearerToken(String token, boolean allowsPlaintext) {
    header = "Bearer " + token;
    this.allowsPlaintext = allowsPlaintext;
  }

  /** Returns null if no token is configured. */
  static BearerToken read(Credentials credentials) {
    String token = credentials.readToken();
    return token == null ? null : new BearerToken(token, credentials.plaintext);
  }

  static boolean isLoopback(String address) {
    return LOOPBACK.matcher(address).matches();
  }

  static String plaintextError(String address) {
    return "the token would be sent to "
        + address
        + " in plaintext: use TLS (an https:// address), or set plaintext"
        + " (ONCEWARD_CALLER_PLAINTEXT=true) if a service mesh encrypts the connection";
  }

  /** The address of the application's own channel is only known here. */
  @Override
  public void applyRequestMetadata(RequestInfo call, Executor executor, MetadataApplier applier) {
    if (!allowsPlaintext
        && call.getSecurityLevel() != SecurityLevel.PRIVACY_AND_INTEGRITY
        && call.getTransportAttrs().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
            instanceof InetSocketAddress
        && !isLoopback(call.getAuthority())) {
      applier.fail(Status.UNAUTHENTICATED.withDescription(plaintextError(call.getAuthority())));
      return;
    }
    Metadata headers = new Metadata();
    headers.put(AUTHORIZATION, header);
    applier.apply(headers);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof BearerToken token && token.header.equals(header);
  }

  @Override
  public int hashCode() {
    return 0; // The default toString prints the hash code, which must not depend on the token.
  }
}
