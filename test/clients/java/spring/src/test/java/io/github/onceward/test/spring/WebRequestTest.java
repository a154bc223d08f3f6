package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which requests count as the same: keys, users and fingerprints. */
class WebRequestTest extends WebCase {
  private String token() throws Exception {
    send("GET", "/token", JSON, "");
    return last.body();
  }

  @Test
  void theDocumentedEndpointPaysOncePerUserAndKey() throws Exception {
    assertEquals(200, pay());
    String receipt = last.body();
    pay();
    assertEquals(receipt, last.body());
    assertEquals(1, rows(ref));
    headers.put("Authorization", basic("u2"));
    pay();
    assertEquals(2, rows(ref));
  }

  @ParameterizedTest
  @ValueSource(strings = {"Idempotency-Key", "Authorization"})
  void theDocumentedEndpointNeedsAKeyAndAUser(String header) throws Exception {
    headers.remove(header);
    assertEquals(400, pay());
    assertEquals(0, rows(ref));
  }

  @Test
  void theRowOfAnotherRequestIsAMismatchThatIsNotStored() throws Exception {
    assertEquals(200, pay());
    String receipt = last.body();
    forgetTheRecord();
    assertEquals(422, send("POST", "/payments", JSON, "{\"ref\":\"" + ref + "\",\"cents\":999}"));
    assertEquals(200, pay());
    assertEquals(receipt, last.body());
    assertEquals(1, rows(ref));
  }

  @Test
  void aFormIsComparedWithoutItsCsrfToken() throws Exception {
    String type = "application/x-www-form-urlencoded";
    assertEquals(200, send("POST", "/form", type, "cents=1&ref=" + ref + "&_csrf=" + token()));
    assertEquals(200, send("POST", "/form", type, "ref=" + ref + "&cents=1&_csrf=" + token()));
    assertEquals("charged 1", last.body());
    assertEquals(422, send("POST", "/form", type, "cents=999&ref=" + ref + "&_csrf=" + token()));
    assertEquals(1, rows(ref));
  }

  private int upload(String path, int cents) throws Exception {
    String part = "--b\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n";
    String csrf = path.startsWith("/form") ? part.formatted("\"_csrf\"", token()) : "";
    return send(
        "POST",
        path,
        "multipart/form-data; boundary=b",
        csrf
            + part.formatted("\"ref\"", ref)
            + part.formatted("\"file\"; filename=\"a.txt\"", cents)
            + "--b--\r\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/form/upload", "/upload"})
  void anUploadIsComparedByItsParts(String path) throws Exception {
    assertEquals(
        List.of(200, 200, 422), List.of(upload(path, 1), upload(path, 1), upload(path, 9)));
    assertEquals(1, rows(ref));
  }

  @Test
  void aShortBodyDoesNotUseTheKey() throws Exception {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      String request =
          "POST /payments HTTP/1.1\r\nHost: a\r\nAuthorization: %s\r\nIdempotency-Key: %s\r\n"
              + "Content-Length: 9\r\n\r\n{";
      socket
          .getOutputStream()
          .write(request.formatted(basic("u1"), ref).getBytes(StandardCharsets.UTF_8));
      socket.shutdownOutput();
      assertEquals(
          "HTTP/1.1 400",
          new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8));
    }
    assertEquals(200, pay());
  }
}
