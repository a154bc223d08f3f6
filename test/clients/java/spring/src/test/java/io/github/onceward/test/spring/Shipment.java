package io.github.onceward.test.spring;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.OneToOne;
import jakarta.persistence.PostLoad;
import jakarta.persistence.PrePersist;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import java.util.UUID;
import org.springframework.data.domain.Persistable;

/** An entity with an assigned id, which refers back to its invoice eagerly. */
@Entity
class Shipment implements Persistable<UUID> {
  @Id UUID id = UUID.randomUUID();
  @Version Long version;
  int parcels;

  @OneToOne(mappedBy = "shipment")
  Invoice invoice;

  @Transient private boolean isNew = true;

  @Override
  public UUID getId() {
    return id;
  }

  @Override
  public boolean isNew() {
    return isNew;
  }

  @PrePersist
  @PostLoad
  void markStored() {
    isNew = false;
  }

  public void addParcel() {
    parcels++;
  }
}
