package io.github.onceward.test.spring;

import io.github.onceward.spring.Once;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.springframework.http.ResponseEntity;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;

/** Annotated methods whose bodies the tests supply. */
class Billing {
  record Debit(String id, long account, long cents, String note) {}

  @Once(
      operation = "debit",
      key = "#payment.id",
      fingerprint = "{#payment.account, #payment.cents}",
      inTx = true)
  public String debit(Debit payment, Callable<String> work) throws Exception {
    return work.call();
  }

  @Once(operation = "charge", key = "#order.ref", fingerprint = "#order", inTx = true)
  public List<Receipt> charge(Order order, Callable<List<Receipt>> work) throws Exception {
    return work.call();
  }

  @Once(inTx = true)
  public Object inRequest(Callable<Object> work) throws Exception {
    return work.call();
  }

  @Once(operation = "keyed", key = "#key", inTx = true)
  public Object keyed(String key, Callable<Object> work) throws Exception {
    return work.call();
  }

  @Once(inTx = true)
  public Account open(Callable<Account> work) throws Exception {
    return work.call();
  }

  @Once(inTx = true)
  public ResponseEntity<String> respond(Callable<String> work) throws Exception {
    return ResponseEntity.ok(work.call());
  }

  @Once(operation = "serializable", key = "#p0", inTx = true)
  @Transactional(isolation = Isolation.SERIALIZABLE)
  public void serializable(UUID key, Runnable work) {
    work.run();
  }

  @Once(operation = "secret", key = "#key")
  @PreAuthorize("authentication.name == 'u1'")
  public String secret(String key) {
    return "secret";
  }

  @Once(operation = "misspelled", key = "'order-' + #di")
  public void misspelled(String id) {}

  @Transactional
  public <T> T transactional(Callable<T> work) throws Exception {
    return work.call();
  }
}
