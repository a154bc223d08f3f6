package io.github.onceward.test;

import static io.github.onceward.test.GrpcCall.CHARGE;
import static io.github.onceward.test.TransactionsTest.insertMail;
import static io.github.onceward.test.TransactionsTest.mails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.StringValue;
import io.github.onceward.Attempt;
import io.github.onceward.Effect;
import io.github.onceward.EffectException;
import io.github.onceward.Once;
import io.github.onceward.OncewardException;
import io.github.onceward.Result;
import io.github.onceward.RetryableException;
import io.github.onceward.TxEffect;
import io.github.onceward.grpc.GuardedMethod;
import io.github.onceward.grpc.GuardedMethod.Ambiguous;
import io.github.onceward.grpc.OnceInterceptor;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.jdbi.v3.core.Jdbi;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** With plain JDBC, success is stored only for work that was committed. */
class CommitTest extends ClientTestBase {
  private static final List<DataSource> DATABASES = Servers.databases();
  private static final DataSource POSTGRES = DATABASES.get(0);
  private static final String CONFLICT = "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$";
  private static final String FAILS_AT_COMMIT =
      "CREATE TEMP TABLE t (n INT UNIQUE INITIALLY DEFERRED); INSERT INTO t VALUES (1), (1)";
  private static final String TRY_AGAIN = "FAILED_PRECONDITION: try again";

  static List<DataSource> databases() {
    return DATABASES;
  }

  private String send(Connection tx) throws SQLException {
    insertMail(tx, id);
    return "sent";
  }

  private String inTx(DataSource database, TxEffect<String, ?> work) {
    return once().repeatable().run(attempt -> attempt.inTx(database, String.class, work));
  }

  @Test
  void aFailedTransactionIsNotRetriedWithoutRepeatable() {
    assertThrows(
        EffectException.class,
        () ->
            once().run(attempt -> attempt.inTx(POSTGRES, String.class, tx -> send(tx) + send(tx))));
    expectNoRetry();
  }

  @Test
  void aLibraryThatTheClientDoesNotKnowStoresOnlyWhatItCommits() throws Exception {
    Jdbi jdbi = Jdbi.create(POSTGRES);
    Effect<String, SQLException> inside =
        attempt ->
            jdbi.inTransaction(tx -> attempt.onceIn(tx.getConnection(), String.class, this::send));
    jdbi.useTransaction(tx -> {
      once()
          .repeatable()
          .run(attempt -> attempt.onceIn(tx.getConnection(), String.class, this::send));
      tx.rollback();
    });
    assertEquals(Optional.empty(), once().peek());
    assertEquals("sent", once().repeatable().run(inside));
    assertEquals(1, mails(POSTGRES, id));
  }

