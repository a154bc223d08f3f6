package io.github.onceward.kafka;

import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;

/** Makes a record's trace the current one, if the application has OpenTelemetry. */
final class TraceScope {
  private static final boolean HAS_OPENTELEMETRY =
      TraceScope.class.getResource("/io/opentelemetry/api/trace/Span.class") != null;

  private TraceScope() {}

  interface Work<T, X extends Exception> {
    T run() throws X;
  }

  static <T, X extends Exception> T within(Headers headers, Work<T, X> work) throws X {
    return HAS_OPENTELEMETRY ? Propagation.within(headers, work) : work.run();
  }

  private static final class Propagation implements TextMapGetter<Headers> {
    static <T, X extends Exception> T within(Headers headers, Work<T, X> work) throws X {
      Scope scope =
          W3CTraceContextPropagator.getInstance()
              .extract(Context.root(), headers, new Propagation())
              .makeCurrent();
      try (scope) {
        return work.run();
      }
    }

    @Override
    @SuppressWarnings("deprecation") // Abstract in older versions.
    public Iterable<String> keys(Headers headers) {
      return List.of("traceparent", "tracestate");
    }

    @Override
    public String get(Headers headers, String name) {
      Header header = headers.lastHeader(name);
      return header == null || header.value() == null
          ? null
          : new String(header.value(), StandardCharsets.UTF_8);
    }
  }
}
