package io.github.onceward.test.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.gson.Gson;
import com.google.gson.stream.JsonReader;
import com.google.protobuf.StringValue;
import com.sun.net.httpserver.HttpServer;
import io.github.onceward.FatalException;
import io.github.onceward.RetryableException;
import io.github.onceward.kafka.Delivery;
import java.io.DataInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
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

  private static final long UNLIMITED = -1;

  /** For how many seconds a record that always fails like this is retried. */
  private static long retrySeconds(Exception cause) {
    var record = new ConsumerRecord<byte[], byte[]>("orders", 0, 0, null, null);
    var delivery =
        new Delivery("orders/0/0", () -> record, (copy, reason) -> {}, Delivery.GAP_TIMEOUT);
    long seconds = 0;
    while (seconds < 3600) {
      Duration pause = delivery.afterBadRecord(new SerializationException("cannot decode", cause));
      if (pause.isZero()) {
        return seconds;
      }
      seconds += pause.toSeconds();
    }
    return UNLIMITED;
  }

  private static long retrySeconds(Executable call) {
    return retrySeconds(assertThrows(Exception.class, call));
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
      assertEquals(UNLIMITED, retrySeconds(send));
      assertEquals(UNLIMITED, retrySeconds(() -> URI.create(url).toURL().openStream()));
      assertEquals(UNLIMITED, retrySeconds(() -> URI.create(url + "?503").toURL().openStream()));
      assertEquals(0, retrySeconds(() -> URI.create(url + "?404").toURL().openStream()));
      assertEquals(0, retrySeconds(() -> URI.create(url + "?422").toURL().openStream()));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void theStatusOfAnyExceptionDecides() {
    assertEquals(UNLIMITED, retrySeconds(new RegistryException(503)));
    assertEquals(UNLIMITED, retrySeconds(new RegistryException(401)));
    assertEquals(0, retrySeconds(new RegistryException(404)));
  }

  @Test
  void theIoExceptionOfAParserIsNotRetried() {
    assertEquals(0, retrySeconds(() -> new JsonReader(new StringReader("{]")).skipValue()));
    assertEquals(
        0, retrySeconds(() -> new DataInputStream(InputStream.nullInputStream()).readInt()));
  }

  @Test
  void anErrorThatBlamesTheDataIsNotRetried() {
    assertEquals(0, retrySeconds(() -> new Gson().fromJson("[]", Order.class)));
    assertEquals(0, retrySeconds(() -> StringValue.parseFrom(new byte[] {-1})));
    assertEquals(0, retrySeconds(() -> Long.parseLong("x")));
    assertEquals(0, retrySeconds(new SerializationException("Unknown magic byte!")));
    assertEquals(0, retrySeconds(new FatalException("no such type")));
  }

  @Test
  void anyOtherErrorIsRetriedForAMinute() {
    assertEquals(63, retrySeconds(new IOException("the peer closed the connection")));
    assertEquals(63, retrySeconds(new FileNotFoundException("truststore.jks")));
    assertEquals(
        63,
        retrySeconds(
            new IllegalArgumentException(new IllegalStateException("the pool is closed"))));
    assertEquals(UNLIMITED, retrySeconds(new RetryableException("the registry is loading")));
  }
}
