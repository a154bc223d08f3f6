package io.github.onceward.servlet;

import java.io.ByteArrayOutputStream;
import java.net.URLDecoder;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The body of a request as a form. Servers read a form from the connection, which the filter has
 * done by then.
 */
final class Form {
  private static final Pattern BOUNDARY =
      Pattern.compile(";\\s*boundary=(?:\"([^\"]*)\"|([^;\\s]*))", Pattern.CASE_INSENSITIVE);
  private static final byte[] DASHES = {'-', '-'};
  private static final String HEAD_END = "\r\n\r\n";

  private final String mediaType;
  private final byte[] boundary;
  private final byte[] body;

  private Form(String mediaType, byte[] boundary, byte[] body) {
    this.mediaType = mediaType;
    this.boundary = boundary;
    this.body = body;
  }

  static Form of(String contentType, byte[] body) {
    String type = contentType == null ? "" : contentType;
    String mediaType = type.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
    Matcher found = BOUNDARY.matcher(type);
    String boundary = !found.find() ? "" : found.group(1) != null ? found.group(1) : found.group(2);
    return new Form(mediaType, ("--" + boundary).getBytes(StandardCharsets.ISO_8859_1), body);
  }

  /** The content type up to its first semicolon, in lower case. */
  String mediaType() {
    return mediaType;
  }

  boolean hasFields() {
    return isMultipart() || mediaType.equals("application/x-www-form-urlencoded");
  }

  boolean isMultipart() {
    return mediaType.startsWith("multipart/");
  }

  /**
   * The body as it would be with an empty boundary: whoever sends a form again makes another one.
   */
  byte[] withoutBoundary() {
    ByteArrayOutputStream without = new ByteArrayOutputStream(body.length);
    int from = 0;
    for (int at = find(boundary, 0); at >= 0; at = find(boundary, from)) {
      without.write(body, from, at - from);
      without.writeBytes(DASHES);
      from = at + boundary.length;
    }
    without.write(body, from, body.length - from);
    return without.toByteArray();
  }

  /** Adds the fields of the form, those of a multipart form that are no files included. */
  void addFields(Map<String, List<String>> fields, Charset charset) {
    if (mediaType.equals("application/x-www-form-urlencoded")) {
      for (String pair : new String(body, StandardCharsets.ISO_8859_1).split("&")) {
        if (!pair.isEmpty()) {
          String[] sides = pair.split("=", 2);
          String value = sides.length == 1 ? "" : URLDecoder.decode(sides[1], charset);
          fields
              .computeIfAbsent(URLDecoder.decode(sides[0], charset), name -> new ArrayList<>())
              .add(value);
        }
      }
    } else if (isMultipart()) {
      for (FormPart part : parts()) {
        if (part.getSubmittedFileName() == null && part.getName() != null) {
          fields.computeIfAbsent(part.getName(), name -> new ArrayList<>()).add(part.text(charset));
        }
      }
    }
  }

  /** The parts of a multipart form, in their order. */
  List<FormPart> parts() {
    List<FormPart> parts = new ArrayList<>();
    byte[] delimiter =
        ("\r\n" + new String(boundary, StandardCharsets.ISO_8859_1))
            .getBytes(StandardCharsets.ISO_8859_1);
    int start = find(boundary, 0);
    while (start >= 0) {
      int head = find("\r\n".getBytes(StandardCharsets.ISO_8859_1), start + boundary.length);
      int end = head < 0 ? -1 : find(delimiter, head);
      if (end < 0) {
        break; // After the last delimiter comes no part.
      }
      parts.add(partOf(head, end));
      start = end + 2;
    }
    return parts;
  }

  private FormPart partOf(int from, int to) {
    String text = new String(body, from, to - from, StandardCharsets.ISO_8859_1);
    int headEnd = text.indexOf(HEAD_END);
    String head = headEnd < 0 ? text : text.substring(0, headEnd);
    Map<String, List<String>> headers = new LinkedHashMap<>();
    for (String line :
        new String(head.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8)
            .split("\r\n")) {
      String[] sides = line.split(":", 2);
      if (sides.length == 2) {
        headers
            .computeIfAbsent(sides[0].strip().toLowerCase(Locale.ROOT), name -> new ArrayList<>())
            .add(sides[1].strip());
      }
    }
    int content = headEnd < 0 ? to : from + headEnd + HEAD_END.length();
    byte[] bytes = new byte[to - content];
    System.arraycopy(body, content, bytes, 0, bytes.length);
    return new FormPart(headers, bytes);
  }

  /** Where these bytes come next in the body; -1 = they do not. */
  private int find(byte[] sought, int from) {
    for (int at = from; at <= body.length - sought.length; at++) {
      int n = 0;
      while (n < sought.length && body[at + n] == sought[n]) {
        n++;
      }
      if (n == sought.length) {
        return at;
      }
    }
    return -1;
  }
}
