package io.github.onceward.servlet;

import jakarta.servlet.ServletInputStream;
import jakarta.servlet.http.HttpServletRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketTimeoutException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/** The body of one request. It counts against the filter's memory limit until it is released. */
final class RequestBody {
  /** The longest request that is guarded, in bytes. */
  static final int BYTES_MAX = 10 << 20;

  private static final int CHUNK_BYTES = 8192;

  private final AtomicLong available;
  private long reserved;

  RequestBody(AtomicLong available) {
    this.available = available;
  }

  /** Returns null if an earlier filter has consumed the body. */
  byte[] read(HttpServletRequest request) throws Refusal {
    long length = request.getContentLengthLong();
    checkLength(length);
    try {
      ServletInputStream input = request.getInputStream();
      boolean wasFinished =
          length < 0
              && input.isFinished()
              && request.getContentType() != null
              && (request.getHeader("Transfer-Encoding") != null
                  || Form.of(request.getContentType(), new byte[0]).hasFields());
      byte[] body = readAll(input);
      return body.length == 0 && (length > 0 || wasFinished) ? null : body;
    } catch (IllegalStateException e) {
      return null; // getReader has been called.
    } catch (IOException e) {
      throw isTimeout(e)
          ? new Refusal(408, "Timed out waiting for the request body. Retry the request.")
          : new Refusal(400, "The request body is incomplete. Retry the request.");
    }
  }

  /** Reserves memory as bytes arrive, so that a Content-Length alone cannot use it up. */
  private byte[] readAll(InputStream input) throws IOException, Refusal {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    byte[] chunk = new byte[CHUNK_BYTES];
    for (int count = input.read(chunk); count >= 0; count = input.read(chunk)) {
      checkLength(reserved + count);
      reserved += count;
      if (available.addAndGet(-count) < 0) {
        throw Refusal.overloaded();
      }
      body.write(chunk, 0, count);
    }
    return body.toByteArray();
  }

  private static void checkLength(long length) throws Refusal {
    if (length > BYTES_MAX) {
      throw new Refusal(413, "The request body exceeds the limit of " + BYTES_MAX + " bytes.");
    }
  }

  /** The Servlet API cannot time out a blocking read, so the container's timeout applies. */
  private static boolean isTimeout(Throwable error) {
    return error != null
        && (error instanceof SocketTimeoutException
            || error instanceof TimeoutException
            || isTimeout(error.getCause()));
  }

  void release() {
    available.addAndGet(reserved);
  }
}
