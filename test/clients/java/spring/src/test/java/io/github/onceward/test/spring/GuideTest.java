package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.onceward.Attempt;
import io.github.onceward.spring.Once;
import io.github.resilience4j.ratelimiter.RateLimiter;
import io.github.resilience4j.ratelimiter.RateLimiterRegistry;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.Retryable;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.client.HttpClientErrorException;

/**
 * Runs the examples of spring.md with Spring Boot's defaults: open-in-view and a pool of 10.
 * test/clients/java/program.ci.test.ts checks that the guide shows this code.
 */
class GuideTest extends WebCase {
  private final JdbcTemplate jdbc = bean(JdbcTemplate.class);

  static class Access {
    @Bean
    @Order(1)
    SecurityFilterChain login(HttpSecurity http) throws Exception {
      return http.securityMatcher("/api/**")
          .authorizeHttpRequests(requests -> requests.anyRequest().authenticated())
          .httpBasic(Customizer.withDefaults())
          .csrf(csrf -> csrf.disable())
          .build();
    }

    @Bean
    FilterRegistrationBean<Filter> rateLimit(RateLimiterRegistry limiters) {
      Filter limit =
          (request, response, chain) -> {
            if (limiters.rateLimiter("api").acquirePermission()) {
              chain.doFilter(request, response);
            } else {
              ((HttpServletResponse) response).setStatus(429);
            }
          };
      var registration = new FilterRegistrationBean<>(limit);
      registration.addUrlPatterns("/api/*");
      registration.setOrder(0); // After Spring Security, and before onceward's filter.
      return registration;
    }
  }

  @Test
  void aRejectionByTheLoginOrTheRateLimiterNeedsNoOperator() throws Exception {
    headers.remove("Authorization");
    assertEquals(401, run("/api/run", () -> "paid"));
    headers.put("Authorization", basic("u1"));
    RateLimiterRegistry limiters = bean(RateLimiterRegistry.class);
    RateLimiter limiter = limiters.rateLimiter("api");
    limiter.drainPermissions();
    assertEquals(429, run("/api/run", () -> "paid"));
    limiters.replace("api", RateLimiter.of("api", limiter.getRateLimiterConfig()));
    assertEquals(200, run("/api/run", () -> "paid"));
    assertEquals(1, runs.get());
  }

  @Test
  void aProvidersRateLimitAfterAChargeHoldsTheKey() throws Exception {
    RuntimeException limited = new HttpClientErrorException(HttpStatus.TOO_MANY_REQUESTS);
    assertEquals(429, run("/api/run", () -> fail(false, limited)));
    Thread.sleep(50); // A freed key would back off for a millisecond.
    assertEquals(409, run("/api/run", () -> "paid again"));
    assertEquals(1, runs.get());
  }

  @Entity(name = "Wallet")
  @Table(name = "wallets")
  static class Wallet {
    @Id long id;
    int cents;
    boolean isOpen;
  }

  public record Refund(UUID id, long wallet, int cents) {}

  static class Refunds {
    @PersistenceContext EntityManager entities;
    @Autowired ApplicationEventPublisher events;

    @Transactional
    public void approve(Refund refund) {
      if (entities.find(Wallet.class, refund.wallet()).isOpen) {
        events.publishEvent(refund);
      }
    }

    @EventListener
    @Once(operation = "refund", key = "#refund.id", inTx = true)
    public void credit(Refund refund) {
      entities
          .createQuery("UPDATE Wallet SET cents = cents + :cents WHERE id = :id")
          .setParameter("cents", refund.cents())
          .setParameter("id", refund.wallet())
          .executeUpdate();
    }
  }

  @Test
  void theListenerLosesNoUpdateOnSixteenThreads() throws Exception {
    jdbc.execute("CREATE TABLE IF NOT EXISTS wallets (id BIGSERIAL, cents INT, is_open BOOLEAN)");
    long id =
        jdbc.queryForObject(
            "INSERT INTO wallets VALUES (DEFAULT, 0, true) RETURNING id", Long.class);
    headers.remove("Idempotency-Key");
    Callable<Object> approveTwice =
        () -> {
          Refund refund = new Refund(UUID.randomUUID(), id, 10);
          List.of(refund, refund).forEach(bean(Refunds.class)::approve);
          return "approved";
        };
    Callable<Integer> request = () -> run("/run", approveTwice);
    try (var threads = Executors.newFixedThreadPool(16)) {
      threads.invokeAll(Collections.nCopies(100, request));
    }
    assertEquals(
        1000, jdbc.queryForObject("SELECT cents FROM wallets WHERE id = ?", Integer.class, id));
  }

  @Entity
  @Table(name = "purchases")
  static class Purchase {
    @Id long id;
    int cents;
    String charge;
  }

  static class ProviderException extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** Charges once per key, and loses its first response. */
  static class Provider {
    final Map<String, Integer> charges = new HashMap<>();

    String charge(int cents, String key) {
      if (charges.put(key, cents) == null) {
        throw new ProviderException();
      }
      return "ch_1";
    }
  }

  static class Purchases {
    @PersistenceContext EntityManager entities;
    @Autowired Provider provider;

    @Once(operation = "pay", key = "#id", inTx = true, retryWindow = "23h")
    @Retryable(retryFor = ProviderException.class, backoff = @Backoff(100))
    public void pay(long id) {
      Purchase purchase = entities.find(Purchase.class, id);
      purchase.charge = provider.charge(purchase.cents, Attempt.current().downstreamKey("charge"));
    }
  }

  @Test
  void theRetriedMethodChargesOnceAndSavesTheCharge() throws Exception {
    jdbc.execute("CREATE TABLE IF NOT EXISTS purchases (id BIGSERIAL, cents INT, charge TEXT)");
    long id =
        jdbc.queryForObject("INSERT INTO purchases (cents) VALUES (100) RETURNING id", Long.class);
    headers.remove("Idempotency-Key");
    Callable<Object> pay =
        () -> {
          bean(Purchases.class).pay(id);
          return "paid";
        };
    assertEquals(List.of(200, 200), List.of(run("/run", pay), run("/run", pay)));
    assertEquals(List.of(100), List.copyOf(bean(Provider.class).charges.values()));
    assertEquals(
        "ch_1", jdbc.queryForObject("SELECT charge FROM purchases WHERE id = ?", String.class, id));
  }
}
