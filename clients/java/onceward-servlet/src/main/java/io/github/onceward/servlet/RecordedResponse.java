package io.github.onceward.servlet;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Keeps an answer back until it is stored. One that is long, or a stream of events, is sent while
 * it is written, and not kept. Frameworks flush every answer, so that a flush says nothing.
 */
final class RecordedResponse extends HttpServletResponseWrapper {
  /** The longest answer that waits, in bytes. */
  private static final int BYTES_MAX = 1 << 20;

  private final HttpServletResponse caller;
  private ByteArrayOutputStream kept = new ByteArrayOutputStream();
  private PrintWriter writer;
  private volatile ServletOutputStream nonBlocking;
  private boolean isStreamed;
  private int errorStatus;
  private String errorMessage;
  private volatile boolean isWrittenThrough;

  /** What earlier filters have set. They set it again for a replay. */
  private final Map<String, List<String>> outerHeaders;

  /** The headers before the container could add its own, such as Content-Encoding. */
  private Map<String, List<String>> sentHeaders;

  RecordedResponse(HttpServletResponse caller) {
    super(caller);
    this.caller = caller;
    outerHeaders = currentHeaders();
  }

  private Map<String, List<String>> currentHeaders() {
    Map<String, List<String>> headers = new HashMap<>();
    for (String name : getHeaderNames()) {
      headers.put(name.toLowerCase(Locale.ROOT), List.copyOf(getHeaders(name)));
    }
    return headers;
  }

  /** The headers that changed behind the filter, by lower-case name. */
  Map<String, List<String>> changedHeaders() {
    Map<String, List<String>> headers =
        sentHeaders == null ? currentHeaders() : new HashMap<>(sentHeaders);
    outerHeaders.forEach(headers::remove);
    return headers;
  }

  /**
   * From now on passes the response on and keeps a copy: once an asynchronous request completes, it
   * is too late to write.
   */
  void writeThrough() {
    isWrittenThrough = true;
    if (kept.size() > 0) {
      passOn(body(), 0, kept.size());
    }
  }

  /** Whether an asynchronous servlet has produced its own error response. */
  boolean hasErrorResponse() {
    return errorStatus != 0 || sentHeaders != null && getStatus() >= SC_BAD_REQUEST;
  }

  private void passOn(byte[] bytes, int offset, int length) {
    if (sentHeaders == null) {
      sentHeaders = currentHeaders();
    }
    try {
      caller.getOutputStream().write(bytes, offset, length);
    } catch (IOException e) {
      // The client has disconnected, and its retry needs the whole response.
    }
  }

  boolean isStreamed() {
    return isStreamed;
  }

  byte[] body() {
    return kept.toByteArray();
  }

  /** What the server makes a page of; null where the answer is no {@code sendError}. */
  String errorMessage() {
    return errorStatus == 0 ? null : errorMessage == null ? "" : errorMessage;
  }

  /** Sends what the caller has not got. */
  void finish() throws IOException {
    if (isWrittenThrough) {
      return;
    }
    if (errorStatus != 0) {
      caller.sendError(errorStatus, errorMessage);
    } else if (!isStreamed) {
      caller.getOutputStream().write(body());
    }
  }

  @Override
  public ServletOutputStream getOutputStream() {
    return new Output();
  }

  @Override
  public PrintWriter getWriter() throws IOException {
    if (writer == null) {
      writer = new PrintWriter(new Text());
    }
    return writer;
  }

  @Override
  public int getStatus() {
    return errorStatus == 0 ? super.getStatus() : errorStatus;
  }

  @Override
  public void sendError(int status) throws IOException {
    sendError(status, null);
  }

  @Override
  public void sendError(int status, String message) throws IOException {
    if (isCommitted()) {
      throw new IllegalStateException("the response is already committed");
    }
    kept.reset();
    errorStatus = status;
    errorMessage = message;
    if (isWrittenThrough) {
      sentHeaders = currentHeaders();
      caller.sendError(status, message);
    }
  }

  @Override
  public void sendRedirect(String location) {
    sendRedirect(location, SC_FOUND, true);
  }

  /** Overrides what Servlet 6.1 has. */
  public void sendRedirect(String location, int status, boolean clearBuffer) {
    if (clearBuffer) {
      resetBuffer();
    }
    setStatus(status);
    setHeader("Location", location);
  }

  @Override
  public void flushBuffer() throws IOException {
    if (isStreamed) {
      super.flushBuffer();
    }
  }

  @Override
  public boolean isCommitted() {
    return isStreamed || errorStatus != 0 || super.isCommitted();
  }

  @Override
  public void reset() {
    super.reset();
    sentHeaders = null;
    kept.reset();
  }

  @Override
  public void resetBuffer() {
    super.resetBuffer();
    sentHeaders = null;
    kept.reset();
  }

  private void write(byte[] bytes, int offset, int length) throws IOException {
    if (errorStatus != 0) {
      return; // As a server does after sendError.
    }
    if (!isStreamed && (kept.size() + length > BYTES_MAX || isOfEvents())) {
      isStreamed = true;
      if (!isWrittenThrough) {
        caller.getOutputStream().write(body());
      }
      kept = new ByteArrayOutputStream(0);
    }
    if (isStreamed) {
      caller.getOutputStream().write(bytes, offset, length);
    } else {
      kept.write(bytes, offset, length);
      if (isWrittenThrough) {
        passOn(bytes, offset, length);
      }
    }
  }

  private boolean isOfEvents() {
    String type = getContentType();
    return type != null && type.startsWith("text/event-stream");
  }

  /** Buffers nothing, because nobody flushes the writer of an asynchronous servlet. */
  private final class Text extends Writer {
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final Writer encoder;

    Text() throws IOException {
      encoder = new OutputStreamWriter(bytes, getCharacterEncoding());
    }

    @Override
    public void write(char[] characters, int offset, int length) throws IOException {
      bytes.reset();
      encoder.write(characters, offset, length);
      encoder.flush();
      bytes.writeTo(getOutputStream());
    }

    @Override
    public void flush() throws IOException {
      flushBuffer();
    }

    @Override
    public void close() {}
  }

  private final class Output extends ServletOutputStream {
    @Override
    public void write(int value) throws IOException {
      RecordedResponse.this.write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      RecordedResponse.this.write(bytes, offset, length);
    }

    @Override
    public void flush() throws IOException {
      flushBuffer();
    }

    @Override
    public boolean isReady() {
      return nonBlocking == null || nonBlocking.isReady();
    }

    @Override
    public void setWriteListener(WriteListener listener) {
      try {
        nonBlocking = caller.getOutputStream();
        nonBlocking.setWriteListener(listener);
      } catch (IOException e) {
        listener.onError(e);
      }
    }
  }
}
