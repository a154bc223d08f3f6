package io.github.onceward.test.spring;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityListeners;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.PreUpdate;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.type.SqlTypes;

/** An entity with inheritance, a listener, a converter, JSON and two-way associations. */
@Entity
@Inheritance(strategy = InheritanceType.JOINED)
@EntityListeners(Plan.Audit.class)
class Plan {
  static final String SCHEMA =
      """
      CREATE TABLE IF NOT EXISTS plan (id TEXT PRIMARY KEY, version BIGINT, cents INT, edits INT,
        memo TEXT, metadata JSONB, author TEXT);
      CREATE TABLE IF NOT EXISTS monthly (id TEXT PRIMARY KEY);
      CREATE TABLE IF NOT EXISTS plan_notes (plan_id TEXT, notes TEXT);
      CREATE TABLE IF NOT EXISTS installment (ref TEXT, number INT, plan_id TEXT, cents INT);
      CREATE TABLE IF NOT EXISTS fee (id UUID, plan_id TEXT, cents INT)
      """;

  @Entity(name = "Monthly")
  static class Monthly extends Plan {}

  record Key(String ref, int number) implements Serializable {}

  @Entity(name = "Installment")
  @IdClass(Key.class)
  static class Installment {
    @Id String ref;
    @Id int number;
    @ManyToOne Plan plan;
    int cents;
  }

  @Entity(name = "Fee")
  static class Fee {
    @Id UUID id;
    @ManyToOne Plan plan;
    int cents;
  }

  /** Mutable, and without {@code equals}. */
  static class Memo {
    String text;

    Memo(String text) {
      this.text = text;
    }
  }

  static class MemoConverter implements AttributeConverter<Memo, String> {
    @Override
    public String convertToDatabaseColumn(Memo memo) {
      return memo == null ? null : memo.text.strip();
    }

    @Override
    public Memo convertToEntityAttribute(String text) {
      return text == null ? null : new Memo(text);
    }
  }

  @Embeddable
  static class History {
    String author = "shop";
    @ElementCollection List<String> notes = new ArrayList<>();
  }

  static class Audit {
    @PreUpdate
    void count(Plan plan) {
      plan.edits++;
    }
  }

  @Id String id;
  @Version Long version;
  int cents;
  int edits;

  @Convert(converter = MemoConverter.class)
  Memo memo;

  @JdbcTypeCode(SqlTypes.JSON)
  Map<String, String> metadata = new HashMap<>();

  @Embedded History history = new History();

  @OneToMany(mappedBy = "plan")
  List<Installment> installments = new ArrayList<>();

  @OneToMany(mappedBy = "plan", fetch = FetchType.EAGER)
  List<Fee> fees = new ArrayList<>();
}
