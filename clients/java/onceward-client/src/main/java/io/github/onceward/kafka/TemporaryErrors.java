package io.github.onceward.kafka;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.reflect.Method;
import java.net.MalformedURLException;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.util.List;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.RetriableException;

/**
 * Tells a failure of a service that a deserializer calls, such as a schema registry, from an
 * invalid record. HTTP libraries share no exception type, and parsers throw {@link IOException}
 * too.
 */
final class TemporaryErrors {
  private static final List<Class<? extends Exception>> TYPES =
      List.of(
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

  private TemporaryErrors() {}

  /** Checks this exception, not its causes. */
  static boolean isTemporary(Throwable error) {
    if (TYPES.stream().anyMatch(type -> type.isInstance(error))) {
      return true;
    }
    boolean isNetworkIo = isNetworkIo(error);
    Matcher status = STATUS.matcher(isNetworkIo ? "" + error.getMessage() : statusOf(error));
    return status.find() ? TEMPORARY_STATUS.matcher(status.group(1)).matches() : isNetworkIo;
  }

  private static boolean isNetworkIo(Throwable error) {
    if (!(error instanceof IOException)
        || error instanceof FileNotFoundException // HTTP 404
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
