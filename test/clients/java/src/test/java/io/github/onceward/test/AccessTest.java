package io.github.onceward.test;

import static io.github.onceward.test.Secured.builder;
import static io.github.onceward.test.Secured.file;
import static io.github.onceward.test.Secured.token;
import static io.github.onceward.test.Secured.withCertificate;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.fail;

import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.Outcome;
import io.github.onceward.Verdict;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tokens and certificates against sidecars with access control. */
class AccessTest extends ClientTestBase {
  private static final String WITHOUT_TLS = System.getenv("TEST_TOKEN_ADDRESS");

  /** gRPC sets SO_KEEPALIVE on Unix sockets too, and Netty logs a warning for it. */
  private static final Logger NETTY = Logger.getLogger("io.grpc.netty.shaded.io.netty.bootstrap");

  static {
    NETTY.setLevel(Level.SEVERE);
  }

  @TempDir Path folder;

  private void expectPaid(Onceward.Builder builder) {
    try (Onceward client = builder.build()) {
      assertEquals("paid", client.once(id, "order", String.class).run(attempt -> "paid"));
    }
  }

  private void expectDenied(String cause, Onceward.Builder builder) {
    try (Onceward client = builder.build()) {
      String message =
          notRun(
              Outcome.NO_ANSWER,
              () -> client.once(id, "order", String.class).run(attempt -> fail("ran")));
      expectText("the effect was not run: access was denied", message);
      expectText(cause, message);
      Verdict verdict = client.handle(id, "message").run(attempt -> fail("ran"));
      assertEquals(Verdict.Action.LATER, verdict.action());
    }
  }

  private static void expectInvalid(String cause, Onceward.Builder builder) {
    OncewardException thrown = assertThrows(OncewardException.class, builder::build);
    expectText(cause, thrown.getMessage());
    StringWriter trace = new StringWriter();
    thrown.printStackTrace(new PrintWriter(trace));
    assertFalse(trace.toString().matches("(?s).*(ow_caller|-----BEGIN).*"), trace.toString());
  }

  @Test
  void aTokenFileMayHaveAByteOrderMarkAndAnyLineEnding() throws Exception {
    String token = token("caller");
    for (byte[] content :
        List.of((token + "\n").getBytes(UTF_8), ("\uFEFF" + token + "\r\n").getBytes(UTF_8))) {
      expectPaid(builder().tokenFile(Files.write(folder.resolve("token"), content)));
    }
  }

  @Test
  void aTokenReachesEveryService() {
    try (Onceward client = builder().token(token("caller")).build()) {
      client.lease(id).acquire().close();
      client.sequences().get(id);
      String sampled = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"; // Unary calls.
      client.once(id, "order", String.class).traceparent(() -> sampled).run(attempt -> "paid");
      expectText("topic", notRun(Outcome.REFUSED, () -> client.enqueue("unknown", id, "")));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"client", "pkcs1", "pkcs8", "sec1"})
  void aClientCertificateAuthenticates(String name) {
    expectPaid(withCertificate(name));
  }

  @Test
  void onePemFileWithABomAndCrlfMayHoldKeyAndCertificate() throws Exception {
    String both = Files.readString(file("pkcs1.key")) + Files.readString(file("pkcs1.crt"));
    Path pem = Files.writeString(folder.resolve("pem"), "\uFEFF" + both.replace("\n", "\r\n"));
    Path ca = Files.writeString(folder.resolve("ca"), "\uFEFF" + Files.readString(file("ca.crt")));
    expectPaid(builder().ca(ca).certificate(pem).privateKey(pem));
  }

