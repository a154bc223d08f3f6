package io.github.onceward.test.spring;

import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;
import java.util.List;

/** Its equals, hashCode and toString follow associations, like those of Lombok's {@code @Data}. */
@MappedSuperclass
abstract class DataEntity {
  @Id String id;

  List<?> fields() {
    return List.of(id);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof DataEntity data && fields().equals(data.fields());
  }

  @Override
  public int hashCode() {
    return fields().hashCode();
  }

  @Override
  public String toString() {
    return fields().toString();
  }
}
