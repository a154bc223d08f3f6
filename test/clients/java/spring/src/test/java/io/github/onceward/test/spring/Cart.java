package io.github.onceward.test.spring;

import jakarta.persistence.Access;
import jakarta.persistence.AccessType;
import jakarta.persistence.CascadeType;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/** Its hashCode never returns if it has a delivery, and an item's hashCode loads the product. */
@Entity
class Cart extends DataEntity {
  static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS cart (id TEXT, provider_key TEXT, method TEXT, receipt TEXT);
      CREATE TABLE IF NOT EXISTS cart_notes (cart_id TEXT, notes TEXT);
      CREATE TABLE IF NOT EXISTS cart_coupons (cart_id TEXT, code INT);
      CREATE TABLE IF NOT EXISTS item (id TEXT, cart_id TEXT, product_id TEXT, quantity INT);
      CREATE TABLE IF NOT EXISTS product (id TEXT);
      CREATE TABLE IF NOT EXISTS parcel (id TEXT, weight INT);
      CREATE TABLE IF NOT EXISTS label (id TEXT, parcel_id TEXT, cart_id TEXT);
      CREATE TABLE IF NOT EXISTS delivery (id TEXT, cart_id TEXT)
      """;

  @Entity(name = "Item")
  static class Item extends DataEntity {
    @ManyToOne Cart cart;

    @ManyToOne(fetch = FetchType.LAZY)
    Product product;

    int quantity;

    @Override
    List<?> fields() {
      return Arrays.asList(cart, product);
    }
  }

  @Entity(name = "Product")
  static class Product extends DataEntity {}

  @Entity(name = "Delivery")
  static class Delivery extends DataEntity {
    @OneToOne Cart cart;

    @Override
    List<?> fields() {
      return Arrays.asList(cart);
    }
  }

  /** Its hashCode reads its labels, and a label's hashCode reads the parcel. */
  @Entity(name = "Parcel")
  static class Parcel extends DataEntity {
    int weight;

    @OneToMany(mappedBy = "parcel")
    Set<Label> labels;

    @Override
    List<?> fields() {
      return Arrays.asList(id, labels);
    }
  }

  @Entity(name = "Label")
  static class Label extends DataEntity {
    @ManyToOne(fetch = FetchType.LAZY)
    Parcel parcel;

    @ManyToOne Cart cart;

    @Override
    List<?> fields() {
      return Arrays.asList(id, cart, parcel);
    }
  }

  @Embeddable
  static class Card {
    String method;
    String receipt;
  }

  /** Has no {@code equals}, and counts how often it is read. */
  @Embeddable
  @Access(AccessType.PROPERTY)
  static class Coupon {
    static final AtomicInteger READS = new AtomicInteger();
    private int code;

    int getCode() {
      READS.incrementAndGet();
      return code;
    }

    void setCode(int code) {
      this.code = code;
    }
  }

  String providerKey;
  @Embedded Card card;
  @ElementCollection List<String> notes;
  @ElementCollection Set<Coupon> coupons;

  @OneToMany(mappedBy = "cart", cascade = CascadeType.MERGE)
  List<Item> items;

  @OneToOne(mappedBy = "cart")
  Delivery delivery;

  @Override
  List<?> fields() {
    return Arrays.asList(delivery);
  }
}