  @Test
  void theEnvironmentConfiguresTheClient() throws Exception {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String path = System.getProperty("java.class.path");
    ProcessBuilder program =
        new ProcessBuilder(
            java, "-XX:TieredStopAtLevel=1", "-cp", path, Secured.class.getName(), id);
    program
        .environment()
        .putAll(
            Map.of(
                "ONCEWARD_ADDRESS", Secured.ADDRESS + "/",
                "ONCEWARD_TOKEN", "",
                "ONCEWARD_TOKEN_FILE", file("token").toString(),
                "ONCEWARD_CALLER_CA", file("ca.crt").toString(),
                "ONCEWARD_CALLER_CERTIFICATE", file("client-unlisted.crt").toString(),
                "ONCEWARD_CALLER_PRIVATE_KEY", file("client-unlisted.key").toString()));
    Process process = program.redirectErrorStream(true).start();
    String printed = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), printed);
  }

  @Test
  void aRejectionNamesItsCauseAndRunsNothing() {
    expectDenied("token", builder().token(token("unknown")));
    expectDenied("observer", builder().token(token("observer")));
    expectDenied("billing", builder().token(token("caller")).namespace("billing"));
    expectDenied("no token and no client certificate", builder());
    expectDenied("expired", withCertificate("client-expired"));
    expectDenied("not signed by", withCertificate("client-foreign"));
    expectDenied("only TLS", Onceward.builder().address(Secured.ADDRESS.replace("https://", "")));
  }

  @Test
  void theFilterRespondsWith503AndLogsTheCause() throws Exception {
    AtomicInteger runs = new AtomicInteger();
    try (Onceward client = builder().token(token("caller")).namespace(id).build();
        ServletServer server =
            new ServletServer(
                ServletTest.counting(runs, (request, response) -> {}),
                IdempotencyKeyFilter.builder(client, request -> "user").build())) {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(server.address()))
              .header("Idempotency-Key", id)
              .POST(HttpRequest.BodyPublishers.noBody())
              .build();
      HttpResponse<?> response =
          HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.discarding());
      assertEquals(List.of(503, 0), List.of(response.statusCode(), runs.get()));
      expectText("PERMISSION_DENIED", warnings);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "TEST_TLS_ADDRESS, foreign-ca.crt, unable to find valid certification path",
    "TEST_EXPIRED_ADDRESS, expired-ca.crt, its certificate has expired",
    "TEST_WRONG_NAME_ADDRESS, wrong-name-ca.crt, No subject alternative names matching"
  })
  void aRejectedServerCertificateNamesItsCause(String variable, String ca, String cause) {
    expectInvalid(cause, builder().address(System.getenv(variable)).ca(file(ca)));
  }

  @Test
  void tlsMustMatchTheAddress() {
    expectInvalid("ONCEWARD_CALLER_CA", builder().ca(null));
    expectInvalid("it does not use TLS", builder().address("https://" + WITHOUT_TLS));
    expectInvalid("change it to https://" + WITHOUT_TLS, builder().address(WITHOUT_TLS));
    expectInvalid("must be host:port", builder().address(Secured.ADDRESS + "/path"));
  }

  @Test
  void invalidCredentialsFailTheBuildWithoutRevealingThem() throws Exception {
    Path token = folder.resolve("token");
    expectInvalid("cannot read the token file", builder().tokenFile(token));
    expectInvalid("is empty", builder().tokenFile(Files.writeString(token, "\n")));
    expectInvalid(
        "one line", builder().tokenFile(Files.writeString(token, token("caller") + "\nx")));
    byte[] utf16 = ("\uFEFF" + token("caller")).getBytes(UTF_16LE);
    expectInvalid("save it as UTF-8", builder().tokenFile(Files.write(token, utf16)));
    expectInvalid("as a path", builder().tokenFile(Path.of(token("caller"))));
    expectInvalid("not both", builder().token(token("caller")).tokenFile(file("token")));
    expectInvalid("BEGIN CERTIFICATE", builder().ca(file("client.key")));
    expectInvalid("set both", builder().certificate(file("client.crt")));
    expectInvalid("RSA or ECDSA", withCertificate("ed25519"));
    expectInvalid("encrypted", withCertificate("pkcs1").privateKey(file("encrypted.key")));
    expectInvalid("BEGIN PRIVATE KEY", withCertificate("client").privateKey(file("client.crt")));
    for (String other : List.of("client-foreign.key", "pkcs1.key", "sec1.key")) {
      expectInvalid("does not match", withCertificate("client").privateKey(file(other)));
    }
    Path content = Path.of(Files.readString(file("client.key")));
    expectInvalid("as a path", withCertificate("client").privateKey(content));
  }

  @Test
  void aTokenIsSentInPlaintextOnlyToLoopbackAndUnixSockets() {
    Onceward.Builder builder = Onceward.builder().token(token("caller"));
    expectPaid(builder.address(WITHOUT_TLS));
    expectPaid(builder.address(System.getenv("TEST_SOCKET_ADDRESS")));
    builder.startTimeout(Duration.ZERO); // Nothing below connects.
    for (String address : List.of("localhost:1", "[::1]:1", "dns:///127.1.2.3:1")) {
      builder.address(address).build().close();
    }
    for (String address :
        List.of("sidecar.invalid:1", "127.0.0.1.invalid:1", "localhost.invalid")) {
      expectInvalid("ONCEWARD_CALLER_PLAINTEXT", builder.address(address).plaintext(false));
      builder.plaintext(true).build().close();
    }
  }

  @Test
  void theSameRuleAppliesToTheApplicationsChannel() {
    ManagedChannel channel =
        Grpc.newChannelBuilder(WITHOUT_TLS, InsecureChannelCredentials.create())
            .overrideAuthority("sidecar.invalid")
            .build();
    Onceward.Builder builder = Onceward.builder().channel(channel).token(token("caller"));
    expectDenied("in plaintext", builder);
    expectPaid(builder.plaintext(true));
    channel.shutdownNow();
  }
}
