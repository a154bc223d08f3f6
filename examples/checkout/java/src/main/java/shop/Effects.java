package shop;

import com.stripe.Stripe;
import com.stripe.StripeClient;
import com.stripe.exception.CardException;
import com.stripe.exception.InvalidRequestException;
import com.stripe.exception.StripeException;
import com.stripe.model.PaymentIntent;
import com.stripe.net.RequestOptions;
import com.stripe.param.PaymentIntentCreateParams;
import com.stripe.param.PaymentIntentCreateParams.AutomaticPaymentMethods;
import com.stripe.param.PaymentIntentCreateParams.AutomaticPaymentMethods.AllowRedirects;
import com.stripe.service.PaymentIntentService;
import io.github.onceward.Attempt;
import io.github.onceward.FatalException;
import io.github.onceward.Onceward;
import io.github.onceward.OncewardNotRunException;
import io.github.onceward.Outcome;
import io.github.onceward.RetryableException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLHandshakeException;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;
import shop.Orders.Order;
import tools.jackson.databind.json.JsonMapper;

/**
 * The two calls that no transaction can undo. Neither writes to the database, so an operator can
 * resolve either.
 */
@Component
class Effects implements AutoCloseable {
  static final String DECLINED = "declined";

  /** A bad deploy gets the same 400 as a spent payment method. This is the time to roll it back. */
  private static final Duration DECLINE_AFTER = Duration.ofMinutes(15);

  // Results must outlast the sweep. There is no maxAttempts, because an outage would use the
  // attempts up.
  private final Onceward onceward =
      Onceward.builder().retention(Duration.ofDays(90)).waitAtMost(Duration.ZERO).build();
  private final PaymentIntentService intents;
  private final HttpClient mailer;
  private final URI mailUrl;

  /** A step makes up to two calls, and must finish within the 20 s of a shutdown. */
  private final Duration timeout;

  Effects(
      @Value("${STRIPE_URL}") String stripeUrl,
      @Value("${STRIPE_KEY:sk_test_dummy}") String stripeKey,
      @Value("${MAIL_URL}") String mailUrl,
      @Value("${TIMEOUT_MS:8000}") int timeoutMs) {
    Stripe.enableTelemetry = false;
    StripeClient stripe =
        StripeClient.builder()
            .setApiBase(stripeUrl)
            .setApiKey(stripeKey)
            .setConnectTimeout(timeoutMs)
            .setReadTimeout(timeoutMs)
            .setMaxNetworkRetries(0) // The sweep retries. This also needs retryPost: see Shop.main.
            .build();
    this.intents = stripe.v1().paymentIntents();
    this.timeout = Duration.ofMillis(timeoutMs);
    this.mailer =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(timeout.dividedBy(2))
            .build();
    this.mailUrl = URI.create(mailUrl + "/send");
  }

  /**
   * Returns the payment's id, which is empty if it was not stored, or {@link #DECLINED}. Throws
   * while that is undecided.
   */
  String charge(Order order) throws StripeException {
    try {
      String payment =
          onceward
              .once("charge", order.id(), String.class)
              .repeatable() // Retries end after 23 hours, before Stripe forgets the key.
              .run(attempt -> callStripe(order, attempt));
      return payment == null ? "" : payment; // An operator can resolve the charge without a result.
    } catch (OncewardNotRunException notRun) {
      // An operator found no payment, or the charge succeeded and its result is gone.
      return switch (notRun.outcome()) {
        case FAILED -> DECLINED;
        case RESULT_GONE -> "";
        default -> throw notRun;
      };
    }
  }

  private String callStripe(Order order, Attempt attempt) throws StripeException {
    // Every attempt must send the same parameters, so use only constants and the saved order.
    var parameters =
        PaymentIntentCreateParams.builder()
            .setAmount(order.cents())
            .setCurrency("usd")
            .setPaymentMethod(order.paymentMethod())
            .setConfirm(true)
            .setErrorOnRequiresAction(true)
            .setAutomaticPaymentMethods(
                AutomaticPaymentMethods.builder()
                    .setEnabled(true)
                    .setAllowRedirects(AllowRedirects.NEVER)
                    .build())
            .putMetadata("order", order.id())
            .build();
    var key = RequestOptions.builder().setIdempotencyKey(attempt.downstreamKey("charge")).build();
    PaymentIntent intent;
    try {
      intent = intents.create(parameters, key);
    } catch (CardException error) {
      return DECLINED;
    } catch (InvalidRequestException error) {
      if (!provesUnpaid(error, attempt)) {
        throw error; // As after any other error, this attempt or an earlier one may have paid.
      }
      boolean isOld = order.createdAt().plus(DECLINE_AFTER).isBefore(OffsetDateTime.now());
      if ("payment_method".equals(error.getParam()) || isOld) {
        return DECLINED;
      }
      throw new RetryableException("Stripe rejected the request: " + error.getMessage(), error);
    }
    // A replayed response has the status of the first request, so read the current one.
    if (!intent.getStatus().equals("succeeded")) {
      intent = intents.retrieve(intent.getId());
    }
    return switch (intent.getStatus()) {
      case "succeeded" -> intent.getId();
      case "requires_payment_method", "canceled" -> DECLINED;
      default -> throw new IllegalStateException("the payment is " + intent.getStatus());
    };
  }

  private static boolean provesUnpaid(InvalidRequestException error, Attempt attempt) {
    if (error.getStatusCode() != 400) {
      return false;
    }
    // Stripe can reject a request before it looks up the key, although an earlier attempt has paid.
    var headers = error.getStripeError().getLastResponse().headers();
    return !attempt.maybeExecuted() || headers.allValues("Idempotent-Replayed").contains("true");
  }

  /**
   * The mail API accepts no key, so this is not repeatable: an unknown outcome is held for an
   * operator.
   */
  void sendReceipt(Order order) throws Exception {
    try {
      onceward
          .once("receipt", order.id(), Void.class)
          .run(attempt -> {
            callMailer(order);
            return null;
          });
    } catch (OncewardNotRunException notRun) {
      if (notRun.outcome() != Outcome.FAILED && notRun.outcome() != Outcome.RESULT_GONE) {
        throw notRun;
      }
    }
  }

  private void callMailer(Order order) throws IOException, InterruptedException {
    var mail = Map.of("to", order.customer(), "order", order.id());
    var request =
        HttpRequest.newBuilder(mailUrl)
            .timeout(timeout)
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(JsonMapper.shared().writeValueAsString(mail)))
            .build();
    int status;
    try {
      var response = mailer.send(request, BodyHandlers.ofInputStream());
      response.body().close(); // The timeout ends at the headers, and the body may never end.
      status = response.statusCode();
    } catch (ConnectException | HttpConnectTimeoutException error) {
      throw new RetryableException("the mail API is unreachable", error);
    } catch (SSLHandshakeException error) {
      // Other TLS errors can follow the request.
      if (Stream.<Throwable>iterate(error, Objects::nonNull, Throwable::getCause)
          .anyMatch(CertificateException.class::isInstance)) {
        throw new RetryableException("the mail API's certificate is not trusted", error);
      }
      throw error;
    }
    if (status / 100 == 2) {
      return;
    }
    if (status == 422) {
      throw new FatalException("the mail API rejected the address");
    }
    if (status / 100 == 4 || status == 503) {
      throw new RetryableException("the mail API rejected the request with " + status);
    }
    throw new IOException("the mail API failed with " + status + ", and may have sent the mail");
  }

  @Override
  public void close() {
    onceward.close();
  }
}