  /** Behaves like a pool that caches the read-only flag and hides the driver's connection. */
  private static Connection caching(Connection real) {
    InvocationHandler handler =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "setReadOnly" -> null;
              case "unwrap" -> proxy;
              default -> method.invoke(real, arguments);
            };
    return (Connection)
        Proxy.newProxyInstance(
            CommitTest.class.getClassLoader(), new Class<?>[] {Connection.class}, handler);
  }

  @ParameterizedTest
  @CsvSource({
    "false, SELECT 1",
    "true, SELECT 1",
    "false, CREATE TEMP TABLE later (n INT)",
    "true, CREATE TEMP TABLE later (n INT)",
    "false, SET LOCAL search_path = pg_catalog"
  })
  void aLaterTransactionIsNeitherTakenForTheRowsNorEnded(boolean caches, String sql)
      throws Exception {
    try (Connection real = POSTGRES.getConnection();
        Statement statement = real.createStatement()) {
      Connection tx = caches ? caching(real) : real;
      tx.setAutoCommit(false);
      once()
          .inOrder(id, 1)
          .run(attempt -> {
            attempt.onceIn(tx, String.class, this::send);
            tx.commit();
            statement.execute("SET LOCAL application_name = 'later'; " + sql);
            return "sent";
          });
      var setting = statement.executeQuery("SHOW application_name");
      setting.next();
      assertEquals("later", setting.getString(1));
    }
    assertEquals("sent", once().inOrder(id, 1).run(attempt -> "again"));
    assertEquals(1, mails(POSTGRES, id));
  }

  @ParameterizedTest
  @ValueSource(strings = {"ROLLBACK", "ROLLBACK TO early; COMMIT"})
  void aRollbackIsNoticedInALaterTransaction(String end) throws Exception {
    try (Connection tx = POSTGRES.getConnection();
        Statement statement = tx.createStatement()) {
      tx.setAutoCommit(false);
      Effect<String, SQLException> effect =
          attempt -> {
            statement.execute("SAVEPOINT early");
            attempt.onceIn(tx, String.class, this::send);
            statement.execute(end);
            statement.execute("SELECT 1");
            return "sent";
          };
      expectText("rolled back", assertThrows(OncewardException.class, () -> once().run(effect)));
    }
    expectNoRetry();
  }

  @Test
  void aFailedRollbackKeepsTheMark() throws Exception {
    DataSource broken = failingAfter("rollback");
    TxEffect<String, RuntimeException> busy =
        tx -> {
          throw new RetryableException("busy");
        };
    assertThrows(
        RetryableException.class,
        () -> once().run(attempt -> attempt.inTx(broken, String.class, busy)));
  }

  @Test
  void anOpenTransactionIsSeenThroughAPoolThatCachesTheReadOnlyFlag() throws Exception {
    try (Connection real = POSTGRES.getConnection()) {
      Connection tx = caching(real);
      tx.setAutoCommit(false);
      once().repeatable().run(attempt -> attempt.onceIn(tx, String.class, this::send));
      assertEquals(Optional.empty(), once().peek());
      tx.commit();
    }
    assertEquals(1, mails(POSTGRES, id));
  }

  @Test
  void theLeaseIsKeptAfterAmbiguousFromHere() {
    assertThrows(
        EffectException.class,
        () ->
            inTx(
                POSTGRES,
                tx -> {
                  Attempt.current().ambiguousFromHere();
                  throw new IOException("timeout");
                }));
    expectNoRetry();
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aSecondTransactionNeedsAName(DataSource database) {
    expectText(
        "name its parts",
        assertThrows(
            EffectException.class,
            () ->
                once()
                    .run(attempt ->
                        attempt.inTx(database, String.class, this::send)
                            + attempt.inTx(database, String.class, tx -> "credited"))));
  }

  @Test
  void aNestedTransactionIsRejectedInsteadOfDeadlocking() {
    expectText(
        "name its parts",
        assertThrows(
            RetryableException.class,
            () ->
                inTx(POSTGRES, tx -> Attempt.current().inTx(POSTGRES, String.class, this::send))));
  }

  @Test
  void twoDatabasesNeedNoNamesEvenAfterACrash() throws Exception {
    Effect<String, IOException> effect =
        attempt -> {
          attempt.inTx(POSTGRES, this::send);
          attempt.inTx(DATABASES.get(1), this::send);
          if (attempt.number() == 1) {
            throw new IOException("crash");
          }
          return "sent";
        };
    assertThrows(IOException.class, () -> once().repeatable().run(effect));
    assertEquals("sent", once().repeatable().run(effect));
    assertEquals(List.of(1, 1), List.of(mails(POSTGRES, id), mails(DATABASES.get(1), id)));
  }

  @ParameterizedTest
  @MethodSource("databases")
  void aRollbackInsideInTxFailsTheTransaction(DataSource database) throws Exception {
    expectText(
        "do not roll back",
        assertThrows(
            RetryableException.class,
            () ->
                inTx(
                    database,
                    tx -> {
                      tx.rollback();
                      return send(tx);
                    })));
    assertEquals(0, mails(database, id));
  }

  @ParameterizedTest
  @MethodSource("databases")
  void anErrorAfterACommitInsideInTxIsUnknown(DataSource database) {
    expectText(
        "do not commit",
        assertThrows(
            IllegalStateException.class,
            () ->
                inTx(
                    database,
                    tx -> {
                      send(tx);
                      tx.commit();
                      return send(tx);
                    })));
    expectNoRetry();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void successIsNotStoredWhileTheTransactionIsOpen(boolean commits) throws Exception {
    try (Connection tx = POSTGRES.getConnection()) {
      tx.setAutoCommit(false);
      assertEquals(
          "sent", once().repeatable().run(attempt -> attempt.onceIn(tx, String.class, this::send)));
      if (commits) {
        tx.commit();
      }
    }
    expectText("still open", warnings);
    assertEquals("sent", inTx(POSTGRES, this::send));
    assertEquals(1, mails(POSTGRES, id));
  }

  @ParameterizedTest
  @ValueSource(strings = {"open", "commit", "autocommit"})
  void anOuterSuccessWaitsForTheCommitInMariaDb(String end) throws Exception {
    DataSource mariadb = DATABASES.get(1);
    try (Connection tx = mariadb.getConnection()) {
      tx.setAutoCommit(false);
      once()
          .run(attempt -> {
            CLIENT
                .once(id + " inner", attempt.downstreamKey("mail"), String.class)
                .run(inner -> inner.onceIn(tx, String.class, this::send));
            if (end.equals("commit")) {
              tx.commit();
              tx.createStatement().execute("SELECT 1 FROM onceward_effects"); // Begins another.
            }
            tx.setAutoCommit(end.equals("autocommit"));
            return "sent";
          });
    }
    boolean isCommitted = !end.equals("open");
    assertEquals(isCommitted ? 1 : 0, mails(mariadb, id));
    assertEquals(isCommitted, once().peek().isPresent());
  }

  @Test
  void aCommitThatRollsBackIsNoticed() throws Exception {
    try (Connection tx = POSTGRES.getConnection()) {
      tx.setAutoCommit(false);
      Effect<String, SQLException> effect =
          attempt -> {
            assertTrue(attempt.firstTime(tx));
            send(tx);
            if (attempt.number() == 1) {
              assertThrows(SQLException.class, () -> send(tx));
            }
            tx.commit();
            return "sent";
          };
      expectText(
          "rolled back",
          assertThrows(OncewardException.class, () -> once().repeatable().run(effect)));
      once().repeatable().run(effect);
      tx.setReadOnly(true); // Fails if the client has left a transaction open.
    }
    assertEquals(Optional.of("sent"), once().peek());
    assertEquals(1, mails(POSTGRES, id));
  }

  /** A database whose connections throw after the named method has succeeded. */
  private static DataSource failingAfter(String name) throws SQLException {
    Connection real = POSTGRES.getConnection();
    ClassLoader loader = CommitTest.class.getClassLoader();
    Object connection =
        Proxy.newProxyInstance(
            loader,
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              Object value;
              try {
                value = method.invoke(real, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
              if (method.getName().equals(name)) {
                throw new SQLException("connection reset");
              }
              return value;
            });
    return (DataSource)
        Proxy.newProxyInstance(
            loader, new Class<?>[] {DataSource.class}, (proxy, method, arguments) -> connection);
  }

  @Test
  void aFailingCloseAfterTheCommitReturnsTheValue() throws Exception {
    assertEquals("sent", inTx(failingAfter("close"), this::send));
    assertEquals(1, mails(POSTGRES, id));
  }

  @Test
  void anAttemptMayAskAgainAfterAFailedCommit() throws Exception {
    assertEquals(
        "sent",
        once()
            .run(attempt -> {
              assertThrows(
                  EffectException.class,
                  () -> attempt.inTx(failingAfter("commit"), String.class, this::send));
              return attempt.inTx(POSTGRES, String.class, this::send);
            }));
    assertEquals(1, mails(POSTGRES, id));
  }

  /** Calls a guarded gRPC method whose handler maps a database failure to a final status. */
  private String callGrpc(
      Ambiguous ambiguous, Consumer<Once<Result>> options, Callable<String> handler)
      throws IOException {
    ServerCalls.UnaryMethod<StringValue, StringValue> method =
        (request, observer) -> {
          try {
            observer.onNext(StringValue.of(handler.call()));
            observer.onCompleted();
          } catch (StatusRuntimeException e) {
            observer.onError(e);
          } catch (Exception e) {
            observer.onError(Status.FAILED_PRECONDITION.withDescription("try again").asException());
          }
        };
    GuardedMethod<StringValue> guarded =
        new GuardedMethod<>(
            StringValue::getValue,
            ambiguous,
            (once, request) -> options.accept(once.waitAtMost(Duration.ofMinutes(1))));
    Server server =
        InProcessServerBuilder.forName(id)
            .addService(
                ServerServiceDefinition.builder(CHARGE.getServiceName())
                    .addMethod(CHARGE, ServerCalls.asyncUnaryCall(method))
                    .build())
            .intercept(
                OnceInterceptor.builder(CLIENT, headers -> id).method(CHARGE, guarded).build())
            .build()
            .start();
    ManagedChannel channel = InProcessChannelBuilder.forName(id).build();
    try {
      return ClientCalls.blockingUnaryCall(channel, CHARGE, CallOptions.DEFAULT, StringValue.of(id))
          .getValue();
    } catch (StatusRuntimeException e) {
      return e.getMessage();
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  /** A handler that inserts the row with {@code inTx}, and then runs the statement. */
  private Callable<String> sendThen(DataSource database, String sql) {
    TxEffect<String, SQLException> work =
        tx -> {
          String sent = send(tx);
          try (Statement statement = tx.createStatement()) {
            statement.execute(sql);
          }
          return sent;
        };
    return () -> Attempt.current().inTx(database, String.class, work);
  }

  private void expectGrpcRetryToSend(Ambiguous ambiguous, String failingSql) throws Exception {
    assertEquals(TRY_AGAIN, callGrpc(ambiguous, Once::repeatable, sendThen(POSTGRES, failingSql)));
    assertEquals(0, mails(POSTGRES, id));
    assertEquals("sent", callGrpc(ambiguous, Once::repeatable, sendThen(POSTGRES, "SELECT 1")));
    assertEquals(1, mails(POSTGRES, id));
  }

  @ParameterizedTest
  @EnumSource
  void aGrpcErrorAfterATemporaryFailureIsNotStored(Ambiguous ambiguous) throws Exception {
    expectGrpcRetryToSend(ambiguous, CONFLICT);
  }

  @ParameterizedTest
  @EnumSource
  void aGrpcErrorAfterAFailedCommitIsNotStored(Ambiguous ambiguous) throws Exception {
    expectGrpcRetryToSend(ambiguous, FAILS_AT_COMMIT);
  }

  @Test
  void theApplicationsOwnGrpcErrorIsReplayedEvenAfterItRetriedAConflict() throws Exception {
    Callable<String> declining =
        () -> {
          assertThrows(RetryableException.class, sendThen(POSTGRES, CONFLICT)::call);
          assertThrows(
              RetryableException.class,
              sendThen(POSTGRES, "DO $$ BEGIN RAISE 'no funds'; END $$")::call);
          throw Status.FAILED_PRECONDITION.withDescription("declined").asRuntimeException();
        };
    for (Callable<String> handler : List.of(declining, sendThen(POSTGRES, "SELECT 1"))) {
      assertEquals(
          "FAILED_PRECONDITION: declined", callGrpc(Ambiguous.HOLD, Once::repeatable, handler));
    }
    assertEquals(0, mails(POSTGRES, id));
  }

  @Test
  void aGrpcRetryAfterAnUnconfirmedCommitIsToldThatTheOutcomeIsUnknown() throws Exception {
    Consumer<Once<Result>> lapsing = once -> once.leaseTime(Duration.ofSeconds(1));
    assertEquals(
        TRY_AGAIN, callGrpc(Ambiguous.HOLD, lapsing, sendThen(failingAfter("commit"), "SELECT 1")));
    expectText(
        "was not run again: the outcome of an earlier attempt is unknown",
        callGrpc(Ambiguous.HOLD, lapsing, sendThen(POSTGRES, "SELECT 1")));
    assertEquals(1, mails(POSTGRES, id));
  }
}
