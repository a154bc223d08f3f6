package shop;

import java.net.URI;
import java.util.Objects;
import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Converts {@code postgres://user:password@host/database}, which JDBC does not accept. */
@Configuration
class Database {
  @Bean
  DataSource dataSource(@Value("${DATABASE_URL}") URI url) {
    // getUserInfo() returns null for a host with an underscore, such as shop_db.
    String authority = Objects.requireNonNullElse(url.getAuthority(), "");
    String[] login = authority.substring(0, Math.max(0, authority.lastIndexOf('@'))).split(":", 2);
    return DataSourceBuilder.create()
        .url(url.toString().replaceFirst("^\\w+://([^/]*@)?", "jdbc:postgresql://"))
        .username(login[0])
        .password(login.length > 1 ? login[1] : null)
        .build();
  }
}
