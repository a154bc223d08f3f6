package io.github.onceward.test.spring;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

@Entity
@Table(name = "payments")
class Payment {
  @Id
  @GeneratedValue(strategy = GenerationType.IDENTITY)
  Long id;

  String ref;
  int cents;

  Payment() {}

  Payment(Order order) {
    ref = order.ref();
    cents = order.cents();
  }

  Long getId() {
    return id;
  }
}
