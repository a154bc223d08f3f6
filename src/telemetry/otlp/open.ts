import { DiagLogLevel, diag } from "@opentelemetry/api";
import { defaultResource, resourceFromAttributes } from "@opentelemetry/resources";
import { type Clock, monotonicMs } from "../../base/clock.ts";
import { systemRandom, uniqueId } from "../../base/random.ts";
import { truncateUtf8 } from "../../base/text.ts";
import { sleep } from "../../base/wait.ts";
import type { Logger } from "../logger.ts";
import type { MetricsReader } from "../metric-snapshot.ts";
import type { Tracer } from "../tracing.ts";
import type { Protocol } from "./exporter.ts";
import { logMetrics, logSpans } from "./log-exporters.ts";
import { metricProducer } from "./metrics.ts";
import { createSampler } from "./sampler.ts";
import type { OtlpSettings, SdkLogLevel } from "./settings.ts";
import { otlpTracer } from "./tracer.ts";

/** Interval in which problems with the collector are logged at most once, ms. Callers are not affected by them. */
const PROBLEM_LOG_MS = 60_000;
const MESSAGE_BYTES_MAX = 500;
/**
 * Longest time for sending the last spans and metrics, ms, so that a hanging collector does not delay the end of the
 * process.
 */
const FLUSH_MS_MAX = 1000;

interface Deps {
  readonly settings: OtlpSettings;
  readonly version: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The running export. */
export interface OtlpExport {
  /** Undefined if traces are not exported. */
  readonly tracer: Tracer | undefined;
  /** Starts to push the metrics that `read` returns, if metrics are exported. */
  pushMetrics(read: MetricsReader): Promise<void>;
  /** Sends what is left, within a bounded time. */
  close(): Promise<void>;
}

/**
 * Starts OpenTelemetry's SDK with the settings from the standard variables. Spans and metrics are sent in the
 * background from a queue of fixed size. If the queue is full they are dropped, and no call ever waits.
 */
export async function openOtlpExport(deps: Deps): Promise<OtlpExport> {
  const { version, logger } = deps;
  const { traces, metrics } = deps.settings;
  const logLevel = DiagLogLevel[deps.settings.logLevel.toUpperCase() as Uppercase<SdkLogLevel>];
  diag.setLogger(sdkLogger(logger), { logLevel });
  const own = { "service.name": "onceward", "service.version": version, "service.instance.id": uniqueId() };
  const resource = defaultResource().merge(resourceFromAttributes({ ...own, ...deps.settings.resource }));
  const closing: Array<() => Promise<void>> = [];
  let tracer: Tracer | undefined;
  if (traces !== undefined) {
    const { AlwaysOnSampler, BatchSpanProcessor, SimpleSpanProcessor, TracerProvider } = await import(
      "@opentelemetry/sdk-trace"
    );
    const { otlp, batches, limits: spanLimits } = traces;
    const provider = new TracerProvider({
      resource,
      spanLimits,
      sampler: new AlwaysOnSampler(), // calls that are not sampled have been excluded before
      spanProcessors: [
        ...(otlp === undefined
          ? []
          : [new BatchSpanProcessor({ exporter: await spanExporter(otlp.protocol), ...batches })]),
        ...(traces.console ? [new SimpleSpanProcessor({ exporter: logSpans(logger) })] : []),
      ],
    });
    closing.push(() => provider.shutdown());
    const samples = createSampler(traces.sampling, systemRandom);
    tracer = otlpTracer(provider.getTracer("onceward", version), { samples, propagated: traces.propagated });
  }
  return {
    tracer,
    async pushMetrics(read) {
      if (metrics === undefined) return;
      const { MeterProvider, PeriodicExportingMetricReader } = await import("@opentelemetry/sdk-metrics");
      const scope = { name: "onceward", version };
      const { otlp, intervalMs: exportIntervalMillis, timeoutMs: exportTimeoutMillis } = metrics;
      const exporters = [
        ...(otlp === undefined ? [] : [[await metricExporter(otlp.protocol), metrics.temporality] as const]),
        ...(metrics.console ? [[logMetrics(logger), "cumulative"] as const] : []),
      ];
      const readers = exporters.map(([exporter, temporality]) => {
        const metricProducers = [metricProducer({ read, clock: deps.clock, resource, scope, temporality })];
        return new PeriodicExportingMetricReader({
          exporter,
          metricProducers,
          exportIntervalMillis,
          exportTimeoutMillis,
        });
      });
      const provider = new MeterProvider({ resource, readers });
      closing.push(() => provider.shutdown());
    },
    async close() {
      const flushed = Promise.allSettled(closing.splice(0).map((close) => close()));
      await Promise.race([flushed, sleep(FLUSH_MS_MAX)]);
    },
  };
}

/** Loads an exporter. It reads its address, headers, time-out, compression and certificates from the environment. */
async function spanExporter(protocol: Protocol) {
  switch (protocol) {
    case "grpc":
      return new (await import("@opentelemetry/exporter-trace-otlp-grpc")).OTLPTraceExporter();
    case "http/protobuf":
      return new (await import("@opentelemetry/exporter-trace-otlp-proto")).OTLPTraceExporter();
    case "http/json":
      return new (await import("@opentelemetry/exporter-trace-otlp-http")).OTLPTraceExporter();
  }
}

async function metricExporter(protocol: Protocol) {
  // This only concerns instruments of the SDK, of which there are none.
  const options = { temporalityPreference: 1 };
  switch (protocol) {
    case "grpc":
      return new (await import("@opentelemetry/exporter-metrics-otlp-grpc")).OTLPMetricExporter(options);
    case "http/protobuf":
      return new (await import("@opentelemetry/exporter-metrics-otlp-proto")).OTLPMetricExporter(options);
    case "http/json":
      return new (await import("@opentelemetry/exporter-metrics-otlp-http")).OTLPMetricExporter(options);
  }
}

/** Logs messages of OpenTelemetry's SDK; problems at most once in a while. */
function sdkLogger(logger: Logger) {
  let suppressed = 0;
  let quietUntil = 0;
  const logProblem = (...parts: readonly unknown[]) => {
    const now = monotonicMs();
    if (now < quietUntil) {
      suppressed++;
      return;
    }
    // A collector's reason is a further string. Objects are left out, because they may hold the exporter's headers.
    const message = parts.filter((part) => typeof part === "string").join(" ");
    logger.warn({ cause: truncateUtf8(message, MESSAGE_BYTES_MAX), heldBack: suppressed }, "telemetry export failed");
    suppressed = 0;
    quietUntil = now + PROBLEM_LOG_MS;
  };
  const logMessage = (message: string) =>
    logger.info({ word: truncateUtf8(message, MESSAGE_BYTES_MAX) }, "OpenTelemetry SDK message");
  return { error: logProblem, warn: logProblem, info: logMessage, debug: logMessage, verbose: logMessage };
}
