package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.onceward.v1.AdminServiceGrpc;
import com.onceward.v1.ForgetRequest;
import com.onceward.v1.GetRequest;
import com.onceward.v1.IdempotencyServiceGrpc;
import com.onceward.v1.Record;
import io.github.onceward.Onceward;
import io.github.onceward.spring.OncewardAutoConfiguration;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import org.junit.jupiter.api.function.Executable;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.retry.annotation.EnableRetry;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetailsService;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.web.cors.CorsConfiguration;

/** One application for all tests: Tomcat, Spring Security, JPA and the starter. */
@EnableAutoConfiguration
@EnableMethodSecurity
@EnableRetry
@Import({
  ShopController.class,
  Billing.class,
  Listeners.class,
  GuideTest.Access.class,
  GuideTest.Provider.class,
  GuideTest.Purchases.class,
  GuideTest.Refunds.class,
  Retried.OnMethod.class,
  Retried.OnClass.class,
  Retried.Recovering.class,
  Retried.Resilient.class,
  Retried.Advised.class,
  Retried.OwnAspect.class
})
class Shop {
  private static ApplicationContext context;

  static <T> T bean(Class<T> type) {
    return context().getBean(type);
  }

  static ApplicationContext context() {
    if (context == null) {
      context =
          SpringApplication.run(
              Shop.class,
              "--server.address=127.0.0.1",
              "--server.port=0",
              "--server.compression.enabled=true",
              "--server.compression.min-response-size=1",
              "--logging.level.root=off",
              "--spring.main.banner-mode=off",
              "--spring.datasource.url=" + System.getenv("TEST_DATABASES").split(" ")[0],
              "--spring.jackson.property-naming-strategy=SNAKE_CASE",
              "--resilience4j.retry.instances.provider.wait-duration=1ms",
              "--resilience4j.ratelimiter.instances.api.limit-refresh-period=1h",
              "--resilience4j.ratelimiter.instances.api.timeout-duration=0s",
              "--onceward.lease-time=1h",
              "--onceward.wait-at-most=0s",
              "--onceward.filter.repeatable-paths=/payments,/repeatable/**");
      bean(JdbcTemplate.class).execute(Onceward.SCHEMA);
      bean(JdbcTemplate.class)
          .execute(
              "CREATE TABLE IF NOT EXISTS payments (id BIGSERIAL, ref TEXT, cents INT CHECK (cents > 0))");
      bean(JdbcTemplate.class)
          .execute(
              "CREATE TABLE IF NOT EXISTS versioned_accounts"
                  + " (id TEXT PRIMARY KEY, cents INT, version BIGINT, created TIMESTAMPTZ)");
    }
    return context;
  }

  /** As if the record's tombstone had expired. */
  static void forget(String operation, String key) {
    ManagedChannel channel = connect();
    ForgetRequest.Builder forget = ForgetRequest.newBuilder().setReason("expired");
    forget.getAddressBuilder().setOperation(operation).setKey(key);
    AdminServiceGrpc.newBlockingStub(channel).forget(forget.build());
    channel.shutdownNow();
  }

  static Record.State stateOf(String operation, String key) {
    ManagedChannel channel = connect();
    GetRequest.Builder get = GetRequest.newBuilder();
    get.getAddressBuilder().setOperation(operation).setKey(key);
    Record found = IdempotencyServiceGrpc.newBlockingStub(channel).get(get.build()).getRecord();
    channel.shutdownNow();
    return found.getState();
  }

  private static ManagedChannel connect() {
    String address = System.getenv("ONCEWARD_ADDRESS");
    return ManagedChannelBuilder.forTarget(address).usePlaintext().build();
  }

  /** Starts and stops an application that has only the starter and this bean. */
  static void startAlone(Class<?> type) {
    new AnnotationConfigApplicationContext(type, OncewardAutoConfiguration.class).close();
  }

  /** Returns the message of the root cause, which must contain the fix. */
  static String assertRejected(String fix, Executable call) {
    Exception thrown = assertThrows(RuntimeException.class, call);
    String message = NestedExceptionUtils.getMostSpecificCause(thrown).getMessage();
    assertTrue(String.valueOf(message).contains(fix), thrown::toString);
    return message;
  }

  static int rows(String ref) {
    return bean(JdbcTemplate.class)
        .queryForObject("SELECT count(*) FROM payments WHERE ref = ?", Integer.class, ref);
  }

  @Bean
  SecurityFilterChain security(HttpSecurity http) throws Exception {
    return http.httpBasic(Customizer.withDefaults())
        .csrf(csrf ->
            csrf.requireCsrfProtectionMatcher(
                    request -> request.getRequestURI().startsWith("/form"))
                .sessionAuthenticationStrategy((user, request, response) -> {}))
        .cors(cors ->
            cors.configurationSource(request -> new CorsConfiguration().applyPermitDefaultValues()))
        .build();
  }

  @Bean
  UserDetailsService users() {
    return name -> User.withUsername(name).password("{noop}test").build();
  }
}
