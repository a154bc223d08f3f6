package io.github.onceward.test.kafka;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.stream.JsonReader;
import com.sun.net.httpserver.HttpServer;
import io.github.onceward.kafka.Delivery;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Which errors of a deserializer are retried, and which make a record a dead letter. */
public class DecodingErrorsTest {
  /** Has the shape of the exceptions of registry clients. */
  public static final class RegistryException extends Exception {
    private static final long serialVersionUID = 1;
    private final int status;

    RegistryException(int status) {
      this.status = status;
    }

    public int getStatus() {
      return status;
    }
  }

  private static boolean isRetried(Exception cause) {
    var record = new ConsumerRecord<byte[], byte[]>("orders", 0, 0, null, null);
    var delivery =
        new Delivery("orders/0/0", () -> record, (copy, reason) -> {}, Delivery.GAP_TIMEOUT);
    return !delivery.afterBadRecord(new SerializationException("cannot decode", cause)).isZero();
  }

  private static boolean isRetried(Executable call) {
    return isRetried(assertThrows(IOException.class, call));
  }

  @Test
  void failuresOfTheTransportOrTheServerAreRetried() throws Exception {
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          String status = exchange.getRequestURI().getQuery();
          if (status != null) {
            exchange.sendResponseHeaders(Integer.parseInt(status), -1);
          }
          exchange.close();
        });
    server.start();
    String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/";
    HttpRequest request = HttpRequest.newBuilder(URI.create(url)).build();
    Executable send =
        () -> HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.discarding());
    try {
      assertTrue(isRetried(send));
      assertTrue(isRetried(() -> URI.create(url).toURL().openStream()));
      assertTrue(isRetried(() -> URI.create(url + "?503").toURL().openStream()));
      assertFalse(isRetried(() -> URI.create(url + "?404").toURL().openStream()));
      assertFalse(isRetried(() -> URI.create(url + "?422").toURL().openStream()));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void theStatusOfAnyExceptionDecides() {
    assertTrue(isRetried(new RegistryException(503)));
    assertTrue(isRetried(new RegistryException(401)));
    assertFalse(isRetried(new RegistryException(404)));
  }

  @Test
  void theIoExceptionOfAParserIsNotRetried() {
    assertFalse(isRetried(() -> new JsonReader(new StringReader("{]")).skipValue()));
    assertFalse(isRetried(() -> new DataInputStream(InputStream.nullInputStream()).readInt()));
  }
}
