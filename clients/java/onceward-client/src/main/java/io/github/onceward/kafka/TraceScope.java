package io.github.onceward.kafka;

import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Supplier;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;

/** Makes a record's trace the current one, if the application has OpenTelemetry. */
final class TraceScope {
  private static final boolean HAS_OPENTELEMETRY =
      TraceScope.class.getResource("/io/opentelemetry/api/trace/Span.class") != null;

  private TraceScope() {}

  static <T> T within(Headers headers, Supplier<T> work) {
    return HAS_OPENTELEMETRY ? Propagation.within(headers, work) : work.get();
  }

  private static final class Propagation implements TextMapGetter<Headers> {
    static <T> T within(Headers headers, Supplier<T> work) {
      return W3CTraceContextPropagator.getInstance()
          .extract(Context.root(), headers, new Propagation())
          .wrapSupplier(work)
          .get();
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
