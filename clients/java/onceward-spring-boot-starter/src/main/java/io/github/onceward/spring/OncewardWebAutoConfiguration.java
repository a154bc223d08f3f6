package io.github.onceward.spring;

import io.github.onceward.Onceward;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.http.HttpServletRequest;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.util.AntPathMatcher;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.handler.MappedInterceptor;
import org.springframework.web.util.UrlPathHelper;

/** Registers the Idempotency-Key filter, and maps the client's exceptions to HTTP statuses. */
@AutoConfiguration(after = OncewardAutoConfiguration.class)
@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
public class OncewardWebAutoConfiguration {
  /** A registration has the lowest precedence by default, so it runs after Spring Security. */
  @Bean
  @ConditionalOnProperty(name = "onceward.filter.enabled", matchIfMissing = true)
  @ConditionalOnMissingBean(
      value = IdempotencyKeyFilter.class,
      parameterizedContainer = FilterRegistrationBean.class)
  FilterRegistrationBean<IdempotencyKeyFilter> oncewardFilter(
      Onceward client, OncewardProperties properties, ObjectProvider<KeyScope> scopes) {
    OncewardProperties.FilterProperties options = properties.filter();
    KeyScope scope = scopes.getIfAvailable(() -> HttpServletRequest::getRemoteUser);
    AntPathMatcher matcher = new AntPathMatcher();
    IdempotencyKeyFilter.Builder filter =
        IdempotencyKeyFilter.builder(client, scope::of)
            .onAmbiguous(options.ambiguous())
            .ambiguousOn(options.ambiguousOn())
            .retryOn(options.retryOn())
            .bodyMemory(options.bodyMemory().toBytes())
            .repeatableIf(request -> {
              String path = UrlPathHelper.defaultInstance.getPathWithinApplication(request);
              return options.repeatablePaths().stream()
                  .anyMatch(pattern -> matcher.match(pattern, path));
            });
    if (options.retryWindow() != null) {
      filter.options(once -> once.retryWindow(options.retryWindow()));
    }
    if (options.required()) {
      filter.required();
    }
    return new FilterRegistrationBean<>(filter.build());
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(HandlerExceptionResolver.class)
  static class Mvc {
    @Bean
    HandlerExceptionResolver oncewardExceptionResolver() {
      return new NotRunResolver();
    }

    @Bean
    DatabaseErrors oncewardDatabaseErrors() {
      return new DatabaseErrors();
    }

    @Bean
    MappedInterceptor oncewardAttemptInterceptor(DatabaseErrors errors) {
      return new MappedInterceptor(null, errors);
    }
  }
}
