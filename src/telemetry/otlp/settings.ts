/** Reads the standard `OTEL_*` variables without loading any code of OpenTelemetry. */

import type { Environment } from "../../config/load.ts";
import { type OtlpExporter, readOtlpExporter, type Signal, variableNames } from "./exporter.ts";
import { readResource } from "./key-values.ts";
import { readPropagation } from "./propagation.ts";
import { readSampler, type Sampling } from "./sampling.ts";
import { Variables } from "./variables.ts";

const TEMPORALITIES = ["cumulative", "delta", "lowmemory"] as const;
export type Temporality = (typeof TEMPORALITIES)[number];

const LOG_LEVELS = ["none", "error", "warn", "info", "debug", "verbose", "all"] as const;
export type SdkLogLevel = (typeof LOG_LEVELS)[number];

/** Where a signal is exported to. */
interface Exporters {
  readonly otlp: OtlpExporter | undefined;
  /** True if the signal is also written to the log. */
  readonly console: boolean;
}

interface TracesExport extends Exporters {
  readonly sampling: Sampling;
  /** True if a caller's trace continues here. */
  readonly propagated: boolean;
  /** Batch settings, under the SDK's names. */
  readonly batches: {
    readonly maxQueueSize: number;
    readonly maxExportBatchSize: number;
    readonly scheduledDelayMillis: number;
    readonly exportTimeoutMillis: number;
  };
  readonly limits: { readonly [name in keyof typeof LIMITS]?: number };
}

interface MetricsExport extends Exporters {
  readonly temporality: Temporality;
  readonly intervalMs: number;
  /** Never longer than the interval. */
  readonly timeoutMs: number;
}

/** The settings for exporting telemetry. */
export interface OtlpSettings {
  /** Undefined if this signal is not exported. */
  readonly traces: TracesExport | undefined;
  readonly metrics: MetricsExport | undefined;
  /** Attributes of this process, in addition to those that it knows itself. */
  readonly resource: Readonly<Record<string, string>>;
  /** Lowest level at which messages of the SDK are logged. */
  readonly logLevel: SdkLogLevel;
  /** Settings that are not followed as given, and what is used instead, for the log. */
  readonly ignored: readonly string[];
}

