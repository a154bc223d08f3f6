package io.github.onceward.test.spring;

import io.github.onceward.spring.Once;
import jakarta.persistence.PersistenceException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Callable;
import org.springframework.dao.DataAccessException;
import org.springframework.http.ResponseEntity;
import org.springframework.security.web.csrf.CsrfToken;
import org.springframework.transaction.TransactionException;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.multipart.MultipartFile;

@RestController
class ShopController {
  static volatile Callable<Object> handler;

  private final Payments payments;

  ShopController(Payments payments) {
    this.payments = payments;
  }

  @PostMapping("/payments")
  @Once(inTx = true)
  public Receipt pay(@RequestBody Order order) {
    return new Receipt(payments.save(new Payment(order)).getId());
  }

  @PostMapping({"/run", "/repeatable/run", "/api/run"})
  public Object run() throws Exception {
    return handler.call();
  }

  @ExceptionHandler({
    DataAccessException.class,
    TransactionException.class,
    PersistenceException.class
  })
  ResponseEntity<String> conflict() {
    return ResponseEntity.status(409).body("try again");
  }

  @ExceptionHandler
  ResponseEntity<String> forward(HttpClientErrorException error) {
    return ResponseEntity.status(error.getStatusCode()).build();
  }

  @GetMapping("/token")
  public String token(CsrfToken token) {
    return token.getToken();
  }

  @PostMapping("/form")
  public String form(@RequestParam String ref, @RequestParam int cents) {
    payments.save(new Payment(new Order(ref, cents)));
    return "charged " + cents;
  }

  @PostMapping({"/form/upload", "/upload"})
  public String upload(@RequestParam String ref, @RequestParam MultipartFile file)
      throws IOException {
    return form(ref, Integer.parseInt(new String(file.getBytes(), StandardCharsets.UTF_8)));
  }
}
