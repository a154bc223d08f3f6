package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.http.HttpStatus;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.web.server.ResponseStatusException;

/** What a replayed response contains. */
class WebReplayTest extends WebCase {
  @Test
  void aReplayHasTheCorsHeadersOfItsOwnRequest() throws Exception {
    headers.put("Origin", "https://shop.example");
    pay();
    pay();
    assertEquals(List.of("*"), last.headers().allValues("Access-Control-Allow-Origin"));
    headers.remove("Origin");
    pay();
    assertEquals(List.of(), last.headers().allValues("Access-Control-Allow-Origin"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void accessDeniedIsReplayedAs403(boolean isAsync) throws Exception {
    assertEquals(403, run("/run", () -> fail(isAsync, new AccessDeniedException("no"))));
    assertEquals(403, retry("/run"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aResponseStatusExceptionIsReplayed(boolean isAsync) throws Exception {
    assertEquals(
        402,
        run("/run", () -> fail(isAsync, new ResponseStatusException(HttpStatus.PAYMENT_REQUIRED))));
    assertEquals(402, retry("/run"));
  }

  @Test
  void aFutureIsReplayedWithoutTheContainersCompression() throws Exception {
    headers.put("Accept-Encoding", "gzip");
    assertEquals(200, run("/run", () -> CompletableFuture.supplyAsync(() -> new Receipt(7))));
    assertEquals(List.of("gzip"), last.headers().allValues("Content-Encoding"));
    headers.remove("Accept-Encoding");
    assertEquals(200, retry("/run"));
    assertEquals("{\"id\":7}", last.body());
    assertEquals(List.of(), last.headers().allValues("Content-Encoding"));
    assertEquals(1, runs.get());
  }

  @Test
  void methodSecurityAppliesToAReplay() throws Exception {
    assertEquals(200, run("/run", () -> bean(Billing.class).secret(ref)));
    headers.put("Authorization", basic("u2"));
    assertEquals(403, run("/run", () -> bean(Billing.class).secret(ref)));
  }
}
