/** What is asked of Prometheus, made from the names of the metrics: a renamed one is renamed here too. */

import type { Notable } from "../../src/telemetry/call-counters.ts";
import { METRICS, type MetricKey } from "../../src/telemetry/metrics.ts";
import type { CallName, OutcomeOf } from "../../src/telemetry/outcomes.ts";
import { prometheusLabel, prometheusName } from "../../src/telemetry/prometheus.ts";
import { WEBHOOK_REFUSALS } from "../../src/telemetry/webhook-counters.ts";

export const NAMESPACE = prometheusLabel("onceward.namespace");

/** The option with which a command in an alert's text selects the alert's namespace. */
export const IN_NAMESPACE = `--namespace {{ $labels.${NAMESPACE} }}`;

/** Alerts keep the Kubernetes namespace. Where Prometheus does not add that label, it has no effect. */
export const WORKLOAD = "namespace";
/** The labels of an alert about one sidecar, and that sidecar's name in the summary. */
export const SIDECAR = `${WORKLOAD}, pod, instance`;
export const SIDECAR_NAME = "{{ or $labels.pod $labels.instance }}";

/** Where a query looks: what Grafana's variables or a rule say, as matchers. */
export interface Scope {
  /** Matchers of every series, such as `job=~"$job"`; empty = none. */
  readonly all: string;
  /** The same of series that have a namespace. */
  readonly namespaced: string;
  /** How far a rate looks back. */
  readonly range: string;
  /** Labels that every aggregation keeps in addition to its own. */
  readonly kept?: string;
}

function groupedBy({ kept }: Scope, ...labels: readonly string[]): string {
  return `by (${(kept === undefined ? labels : [kept, ...labels]).join(", ")})`;
}

type Matchers = { readonly [label: string]: string };

/** A series selector; values are regular expressions. */
export function select(key: MetricKey, scope: Scope, matchers: Matchers = {}, suffix = ""): string {
  const metric = METRICS[key];
  const named: readonly string[] = metric.attributes;
  const around = named.includes("onceward.namespace") ? scope.namespaced : scope.all;
  const own = Object.entries(matchers).map(([label, value]) => `${prometheusLabel(label)}=~"${value}"`);
  const all = [...(around === "" ? [] : [around]), ...own].join(",");
  return `${prometheusName(metric)}${suffix}${all === "" ? "" : `{${all}}`}`;
}

export function rate(key: MetricKey, scope: Scope, matchers: Matchers = {}): string {
  return `rate(${select(key, scope, matchers)}[${scope.range}])`;
}

export function increase(key: MetricKey, scope: Scope, matchers: Matchers = {}): string {
  return `increase(${select(key, scope, matchers)}[${scope.range}])`;
}

export function quantile(q: number, key: MetricKey, scope: Scope, by: string, matchers: Matchers = {}): string {
  const buckets = `rate(${select(key, scope, matchers, "_bucket")}[${scope.range}])`;
  return `histogram_quantile(${q}, sum ${groupedBy(scope, "le", prometheusLabel(by))} (${buckets}))`;
}

export function calls<Call extends CallName>(call: Call, ...outcomes: readonly OutcomeOf<Call>[]): Matchers {
  return { "onceward.call": call, ...(outcomes.length > 0 && { "onceward.outcome": outcomes.join("|") }) };
}

export function notable(event: Notable): Matchers {
  return { "onceward.event": event };
}

/** Begins that found their effect begun or done. */
export const DUPLICATES = calls("Begin", "replay", "in_progress", "mismatch", "unresolved", "backing_off");

/** Share of the asked-for effects that were done already: what the sidecar is for. */
export function hitRate(scope: Scope): string {
  const replays = `sum(${rate("calls", scope, calls("Begin", "replay"))})`;
  return `${replays} / (sum(${rate("starts", scope)}) + ${replays})`;
}

/** Duplicates for each attempt that starts. Fewer starts per second than `startsMin` count as that many. */
export function duplicatesPerStart(scope: Scope, startsMin = "1 / 3600"): string {
  const by = groupedBy(scope, NAMESPACE);
  const starts = `sum ${by} (${rate("starts", scope)})`;
  return `sum ${by} (${rate("calls", scope, DUPLICATES)}) / clamp_min(${starts}, ${startsMin})`;
}

