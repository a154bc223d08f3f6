package io.github.onceward;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Classifies and describes the gRPC status of a failed call. */
final class Statuses {
  private static final int CAUSES_MAX = 10;

  private Statuses() {}

  /** Whether a retry may help: the sidecar was unavailable or overloaded, or was not reached. */
  static boolean isRetryableStatus(Throwable error) {
    return switch (Status.fromThrowable(error).getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED -> true;
      case RESOURCE_EXHAUSTED -> detailOf(error, RetryInfo.class).isPresent();
      // Proxies report a broken connection with these codes. The sidecar's errors have a reason.
      case INTERNAL, CANCELLED, UNKNOWN -> detailOf(error, ErrorInfo.class).isEmpty();
      case UNAUTHENTICATED -> isRotated(error);
      default -> false;
    };
  }

  /** Whether the sidecar rejected the credentials or the role. If so, it executed nothing. */
  static boolean isRejection(Throwable error) {
    return isUnauthenticated(error)
        || Status.fromThrowable(error).getCode() == Status.Code.PERMISSION_DENIED;
  }

  /** Whether the sidecar responded that its store cannot serve the call. */
  static boolean isStoreOutage(Throwable error) {
    return hasReason(error, "STORE_UNAVAILABLE") || hasReason(error, "SHARD_TABLE_CHANGED");
  }

  static boolean isKeyMissing(Throwable error) {
    return hasReason(error, "KEY_MISSING");
  }

  static boolean isUnauthenticated(Throwable error) {
    return Status.fromThrowable(error).getCode() == Status.Code.UNAUTHENTICATED;
  }

  /** Whether the call was rejected with credentials that have been replaced since. */
  static boolean isRotated(Throwable error) {
    return Status.fromThrowable(error).getCause() instanceof AuthenticatedChannel.RotatedException;
  }

  /** The fix for a failed TLS handshake; null for any other error. */
  static String tlsFixFor(Throwable error) {
    String fix = null;
    for (Throwable cause : causesOf(error)) {
      if (cause instanceof CertificateExpiredException) {
        fix = "its certificate has expired; renew it";
      } else if (cause instanceof CertificateException) {
        fix = "its certificate was rejected; check the host name and ca (ONCEWARD_CALLER_CA)";
      } else if (cause.getClass().getSimpleName().equals("NotSslRecordException")) {
        fix = "it does not use TLS; remove https:// from the address, or enable TLS there";
      }
    }
    return fix;
  }

  private static List<Throwable> causesOf(Throwable error) {
    return Stream.iterate(
            Status.fromThrowable(error).getCause(), Objects::nonNull, Throwable::getCause)
        .limit(CAUSES_MAX)
        .toList();
  }

  static Duration retryDelay(Throwable error) {
    return detailOf(error, RetryInfo.class)
        .map(RetryInfo::getRetryDelay)
        .map(delay -> Duration.ofSeconds(delay.getSeconds(), delay.getNanos()))
        .orElse(Duration.ZERO);
  }

  static boolean hasReason(Throwable error, String reason) {
    return detailOf(error, ErrorInfo.class)
        .filter(info -> info.getReason().equals(reason))
        .isPresent();
  }

  /** Distinguishes an invalid request from a call that got no usable response. */
  static Outcome outcomeOf(Throwable error) {
    return switch (Status.fromThrowable(error).getCode()) {
      case INVALID_ARGUMENT -> Outcome.REFUSED;
      // A consumer would dead-letter a valid message for REFUSED.
      case UNAUTHENTICATED, PERMISSION_DENIED -> Outcome.NO_ANSWER;
      case RESOURCE_EXHAUSTED -> isRetryableStatus(error) ? Outcome.NO_ANSWER : Outcome.REFUSED;
      default ->
          detailOf(error, BadRequest.class).isPresent() ? Outcome.REFUSED : Outcome.NO_ANSWER;
    };
  }

  /** The invalid fields, or else the status message with a hint for connection errors. */
  static String reasonOf(Throwable error) {
    String problems =
        detailOf(error, BadRequest.class).map(BadRequest::getFieldViolationsList).stream()
            .flatMap(violations -> violations.stream())
            .map(violation -> violation.getField() + " " + violation.getDescription())
            .collect(Collectors.joining("; "));
    if (!problems.isEmpty()) {
      return problems;
    }
    String message = messageOf(error);
    if (Status.fromThrowable(error).getCode() == Status.Code.UNAVAILABLE
        && detailOf(error, ErrorInfo.class).isEmpty()) {
      String fix = tlsFixFor(error);
      return (fix == null ? "is a sidecar running at the client's address? " : fix + ": ")
          + message;
    }
    return message;
  }

  /** The status code and description, followed by the messages of the status's causes. */
  static String messageOf(Throwable error) {
    Status status = Status.fromThrowable(error);
    String message =
        status.getCode() + (status.getDescription() == null ? "" : ": " + status.getDescription());
    message = message.replaceFirst("\nChannel Pipeline: .*", ""); // Netty's internals.
    // TLS reports an expired certificate or an unknown CA several causes deep.
    for (Throwable cause : causesOf(error)) {
      String reason = OncewardException.reasonOf(cause);
      message += message.contains(reason) ? "" : ": " + reason;
    }
    return message;
  }

  private static <T extends Message> Optional<T> detailOf(Throwable error, Class<T> type) {
    com.google.rpc.Status status = StatusProto.fromThrowable(error);
    if (status == null) {
      return Optional.empty();
    }
    for (Any detail : status.getDetailsList()) {
      if (detail.is(type)) {
        try {
          return Optional.of(detail.unpack(type));
        } catch (InvalidProtocolBufferException e) {
          return Optional.empty();
        }
      }
    }
    return Optional.empty();
  }
}
