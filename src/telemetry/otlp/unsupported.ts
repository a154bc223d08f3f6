import type { Variables } from "./variables.ts";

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
export function reportUnsupported(variables: Variables): void {
  for (const [names, instead] of INSTEAD) {
    const found = variables.unread(names);
    if (found.length > 0) variables.report(`${found.join()} is not supported${instead === "" ? "" : `: ${instead}`}`);
  }
}