/** The count is of the whole store, and every sidecar of it has one: the highest is told. */
export function unfinished(scope: Scope, states: string): string {
  const by = groupedBy(scope, NAMESPACE, prometheusLabel("onceward.state"));
  return `max ${by} (${select("unfinished", scope, { "onceward.state": states })})`;
}

/** Keeps a count of the store's records while the sidecar that reported it restarts, and counts again. */
export function acrossRestarts(selector: string, shift = ""): string {
  return `last_over_time(${selector}[10m]${shift})`;
}

/** Each sidecar's count of held records. */
export function heldBySidecar(scope: Scope, shift = ""): string {
  return acrossRestarts(select("held", scope), shift);
}

/** @param shift such as ` offset 30m` */
export function held(scope: Scope, shift = ""): string {
  return `max ${groupedBy(scope, NAMESPACE)} (${heldBySidecar(scope, shift)})`;
}

/** Records that became held, for each attempt that started. Fewer starts than `startsMin` count as that many. */
export function heldShare(scope: Scope, startsMin: number): string {
  const starts = `sum ${groupedBy(scope, NAMESPACE)} (${increase("starts", scope)})`;
  // A namespace that was not counted before may have had its records for long, so it needs starts to match them.
  const added = `${held(scope)} - ${held(scope, ` offset ${scope.range}`)} or (${held(scope)} <= ${starts})`;
  return `(${added}) / clamp_min(${starts}, ${startsMin})`;
}

/** Attempts that were taken over or left unknown, for each that started. Fewer than `startsMin` count as that many. */
export function unknownShare(scope: Scope, startsMin = 1): string {
  const by = groupedBy(scope, NAMESPACE);
  const takenOver = `sum ${by} (${increase("notableEvents", scope, notable("takeover"))})`;
  const unknown = select("unfinished", scope, { "onceward.state": "unknown" });
  const left = `clamp_min(max ${by} (delta(${unknown}[${scope.range}])), 0)`;
  const starts = `clamp_min(sum ${by} (${increase("starts", scope)}), ${startsMin})`;
  return `(${takenOver} + (${left} or ${takenOver} * 0)) / ${starts}`;
}

/** 1 while a counter still increases, else 0. As a factor, it ends an alert's timer soon after a short burst. */
export function isOngoing(by: string, key: MetricKey, scope: Scope, matchers: Matchers): string {
  return `(sum ${by} (${increase(key, { ...scope, range: "2m" }, matchers)}) > bool 0)`;
}

/** Leaves out the sidecars that are still connecting. During a rolling update there may always be one. */
export function afterStartup(key: MetricKey, scope: Scope): string {
  return `${select(key, scope)} unless on (job, instance) ${select("uptime", scope)} < 10`;
}

/** Share of the deliveries of webhooks that are refused. A single one is no share: anybody may send it. */
export function webhooksRefusedShare(scope: Scope): string {
  const by = groupedBy(scope, prometheusLabel("onceward.webhook.path"));
  const refused = { "onceward.webhook.result": Object.keys(WEBHOOK_REFUSALS).join("|") };
  const all = `clamp_min(sum ${by} (${increase("webhooks", scope)}), 10)`;
  const sum = (matchers?: Matchers) => `sum ${by} (${increase("webhooks", scope, matchers)})`;
  // A Basic challenge is a rejection only if no second request follows.
  const unanswered = `clamp_min(2 * ${sum({ "onceward.webhook.result": "challenged" })} - ${sum()}, 0)`;
  return `(${sum(refused)} + ${unanswered} or ${sum(refused)}) / ${all}`;
}

/** The share of a path's verified webhooks that had no event id. One or two, such as a ping, stay below a half. */
export function webhooksWithoutIdShare(scope: Scope): string {
  const by = groupedBy(scope, prometheusLabel("onceward.webhook.path"));
  const verified = { "onceward.webhook.result": "taken|queued|failed|duplicate|stale|postponed|unrecorded" };
  const all = `clamp_min(sum ${by} (${increase("webhooks", scope, verified)}), 5)`;
  return `sum ${by} (${increase("webhooksWithoutId", scope)}) / ${all}`;
}
