package shop;

import java.util.Map;
import java.util.stream.Stream;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.http.converter.HttpMessageNotReadableException;
import org.springframework.web.HttpMediaTypeNotSupportedException;
import org.springframework.web.bind.MissingRequestHeaderException;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;
import shop.Orders.Order;
import shop.Orders.Purchase;

/** The HTTP API. */
@RestController
class Server {
  private static final Map<String, Integer> HTTP_STATUS =
      Map.of("paid", 201, "pending", 202, "declined", 402, "sold_out", 409);

  private final Orders orders;
  private final Steps steps;

  Server(Orders orders, Steps steps) {
    this.orders = orders;
    this.steps = steps;
  }

  @PostMapping("/orders")
  ResponseEntity<Map<String, String>> checkOut(
      @RequestHeader("Customer") String customer, // A real shop takes this from its session.
      @RequestHeader("Idempotency-Key") String key,
      @RequestBody Purchase purchase) {
    boolean hasTexts =
        Stream.of(customer, key, purchase.sku(), purchase.paymentMethod())
            .allMatch(text -> text != null && text.matches("[ -~]{1,255}"));
    if (!hasTexts || purchase.quantity() < 1 || purchase.quantity() > 100) {
      return rejectInvalid();
    }

    orders.reserve(customer, key, purchase).ifPresent(steps::advance);

    Order order = orders.find(customer, key).orElse(null);
    if (order == null) {
      return reject("no such product, or the total is under 50 cents");
    }
    if (!order.purchase().equals(purchase)) {
      return reject("the key belongs to another order");
    }
    int status = HTTP_STATUS.getOrDefault(order.status(), 200);
    return respond(status, Map.of("id", order.id(), "status", order.status()));
  }

  @ExceptionHandler({
    HttpMediaTypeNotSupportedException.class,
    HttpMessageNotReadableException.class,
    MissingRequestHeaderException.class
  })
  ResponseEntity<Map<String, String>> rejectInvalid() {
    return reject(
        "send the headers Customer and Idempotency-Key,"
            + " and a sku, a payment_method and a quantity of 1 to 100");
  }

  private static ResponseEntity<Map<String, String>> reject(String detail) {
    return respond(422, Map.of("detail", detail));
  }

  /**
   * Without a content type, Spring responds to {@code Accept: text/html} with 406 after the charge.
   */
  private static ResponseEntity<Map<String, String>> respond(int status, Map<String, String> body) {
    return ResponseEntity.status(status).contentType(MediaType.APPLICATION_JSON).body(body);
  }
}
