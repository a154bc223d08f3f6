package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.onceward.Attempt;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import io.github.onceward.spring.MissingKeyException;
import io.github.onceward.testing.InMemory;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.http.ProblemDetail;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.servlet.mvc.method.annotation.ResponseEntityExceptionHandler;

/** spring.md shows the route and the advice; test/clients/recipes.test.ts checks that it does. */
class ChargeRouteTest {
  private final InMemory memory = new InMemory();
  private final Onceward client = memory.client().build();
  private final Provider provider = new Provider();
  private final MockMvc mvc =
      MockMvcBuilders.standaloneSetup(new Charges())
          .setControllerAdvice(new Errors())
          .addFilters(
              IdempotencyKeyFilter.builder(client, request -> "user")
                  .required()
                  .repeatableIf(request -> true)
                  .build())
          .build();

  @RestController
  class Charges {
    @PostMapping("/charges")
    public Receipt charge(@RequestBody Order order) {
      return provider.charge(order, Attempt.current().downstreamKey("charge"));
    }
  }

  @RestControllerAdvice
  class Errors extends ResponseEntityExceptionHandler {
    @ExceptionHandler(CardDeclinedException.class)
    ProblemDetail declined() {
      return ProblemDetail.forStatus(402); // Stored.
    }

    @ExceptionHandler(ProviderException.class)
    ProblemDetail providerFailed() {
      return ProblemDetail.forStatus(502); // The retry runs the endpoint again.
    }

    @ExceptionHandler(OncewardNotRunException.class)
    void notRun(OncewardNotRunException error, HttpServletResponse response) throws IOException {
      IdempotencyKeyFilter.sendProblem(error, response);
    }

    @ExceptionHandler(MissingKeyException.class)
    ProblemDetail missingKey() {
      return ProblemDetail.forStatus(400);
    }

    @ExceptionHandler(AccessDeniedException.class)
    void denied(AccessDeniedException error) {
      throw error; // Spring Security responds.
    }

    @ExceptionHandler(Exception.class)
    ProblemDetail unexpected(Exception error) {
      logger.error("the request failed", error);
      return ProblemDetail.forStatus(500);
    }
  }

  @SuppressWarnings("serial")
  static class CardDeclinedException extends RuntimeException {}

  @SuppressWarnings("serial")
  static class ProviderException extends RuntimeException {}

  static class Provider {
    final List<String> keys = new ArrayList<>();
    Runnable fault = () -> {};

    Receipt charge(Order order, String key) {
      keys.add(key);
      Runnable next = fault;
      fault = () -> {};
      next.run();
      return new Receipt(keys.size());
    }

    void failOnce(RuntimeException error) {
      fault =
          () -> {
            throw error;
          };
    }
  }

  @AfterEach
  void closeClient() {
    client.close();
  }

  private int send(String body) throws Exception {
    var request =
        MockMvcRequestBuilders.post("/charges")
            .header("Idempotency-Key", "key")
            .contentType("application/json")
            .content(body);
    return mvc.perform(request).andReturn().getResponse().getStatus();
  }

  private int pay() throws Exception {
    return send("{\"ref\":\"a\",\"cents\":100}");
  }

  @Test
  void aProviderFaultIsRetriedWithTheSameKey() throws Exception {
    provider.failOnce(new ProviderException());
    assertEquals(502, pay());
    memory.advanceTime(Duration.ofHours(1));
    assertEquals(List.of(200, 200), List.of(pay(), pay()));
    assertEquals(List.of(2, 1), List.of(provider.keys.size(), Set.copyOf(provider.keys).size()));
  }

  @Test
  void aRetryAfterTheWindowDoesNotReachTheProvider() throws Exception {
    provider.failOnce(new ProviderException());
    assertEquals(502, pay());
    memory.advanceTime(Duration.ofHours(24));
    assertEquals(List.of(409, 1), List.of(pay(), provider.keys.size()));
  }

  @Test
  void aDeclineIsStored() throws Exception {
    provider.failOnce(new CardDeclinedException());
    assertEquals(List.of(402, 402, 1), List.of(pay(), pay(), provider.keys.size()));
  }

  @Test
  void theCatchAllHandlerDoesNotGetABadBody() throws Exception {
    assertEquals(400, send("{"));
  }

  @Test
  void theCatchAllHandlerDoesNotGetADeniedRequest() {
    provider.failOnce(new AccessDeniedException("denied"));
    Throwable cause = assertThrows(ServletException.class, this::pay).getCause();
    assertInstanceOf(AccessDeniedException.class, cause);
  }

  @Test
  void theCatchAllHandlerDoesNotGetAnInnerMismatch() throws Exception {
    var inner = client.once("inner", "key", String.class);
    inner.fingerprint("first").run(attempt -> "paid");
    provider.fault = () -> inner.fingerprint("second").run(attempt -> "paid again");
    assertEquals(422, pay());
  }
}
