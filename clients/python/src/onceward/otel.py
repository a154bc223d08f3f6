"""Sends the OpenTelemetry trace context to the sidecar: `Client(traceparent=onceward.otel.traceparent)`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from opentelemetry import context
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator


def traceparent() -> str | None:
    """The W3C trace context of the current span, regardless of the application's configured propagators."""
    carrier: dict[str, str] = {}
    TraceContextTextMapPropagator().inject(carrier)
    return carrier.get("traceparent")


@contextmanager
def continued(headers: Mapping[str, str]) -> Iterator[None]:
    """Makes the W3C trace context in the headers the current one, for the duration of the block."""
    token = context.attach(TraceContextTextMapPropagator().extract(headers, context.get_current()))
    try:
        yield
    finally:
        context.detach(token)
