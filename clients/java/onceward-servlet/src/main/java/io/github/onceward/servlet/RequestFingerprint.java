package io.github.onceward.servlet;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.Part;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * A digest of everything that a request asks for.
 *
 * @param digest what is stored with a new record
 * @param previous what earlier releases stored for the same request
 * @param coversBody false if an earlier filter has consumed a body that is not a form
 */
record RequestFingerprint(byte[] digest, byte[] previous, boolean coversBody) {
  /** Spring Security's token, which differs each time that a form is rendered. */
  private static final String CSRF = "_csrf";

  /** The body is null if an earlier filter has consumed it. */
  static RequestFingerprint of(HttpServletRequest request, byte[] body) throws IOException {
    byte[] bytes = body == null ? new byte[0] : body;
    Form form = Form.of(request.getContentType(), bytes);
    String type =
        form.isMultipart() ? form.mediaType() : Objects.toString(request.getContentType(), "");
    // This format is the same in every language.
    byte[] raw =
        head(request, targetOf(request), type)
            .digest(form.isMultipart() ? form.withoutBoundary() : bytes);
    byte[] parsed = body == null && form.hasFields() ? ofParsed(request, form) : null;
    return new RequestFingerprint(
        parsed == null ? raw : parsed, raw, body != null || parsed != null);
  }

  /** Path and query. */
  static String targetOf(HttpServletRequest request) {
    String query = request.getQueryString();
    return request.getRequestURI() + (query == null ? "" : "?" + query);
  }

  private static MessageDigest head(HttpServletRequest request, String target, String type) {
    MessageDigest digest = RequestKey.sha256();
    digest.update(
        (request.getMethod() + " " + target + "\n" + type + "\n")
            .getBytes(StandardCharsets.ISO_8859_1));
    return digest;
  }

  /** Null if the form was consumed without being parsed. */
  private static byte[] ofParsed(HttpServletRequest request, Form form) throws IOException {
    List<Part> parts;
    try {
      parts = new ArrayList<>(form.isMultipart() ? request.getParts() : List.of());
    } catch (ServletException | IOException | IllegalStateException e) {
      return null;
    }
    Map<String, String[]> parameters = new TreeMap<>(request.getParameterMap());
    long inQuery =
        Arrays.stream(Objects.toString(request.getQueryString(), "").split("&"))
            .filter(pair -> !pair.isEmpty())
            .count();
    if (parts.isEmpty()
        && parameters.values().stream().mapToInt(values -> values.length).sum() <= inQuery) {
      return null;
    }
    parameters.remove(CSRF);
    parts.removeIf(part -> CSRF.equals(part.getName()));
    parts.sort(Comparator.comparing(part -> String.valueOf(part.getName())));

    MessageDigest digest = head(request, request.getRequestURI(), form.mediaType());
    parameters.forEach((name, values) ->
        Arrays.stream(values).forEach(value -> add(digest, "parameter", name, value)));
    for (Part part : parts) {
      add(
          digest,
          "part",
          part.getName(),
          part.getSubmittedFileName(),
          part.getContentType(),
          String.valueOf(part.getSize()));
      try (InputStream content = part.getInputStream()) {
        content.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
      }
    }
    return digest.digest();
  }

  private static void add(MessageDigest digest, String... texts) {
    for (String text : texts) {
      digest.update(
          (text == null ? "-" : text.length() + ":" + text).getBytes(StandardCharsets.UTF_8));
    }
  }
}
