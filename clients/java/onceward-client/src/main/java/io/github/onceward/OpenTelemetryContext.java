package io.github.onceward;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;

/** Reads the current span. Loaded only if the application asks for OpenTelemetry. */
final class OpenTelemetryContext {
  private OpenTelemetryContext() {}

  static String traceparent() {
    SpanContext span = Span.current().getSpanContext();
    return span.isValid()
        ? String.join("-", "00", span.getTraceId(), span.getSpanId(), span.getTraceFlags().asHex())
        : null;
  }
}
