import { code, type Row, table } from "../../scripts/support/markdown.ts";
import { REJECTIONS } from "../../src/telemetry/access.ts";
import { NOTABLE } from "../../src/telemetry/call-counters.ts";
import { HTTP_ANSWERS } from "../../src/telemetry/http-counters.ts";
import { ACCEPT_RESULTS, DELIVERY_RESULTS } from "../../src/telemetry/inbox-metrics.ts";
import { ATTRIBUTES, METRICS, type Metric } from "../../src/telemetry/metrics.ts";
import { prometheusLabel, prometheusName } from "../../src/telemetry/prometheus.ts";
import { EVENTS, SPAN_ATTRIBUTES, SPANS } from "../../src/telemetry/spans.ts";
import { WEBHOOK_RESULTS } from "../../src/telemetry/webhook-counters.ts";
import { SIDECAR_NAME } from "./expressions.ts";
import { metricGroups } from "./metric-groups.ts";
import { QUESTIONS } from "./questions.ts";
import type { Rule } from "./rule.ts";
import { RULES } from "./rules.ts";

/** The variables of OpenTelemetry that are supported. */
const VARIABLES = {
  OTEL_EXPORTER_OTLP_ENDPOINT:
    "enables traces and metrics; `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` and `…_METRICS_ENDPOINT` enable one signal",
  OTEL_TRACES_EXPORTER:
    "`otlp` enables traces without an endpoint, `console` logs them, `none` disables them. `OTEL_METRICS_EXPORTER` " +
    "works the same way; its value `prometheus` means `/metrics`, which is always served",
  OTEL_EXPORTER_OTLP_PROTOCOL: "`http/protobuf` (default), `grpc` or `http/json`; can also be set per signal",
  "OTEL_EXPORTER_OTLP_*":
    "standard headers, timeout, compression, certificates and `INSECURE`, for both signals or one",
  OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE:
    "`cumulative` (default), or `delta` and `lowmemory` for backends that expect deltas",
  OTEL_TRACES_SAMPLER: "standard; [Traces](../traces.md) says which to choose",
  OTEL_PROPAGATORS: "`tracecontext` (default) continues the client's trace and passes it upstream; `none` does neither",
  OTEL_SERVICE_NAME: "defaults to `onceward`; `OTEL_RESOURCE_ATTRIBUTES` is supported too",
  "OTEL_BSP_*": "standard, as are `OTEL_METRIC_EXPORT_*` and the limits `OTEL_SPAN_*` and `OTEL_ATTRIBUTE_*`",
  OTEL_LOG_LEVEL: "minimum level of the SDK's own log messages; `warn` by default",
  OTEL_SDK_DISABLED: "`true` turns everything off",
} as const;

