package io.github.onceward.test;

import static io.github.onceward.test.Secured.builder;
import static io.github.onceward.test.Secured.file;
import static io.github.onceward.test.Secured.token;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardException;
import io.github.onceward.Outcome;
import io.github.onceward.Verdict;
import io.grpc.Status;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Credentials change while the client runs. */
class RotationTest extends ClientTestBase {
  @TempDir Path folder;

  private static Path replace(Path file, String content) throws Exception {
    Path written = Files.writeString(file.resolveSibling(file.getFileName() + ".new"), content);
    return Files.move(written, file, ATOMIC_MOVE);
  }

  private Path copy(String name, String target) throws Exception {
    return replace(folder.resolve(target), Files.readString(file(name)));
  }

  /** Gives this test's token a role, and waits until the sidecar applies it. Null revokes it. */
  private void grant(String role) throws Exception {
    JsonObject access =
        JsonParser.parseString(Files.readString(file("access.yaml"))).getAsJsonObject();
    var callers = access.getAsJsonArray("callers").asList();
    callers.removeIf(caller -> caller.getAsJsonObject().get("name").getAsString().equals(id));
    if (role != null) {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(token(id).getBytes(UTF_8));
      callers.add(
          JsonParser.parseString(
              "{name: '%s', role: %s, namespaces: '*', token_sha256: '%s'}"
                  .formatted(id, role, HexFormat.of().formatHex(digest))));
    }
    replace(file("access.yaml"), access.toString());
    Status.Code expected =
        role == null
            ? Status.Code.UNAUTHENTICATED
            : role.equals("caller") ? Status.Code.OK : Status.Code.PERMISSION_DENIED;
    try (Onceward probe = builder().token(token(id)).build()) {
      await(() -> statusOf(probe) == expected);
    }
  }

  /** Only reads: a Complete that meets the revocation would be retried for 30 s. */
  private Status.Code statusOf(Onceward client) {
    try {
      client.once(id, "probe", String.class).peek();
      return Status.Code.OK;
    } catch (OncewardException e) {
      return Status.fromThrowable(e).getCode();
    }
  }

  private void pay(Onceward client) {
    String key = UUID.randomUUID().toString();
    assertEquals(key, client.once(id, key, String.class).run(attempt -> key));
  }

  private Onceward clientWithOwnToken() throws Exception {
    grant("caller");
    return builder().tokenFile(replace(folder.resolve("token"), token(id))).build();
  }

  @Test
  void noCallFailsWhileATokenIsRotated() throws Exception {
    try (Onceward client = clientWithOwnToken()) {
      pay(client); // Opens the stream with the old token.
      AtomicBoolean isDone = new AtomicBoolean();
      Runnable load =
          () -> {
            while (!isDone.get()) {
              pay(client);
            }
          };
      List<CompletableFuture<Void>> callers =
          Stream.generate(() -> CompletableFuture.runAsync(load, task -> new Thread(task).start()))
              .limit(8)
              .toList();
      try {
        replace(folder.resolve("token"), token("caller"));
        grant(null);
        pay(client);
      } finally {
        isDone.set(true);
      }
      callers.forEach(CompletableFuture::join);
    }
  }

  @Test
  void completeWaitsForANewTokenAndKeepsTheResult() throws Exception {
    try (Onceward client = clientWithOwnToken()) {
      CompletableFuture<Path> renewed = new CompletableFuture<>();
      client
          .once(id, "order", String.class)
          .run(attempt -> {
            grant(null);
            // The warning about the empty file shows that Complete is being sent.
            replace(folder.resolve("token"), "");
            renewed.completeAsync(this::renewAfterWarning);
            return "paid";
          });
      renewed.join();
      assertEquals("paid", client.once(id, "order", String.class).run(attempt -> "paid twice"));
    }
  }

  private Path renewAfterWarning() {
    try {
      await(() -> warnings.toString().contains("is empty. The last valid token stays in use"));
      Thread.sleep(300); // Lets some retries fail too.
      return replace(folder.resolve("token"), token("caller"));
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void aMessageIsNotAcknowledgedIfItsCompleteIsDenied() throws Exception {
    try (Onceward client = clientWithOwnToken()) {
      Verdict verdict = client.handle(id, "message").run(attempt -> grant("observer"));
      assertEquals(Verdict.Action.LATER, verdict.action());
      expectText("was not stored: access was denied: PERMISSION_DENIED", verdict.error());
    }
  }

  @Test
  void newCertificatesAreUsedAndAHalfWrittenPairIsIgnored() throws Exception {
    Onceward.Builder builder =
        builder()
            .startTimeout(Duration.ZERO)
            .ca(copy("foreign-ca.crt", "ca"))
            .certificate(copy("client-unlisted.crt", "crt"))
            .privateKey(copy("client-unlisted.key", "key"));
    try (Onceward client = builder.build()) {
      copy("ca.crt", "ca");
      await(() -> statusOf(client) == Status.Code.UNAUTHENTICATED);
      copy("client.crt", "crt");
      expectText("access was denied", notRun(Outcome.NO_ANSWER, () -> pay(client)));
      expectText("The last valid certificates stay in use", warnings);
      copy("client.key", "key");
      pay(client);
    }
  }
}
