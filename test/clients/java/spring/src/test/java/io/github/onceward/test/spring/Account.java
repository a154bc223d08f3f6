package io.github.onceward.test.spring;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import jakarta.persistence.Version;
import java.time.Instant;
import org.hibernate.annotations.CreationTimestamp;

@Entity
@Table(name = "versioned_accounts")
class Account {
  @Id public String id;
  public int cents;
  @Version public Long version;
  @CreationTimestamp public Instant created;
}
