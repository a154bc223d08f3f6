"""Sends the OpenTelemetry trace context to the sidecar: `Client(traceparent=onceward.otel.traceparent)`."""

from __future__ import annotations

from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator


def traceparent() -> str | None:
    """The W3C trace context of the current span, regardless of the application's configured propagators."""
    carrier: dict[str, str] = {}
    TraceContextTextMapPropagator().inject(carrier)
    return carrier.get("traceparent")
