package shop;

import java.net.HttpURLConnection;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** A checkout that finishes even if this process is killed and the customer never retries. */
@SpringBootApplication
class Shop {
  public static void main(String[] arguments) {
    // Stripe's SDK uses HttpURLConnection, which resends a POST after a reset, and maybeExecuted
    // would not show that. The JDK reads this once, so pass it with -D if an agent uses HTTP first.
    System.setProperty("sun.net.http.retryPost", "false");
    HttpURLConnection.setFollowRedirects(false); // It also resends a POST after a 307.
    SpringApplication.run(Shop.class, arguments);
  }
}
