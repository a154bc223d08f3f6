/** Writes exported data to the log, so that it can be seen without a collector. */
import { SpanKind, SpanStatusCode } from "@opentelemetry/api";
import { DataPointType, type PushMetricExporter } from "@opentelemetry/sdk-metrics";
import type { ReadableSpan, SpanExporter } from "@opentelemetry/sdk-trace";
import type { Logger } from "../logger.ts";

const DONE = { code: 0 };
const NOTHING_KEPT = { forceFlush: async () => {}, shutdown: async () => {} };

export function logSpans(logger: Logger): SpanExporter {
  return {
    ...NOTHING_KEPT,
    export(spans, done) {
      for (const span of spans) logger.info(toLogFields(span), "a span");
      done(DONE);
    },
  };
}

export function logMetrics(logger: Logger): PushMetricExporter {
  return {
    ...NOTHING_KEPT,
    export({ scopeMetrics }, done) {
      for (const { descriptor, dataPointType, dataPoints } of scopeMetrics.flatMap(({ metrics }) => metrics)) {
        const kind = DataPointType[dataPointType].toLowerCase();
        const points = dataPoints.map(({ attributes, value }) => ({ ...attributes, value }));
        logger.info({ name: descriptor.name, kind, unit: descriptor.unit, points }, "a metric");
      }
      done(DONE);
    },
  };
}

function toLogFields(span: ReadableSpan) {
  const { traceId, spanId } = span.spanContext();
  const [seconds, nanos] = span.duration;
  return {
    name: span.name,
    kind: SpanKind[span.kind].toLowerCase(),
    trace_id: traceId,
    span_id: spanId,
    parent_id: span.parentSpanContext?.spanId,
    duration_ms: seconds * 1000 + nanos / 1e6,
    failed: span.status.code === SpanStatusCode.ERROR,
    attributes: span.attributes,
    links: span.links.map(({ context }) => `${context.traceId}-${context.spanId}`),
    events: span.events.map(({ name }) => name),
  };
}
