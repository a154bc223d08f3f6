package io.github.onceward.kafka;

import io.github.onceward.FatalException;
import io.github.onceward.RetryableException;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.reflect.Method;
import java.net.MalformedURLException;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.BufferUnderflowException;
import java.nio.channels.UnresolvedAddressException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.time.DateTimeException;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.RetriableException;

/**
 * Classifies the errors of a deserializer, which may call a service such as a schema registry. HTTP
 * libraries share no exception type, and parsers throw {@link IOException} too, so an error can
 * match neither class.
 */
final class DecodingErrors {
  private static final List<Class<? extends Exception>> DATA_TYPES =
      List.of(
          IllegalArgumentException.class,
          NullPointerException.class,
          ClassCastException.class,
          IndexOutOfBoundsException.class,
          NoSuchElementException.class,
          ArithmeticException.class,
          DateTimeException.class,
          BufferUnderflowException.class,
          EOFException.class);

  /** How parsers and validators name their exceptions. */
  private static final Pattern DATA_CLASS =
      Pattern.compile(
          "[Ss]erializ|[Cc]oding|Decode|Pars|Malformed|Format|Conver|Mismatch|Valid|Violation|Evaluation"
              + "|Json|Jackson|Avro|ProtocolBuffer");

  private static final List<Class<? extends Exception>> OUTAGE_TYPES =
      List.of(
          RetryableException.class,
          RetriableException.class,
          AuthenticationException.class,
          AuthorizationException.class,
          SocketException.class,
          UnknownHostException.class,
          UnresolvedAddressException.class,
          InterruptedIOException.class,
          TimeoutException.class,
          SQLTransientException.class,
          SQLRecoverableException.class);

  private static final Pattern NETWORK_CLASS = Pattern.compile("(?i)\\.(net|nio\\.ch|ssl)\\.|http");
  private static final Pattern STATUS_GETTER =
      Pattern.compile("(?i)(get)?(http|response|raw)?status(code)?|(get)?responsecode");

  /** HttpURLConnection reports the status only in its message. */
  private static final Pattern STATUS = Pattern.compile("(?:^|response code: )([45]\\d\\d)\\b");

  /** The statuses that say nothing about the request's content. */
  private static final Pattern TEMPORARY_STATUS = Pattern.compile("5..|40[1378]|429");

  private DecodingErrors() {}

  /** Whether a service is known to have failed. Checks this exception, not its causes. */
  static boolean isOutage(Throwable error) {
    if (OUTAGE_TYPES.stream().anyMatch(type -> type.isInstance(error))) {
      return true;
    }
    String status = httpStatusOf(error);
    return status == null ? isNetworkIo(error) : TEMPORARY_STATUS.matcher(status).matches();
  }

  /**
   * Whether an error that is no outage blames the record. The root cause decides, because
   * deserializers wrap every failure in the same exception.
   */
  static boolean blamesData(List<Throwable> causes) {
    Throwable root = causes.getLast();
    return causes.stream().anyMatch(DecodingErrors::isVerdict)
        || DATA_TYPES.stream().anyMatch(type -> type.isInstance(root))
        || Stream.<Class<?>>iterate(root.getClass(), Objects::nonNull, Class::getSuperclass)
            .anyMatch(type -> DATA_CLASS.matcher(type.getSimpleName()).find());
  }

  /** Whether the exception rejects the record, whatever its cause is. */
  private static boolean isVerdict(Throwable error) {
    return error instanceof FatalException
        || error.getClass().getSimpleName().contains("Syntax")
        || httpStatusOf(error) != null;
  }

  /** Null if the exception reports no HTTP error status. */
  private static String httpStatusOf(Throwable error) {
    if (error instanceof FileNotFoundException) {
      // HttpURLConnection reports a 404 with the URL as the message.
      return String.valueOf(error.getMessage()).startsWith("http") ? "404" : null;
    }
    Matcher status = STATUS.matcher(isNetworkIo(error) ? "" + error.getMessage() : statusOf(error));
    return status.find() ? status.group(1) : null;
  }

  private static boolean isNetworkIo(Throwable error) {
    if (!(error instanceof IOException)
        || error instanceof FileNotFoundException
        || error instanceof MalformedURLException) {
      return false;
    }
    // The thrower, past the reflection with which HttpURLConnection copies its exceptions.
    for (StackTraceElement frame : error.getStackTrace()) {
      if (!frame.getClassName().contains(".reflect.")) {
        return NETWORK_CLASS
            .matcher(error.getClass().getName() + " " + frame.getClassName())
            .find();
      }
    }
    return NETWORK_CLASS.matcher(error.getClass().getName()).find();
  }

  /** The HTTP status that the exception has a getter for; empty if it has none. */
  private static String statusOf(Throwable error) {
    for (Method method : error.getClass().getMethods()) {
      if (method.getParameterCount() == 0 && STATUS_GETTER.matcher(method.getName()).matches()) {
        try {
          String status = String.valueOf(method.invoke(error));
          if (STATUS.matcher(status).find()) {
            return status;
          }
        } catch (ReflectiveOperationException e) {
          // The getter is not accessible, or the exception has no response.
        }
      }
    }
    return "";
  }
}