export function metricsPage(): string {
  const groups = metricGroups();
  return `# Metrics, traces, logs

Generated from \`src/telemetry/metrics.ts\` and \`monitoring/source\` by \`npm run generate\`; do not edit.

[Metrics](#metrics) lists the metrics by topic, and [Alerts](#alerts) names the metrics behind each alert.

The ops listener, \`ONCEWARD_OPS_LISTEN\`, serves over HTTP:

| path | reports |
|---|---|
| \`/livez\` | whether the process is alive; never depends on the store |
| \`/readyz\` | whether the store is available and, if not, why |
| \`/metrics\` | the metrics below, for Prometheus |

To export traces and metrics by OTLP as well, set the standard OpenTelemetry variables. Without them, the
OpenTelemetry SDK is not loaded.

${namesTable(["variable", "effect"], VARIABLES)}

An unsupported variable or value is logged at startup, along with the fallback.

A slow or unavailable collector never delays or fails a call: spans wait in a bounded queue and are dropped when it is
full. A Grafana dashboard and Prometheus alerts are in [monitoring](../../monitoring/README.md).

## Common queries

${table(["question", "PromQL"], QUESTIONS.map(questionRow))}

## Metrics

${groups.map(([title]) => `* [${title}](#${anchorOf(title)})`).join("\n")}

${groups.map(groupSection).join("\n")}
## Counting unfinished records

Each sidecar counts the unfinished records of up to 1,000 namespaces in the background, whether or not it has served
them. In a shared store, it therefore reports other services' namespaces too. Beyond the first 100, a namespace has
series only once it has had an unfinished record or a blocked stream. A namespace's name is stored a second after its
first Begin, or later if hundreds are new. A shutdown waits up to 8 s for the names, and logs any that are left. If the
name was not stored, the namespace is counted only after its next Begin.

A count starts every 20 s (80 s on a Redis Cluster), and reads at most five pages of 200 records a second. With 1,000
namespaces of one held record each, a count takes about 210 s. It uses about 1% of a core in the sidecar, 0.3% in Redis
or 0.7% in PostgreSQL, and \`/metrics\` has 11,000 series in 1 MB. These are the processes' CPU times in \`/proc\` over
160 s without calls, on a 2 GHz Xeon.

## Attributes

In Prometheus, dots become underscores: \`onceward.namespace\` is
\`${prometheusLabel("onceward.namespace")}\`. The namespace is the only attribute that
clients control. No metric or span contains a key or a payload; for logs, see [Stored data](data.md#logs).

${namesTable(["attribute", "meaning"], ATTRIBUTES)}

\`onceward.event\` is one of:

${namesTable(["event", "meaning"], NOTABLE)}

\`onceward.rejection\` is one of:

${namesTable(["reason", "meaning"], REJECTIONS)}

\`onceward.webhook.result\` is one of:

${namesTable(["result", "meaning"], WEBHOOK_RESULTS)}

\`onceward.inbox.result\` is one of these in \`onceward.inbox.events\`:

${namesTable(["result", "meaning"], ACCEPT_RESULTS)}

In \`onceward.inbox.deliveries\` it is one of:

${namesTable(["result", "meaning"], DELIVERY_RESULTS)}

\`onceward.http.answer\` is one of:

${namesTable(["value", "meaning"], HTTP_ANSWERS)}

## Traces

* Each RPC has a span named after it; a Session has one span per call. Each store operation is a child span.
* A record stores the W3C trace context of its first attempt: the sidecar's span if it was sampled, otherwise the
  client's. The spans of later Begins, late completions and Gets link to that context.
* A call that waits has the events \`${EVENTS.waitStarted}\` and \`${EVENTS.waitEnded}\`.
* A batch is one span, with a link for each duplicate, up to 100.
* Each inbox delivery starts a trace, linked to the span that accepted the event: \`${SPANS.accept}\` or Enqueue.
  It is sampled like that span. Without a span of its own, it forwards the event's \`traceparent\` to the target, unless
  \`OTEL_PROPAGATORS\` is \`none\`.
* In a topic of the outbox, one trace has the row's \`traceparent\`, \`${SPANS.relay}\` and each delivery.
* Only server errors mark an RPC's span as failed. Client errors just set \`rpc.status_code\` and \`error.type\`.
* \`OTEL_RESOURCE_ATTRIBUTES\` identifies the workload. The charts set \`k8s.pod.name\` and
  \`k8s.namespace.name\` in it.

### Proxied requests

Each request to the [guard](../guard.md) or a [webhook](../webhooks.md) path is one trace, sampled as a whole.
This includes
replays, rejected requests and requests that pass unguarded.

\`\`\`text
POST /orders/{id}/refunds                   server span: the method and the route's configured path
├─ onceward.v1.IdempotencyService/Begin
├─ POST                                     client span: the upstream call
└─ onceward.v1.IdempotencyService/Complete
\`\`\`

* The upstream receives the client span's \`traceparent\`. If the request is not sampled, or with
  \`OTEL_PROPAGATORS=none\`, it receives the client's headers unchanged.
* A 5xx or an incomplete response marks both HTTP spans as failed. A 4xx marks only the client span.
* The spans of a WebSocket end with the handshake.

### Span attributes

${namesTable(["attribute", "meaning"], SPAN_ATTRIBUTES)}

## Alerts

A warning or critical alert about records means that a person has something to decide. Those alerts keep a sidecar's
last count for ten minutes, so a restart does not end them.

Every alert keeps the \`namespace\` label, which the chart's PodMonitors set to the Kubernetes namespace. An alert
about one sidecar also keeps \`pod\` and \`instance\`, and its summary names the pod, or the instance if there is no
\`pod\` label. If you collect metrics another way, add these labels there. Each alert's \`runbook_url\` annotation
links to its procedure in the [runbook](../runbook.md).

The metrics column lists every metric in the alert's expression. Some expressions read \`onceward_gap_windows\` only to
get a zero for a sidecar that has no other matching series.

${table(["alert", "severity", "when", "metrics", "what to do"], RULES.map(alertRow))}
`;
}

function groupSection([title, metrics]: readonly [string, readonly Metric[]]): string {
  return `### ${title}\n\n${metrics.map(metricSection).join("\n")}`;
}

function metricSection(metric: Metric): string {
  const { name, kind, unit, meaning, attributes, bounds } = metric;
  const by = attributes.length === 0 ? "" : ` Attributes: ${attributes.map((one) => `\`${one}\``).join(", ")}.`;
  const buckets = bounds === undefined ? "" : ` Buckets: ${bounds.join(", ")}.`;
  const scraped = prometheusName(metric);
  return `#### \`${name}\`\n${kind}, \`${unit}\`; in Prometheus \`${scraped}\`. ${meaning}${by}${buckets}\n`;
}

function namesTable(header: Row, meanings: Readonly<Record<string, string>>): string {
  const rows = Object.entries(meanings).map(([name, meaning]) => [code(name), meaning]);
  return table(header, rows);
}

function questionRow([question, expression]: (typeof QUESTIONS)[number]): Row {
  return [question, code(expression)];
}

function alertRow(rule: Rule): Row {
  const { name, section, severity, summary, remedy } = rule;
  const alert = `[${code(name)}](../runbook.md#${section})`;
  const metrics = metricsOf(rule).map((metric) => `[${code(prometheusName(metric))}](#${anchorOf(metric.name)})`);
  return [alert, severity, withPlaceholders(summary), metrics.join(", "), withPlaceholders(remedy)];
}

/** The metrics that an alert's expression reads. A histogram appears there with a suffix such as `_bucket`. */
function metricsOf({ name, measure }: Rule): Metric[] {
  const metrics = Object.values(METRICS).filter((metric) =>
    new RegExp(`\\b${prometheusName(metric)}(_bucket|_count|_sum)?\\b`).test(measure),
  );
  if (metrics.length === 0) throw new Error(`the expression of ${name} reads no known metric: ${measure}`);
  return metrics;
}

/** The anchor that GitHub gives a heading. */
function anchorOf(heading: string): string {
  const words = heading.toLowerCase().replace(/[^\w -]/g, "");
  return words.replaceAll(" ", "-");
}

/** Shows each value of a Prometheus template as `<name>`, and leaves out the queries that look values up. */
function withPlaceholders(template: string): string {
  const text = template
    .replaceAll(SIDECAR_NAME, "<pod>")
    .replace(/\{\{ (?:\$labels\.|\.Labels\.|\$)(?:onceward_(?:inbox_)?)?(\w+) \}\}/g, "<$1>")
    .replace(/\{\{ (?:range .*?|end) \}\}/g, "");
  if (text.includes("{{")) throw new Error(`withPlaceholders does not know a template action in: ${text}`);
  return text;
}
