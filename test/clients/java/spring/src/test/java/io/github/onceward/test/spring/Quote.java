package io.github.onceward.test.spring;

import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.util.List;
import java.util.Set;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.type.SqlTypes;

/** An entity with nested values that are mutable and have no {@code equals}. */
@Entity
class Quote {
  static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS quote (id TEXT PRIMARY KEY, terms JSONB, memo TEXT);
      CREATE TABLE IF NOT EXISTS quote_items (quote_id TEXT, quantity INT);
      CREATE TABLE IF NOT EXISTS quote_extras (quote_id TEXT, quantity INT)
      """;

  static class Terms {
    public int days;
  }

  @Embeddable
  static class Footer {
    @Convert(converter = Plan.MemoConverter.class)
    Plan.Memo memo;
  }

  @Embeddable
  static class Item {
    int quantity;
  }

  @Id String id;

  @JdbcTypeCode(SqlTypes.JSON)
  Terms terms;

  @Embedded Footer footer;
  @ElementCollection List<Item> items;
  @ElementCollection Set<Item> extras;
}
