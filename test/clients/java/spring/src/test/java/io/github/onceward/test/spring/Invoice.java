package io.github.onceward.test.spring;

import jakarta.persistence.CascadeType;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** An entity with each common kind of property. */
@Entity
class Invoice {
  static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS invoice
        (id BIGSERIAL, ref TEXT, status TEXT, cents INT, account_id TEXT, shipment_id UUID);
      CREATE TABLE IF NOT EXISTS shipment (id UUID PRIMARY KEY, version BIGINT, parcels INT);
      CREATE TABLE IF NOT EXISTS invoice_tags (invoice_id BIGINT, tags TEXT);
      CREATE TABLE IF NOT EXISTS line (id BIGSERIAL, invoice_id BIGINT, quantity INT)
      """;

  @Embeddable
  static class Total {
    int cents;
  }

  @Entity(name = "Line")
  static class Line {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    Long id;

    int quantity = 1;
  }

  @Id
  @GeneratedValue(strategy = GenerationType.IDENTITY)
  Long id;

  String ref;
  String status = "open";
  @Embedded Total total = new Total();
  @ManyToOne Account account;

  @OneToOne(fetch = FetchType.LAZY)
  Shipment shipment;

  @ElementCollection(fetch = FetchType.EAGER)
  Set<String> tags = new HashSet<>();

  @OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
  @JoinColumn(name = "invoice_id", nullable = false)
  List<Line> lines = new ArrayList<>();

  public void markPaid() {
    status = "paid";
  }

  public void addCent() {
    total.cents++;
  }
}