/** Limits of spans, under the SDK's names, with their variables. */
const LIMITS = {
  attributeValueLengthLimit: ["OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT", "OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT"],
  attributeCountLimit: ["OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "OTEL_ATTRIBUTE_COUNT_LIMIT"],
  eventCountLimit: ["OTEL_SPAN_EVENT_COUNT_LIMIT"],
  linkCountLimit: ["OTEL_SPAN_LINK_COUNT_LIMIT"],
  attributePerEventCountLimit: ["OTEL_EVENT_ATTRIBUTE_COUNT_LIMIT", "OTEL_ATTRIBUTE_COUNT_LIMIT"],
  attributePerLinkCountLimit: ["OTEL_LINK_ATTRIBUTE_COUNT_LIMIT", "OTEL_ATTRIBUTE_COUNT_LIMIT"],
} as const;

/** Default limit for attributes, events and links. */
const COUNT_MAX = 128;

/**
 * Reads the settings. A signal is exported if its exporter is named (`OTEL_TRACES_EXPORTER=otlp`) or an address is
 * given. Otherwise nothing is exported, unlike the specification's default, because a sidecar should not look for a
 * collector unasked.
 */
export function readOtlpSettings(environment: Environment): OtlpSettings {
  const variables = new Variables(environment);
  if (variables.flag("OTEL_SDK_DISABLED")) {
    return { traces: undefined, metrics: undefined, resource: {}, logLevel: "none", ignored: [] };
  }
  const traces = readTracesExport(variables);
  const metrics = readMetricsExport(variables);
  const resource = readResource(variables);
  const logLevel = variables.choice("OTEL_LOG_LEVEL", LOG_LEVELS, "warn");
  reportUnsupported(variables);
  return { traces, metrics, resource, logLevel, ignored: variables.reports };
}

function readTracesExport(variables: Variables): TracesExport | undefined {
  const exporters = readExporters(variables, "TRACES");
  const propagated = readPropagation(variables);
  const maxQueueSize = variables.integer("OTEL_BSP_MAX_QUEUE_SIZE", 2048, 1);
  const batches = {
    maxQueueSize,
    maxExportBatchSize: Math.min(maxQueueSize, variables.integer("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512, 1)),
    scheduledDelayMillis: variables.integer("OTEL_BSP_SCHEDULE_DELAY", 5000),
    exportTimeoutMillis: variables.timeout("OTEL_BSP_EXPORT_TIMEOUT", 30_000),
  };
  const { attributeValueLengthLimit, ...counts } = LIMITS;
  const limits = {
    ...Object.fromEntries(Object.entries(counts).map(([name, names]) => [name, variables.integer(names, COUNT_MAX)])),
    attributeValueLengthLimit: variables.integer(attributeValueLengthLimit, Number.POSITIVE_INFINITY, 1),
  };
  const sampling = readSampler(variables);
  return exporters && { ...exporters, sampling, propagated, batches, limits };
}

function readMetricsExport(variables: Variables): MetricsExport | undefined {
  const exporters = readExporters(variables, "METRICS");
  const intervalMs = variables.integer("OTEL_METRIC_EXPORT_INTERVAL", 60_000, 1);
  const timeoutMs = Math.min(intervalMs, variables.timeout("OTEL_METRIC_EXPORT_TIMEOUT", 30_000));
  const otlp = "OTEL_EXPORTER_OTLP_METRICS_";
  const temporality = variables.choice(`${otlp}TEMPORALITY_PREFERENCE`, TEMPORALITIES, "cumulative");
  const aggregation = "explicit_bucket_histogram";
  variables.choice(`${otlp}DEFAULT_HISTOGRAM_AGGREGATION`, [aggregation], aggregation);
  variables.choice("OTEL_METRICS_EXEMPLAR_FILTER", ["always_off"], "always_off");
  return exporters && { ...exporters, temporality, intervalMs, timeoutMs };
}

/** Reads where a signal is exported to; undefined if nowhere. Prometheus can scrape metrics in any case. */
function readExporters(variables: Variables, signal: Signal): Exporters | undefined {
  const isAddressed = variableNames(signal, "ENDPOINT").some((name) => variables.text(name) !== undefined);
  const known = ["otlp", "console", "none", ...(signal === "METRICS" ? ["prometheus"] : [])];
  const requested = variables.choices(`OTEL_${signal}_EXPORTER`, known, [isAddressed ? "otlp" : "none"]);
  const otlp = readOtlpExporter(variables, signal);
  const exporters = { otlp: requested.has("otlp") ? otlp : undefined, console: requested.has("console") };
  const isNone = requested.has("none") || (exporters.otlp === undefined && !exporters.console);
  return isNone ? undefined : exporters;
}

/**
 * Standard variables that are not supported, with a hint about what works instead. The first matching pattern counts.
 */
const INSTEAD: readonly (readonly [names: RegExp, instead: string])[] = [
  [/^OTEL_(EXPERIMENTAL_)?CONFIG_FILE$/, "use the other OTEL_* variables"],
  [/^OTEL_ENTITIES$/, "use OTEL_RESOURCE_ATTRIBUTES"],
  [/^OTEL_(LOGS_EXPORTER$|BLRP_|LOGRECORD_|EXPORTER_OTLP_LOGS_)/, "the log goes to stdout"],
  [/^OTEL_EXPORTER_(ZIPKIN|JAEGER)_/, "traces are exported by OTLP"],
  [/^OTEL_EXPORTER_PROMETHEUS_(HOST|PORT)$/, "/metrics is served on the ops listener"],
  // These are mostly misspelt, except variables that Kubernetes sets for a service called otel-traces.
  [/^(?!.*_(SERVICE_HOST|PORT)(_|$))OTEL_(EXPORTER|BSP|METRICS?|TRACES?|SPAN|RESOURCE|SERVICE|SDK)(_|$)/, ""],
];

/** Reports variables that are set but not supported. Call it after all supported ones have been read. */
function reportUnsupported(variables: Variables): void {
  for (const [names, instead] of INSTEAD) {
    const found = variables.unread(names);
    if (found.length > 0) variables.report(`${found.join()} is not supported${instead === "" ? "" : `: ${instead}`}`);
  }
}
