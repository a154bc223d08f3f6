package io.github.onceward.servlet;

import io.github.onceward.Result;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** An answer as it is stored, which clients of all languages write and read alike. */
final class StoredAnswer {
  private static final String STATUS = "status";
  private static final String STREAMED = "streamed";
  private static final String HEADER = "header:";
  private static final String HEADER_BASE64 = "header-base64:";

  /** The text of a {@code sendError}: the server makes its page anew. */
  private static final String ERROR = "send-error";

  /** Headers that belong to one answer or one caller. */
  private static final Set<String> NOT_STORED =
      Set.of(
          "authorization",
          "connection",
          "content-length",
          "date",
          "keep-alive",
          "proxy-authenticate",
          "set-cookie",
          "trailer",
          "transfer-encoding",
          "upgrade",
          "www-authenticate");

  /**
   * How many bytes of names and values a record keeps. Of more it would keep none, not even the
   * status.
   */
  private static final int METADATA_MAX = 8 << 10;

  private StoredAnswer() {}

  static Result ofStatus(int status) {
    return new Result(null, null, Map.of(STATUS, String.valueOf(status)));
  }

  static Result ofError(int status) {
    return new Result(null, null, Map.of(STATUS, String.valueOf(status), ERROR, ""));
  }

  /** Records that the request ran, and makes every replay fail. */
  static Result withoutReplay(Result result) {
    return new Result(
        null,
        null,
        Map.of(STATUS, result.metadata().get(STATUS), STREAMED, "true", "replay-differs", "$"));
  }

  /** The Location of a 307 or 308; null for any other response. */
  static String redirectOf(Result stored) {
    boolean isRedirect = stored.metadata().getOrDefault(STATUS, "").matches("30[78]");
    return isRedirect ? stored.metadata().get(HEADER + "location") : null;
  }

  static Result of(RecordedResponse response) {
    Map<String, String> metadata = new HashMap<>();
    metadata.put(STATUS, String.valueOf(response.getStatus()));
    if (response.isStreamed()) {
      metadata.put(STREAMED, "true");
    }
    if (response.errorMessage() != null) {
      metadata.put(ERROR, response.errorMessage());
    }
    response.changedHeaders().forEach((name, values) -> putHeader(metadata, name, values));
    String type = response.getContentType();
    if (type != null) {
      putHeader(
          metadata, "content-type", List.of(type)); // Not every server counts it among the headers.
    }
    leaveOutLongest(metadata);
    return new Result(response.isStreamed() ? null : response.body(), type, metadata);
  }

  /** Removes the longest headers until the others fit into a record. */
  private static void leaveOutLongest(Map<String, String> metadata) {
    List<String> headers =
        metadata.keySet().stream()
            .filter(name -> name.startsWith("header"))
            .sorted(Comparator.comparingInt(name -> -sizeOf(name, metadata.get(name))))
            .toList();
    int size = 0;
    for (Map.Entry<String, String> one : metadata.entrySet()) {
      size += sizeOf(one.getKey(), one.getValue());
    }
    for (String longest : headers) {
      if (size > METADATA_MAX) {
        size -= sizeOf(longest, metadata.remove(longest));
      }
    }
  }

  private static int sizeOf(String name, String text) {
    return (name + text).getBytes(StandardCharsets.UTF_8).length;
  }

  private static void putHeader(Map<String, String> metadata, String name, List<String> values) {
    if (NOT_STORED.contains(name)) {
      return;
    }
    byte[] joined = String.join("\n", values).getBytes(StandardCharsets.ISO_8859_1);
    try {
      metadata.put(
          HEADER + name,
          StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(joined)).toString());
    } catch (CharacterCodingException e) {
      metadata.put(HEADER_BASE64 + name, Base64.getEncoder().encodeToString(joined));
    }
  }

  /** Sends a stored answer again. */
  static void send(Result stored, HttpServletResponse response) throws IOException, Refusal {
    Map<String, String> metadata = stored.metadata();
    // An operator's result may have only a body.
    String code = metadata.getOrDefault(STATUS, stored.body().length > 0 ? "200" : "");
    if (!code.matches("\\d{3}") || metadata.containsKey(STREAMED)) {
      throw Refusal.gone();
    }
    if (!metadata.containsKey(HEADER + "content-type") && stored.contentType().matches("[ -~]+")) {
      response.setContentType(stored.contentType());
    }
    metadata.forEach((name, text) -> {
      if (name.startsWith(HEADER)) {
        setHeader(response, name.substring(HEADER.length()), text.getBytes(StandardCharsets.UTF_8));
      } else if (name.startsWith(HEADER_BASE64)) {
        setHeader(
            response, name.substring(HEADER_BASE64.length()), Base64.getDecoder().decode(text));
      }
    });
    response.setHeader("Idempotent-Replayed", "true");
    int status = Integer.parseInt(code);
    if (metadata.containsKey(ERROR)) {
      response.sendError(status, metadata.get(ERROR).isEmpty() ? null : metadata.get(ERROR));
      return;
    }
    response.setStatus(status);
    response.getOutputStream().write(stored.body());
  }

  private static void setHeader(HttpServletResponse response, String name, byte[] joined) {
    String[] values = new String(joined, StandardCharsets.ISO_8859_1).split("\n", -1);
    if (name.equals("content-type")) {
      response.setContentType(values[values.length - 1]);
      return;
    }
    response.setHeader(name, values[0]);
    Arrays.stream(values).skip(1).forEach(value -> response.addHeader(name, value));
  }
}
