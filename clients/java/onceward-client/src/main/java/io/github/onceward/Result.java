package io.github.onceward;

import java.util.Map;

/**
 * A result in its stored form. Return one to control what is stored; any other type is stored as
 * JSON. A null component is treated as empty.
 *
 * @param body the content
 * @param contentType the media type of the body
 * @param metadata short values that belong to the result, such as a status code
 */
public record Result(byte[] body, String contentType, Map<String, String> metadata) {
  public Result {
    body = body == null ? new byte[0] : body;
    contentType = contentType == null ? "" : contentType;
    metadata = metadata == null ? Map.of() : metadata;
  }
}
