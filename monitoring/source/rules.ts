import { stringify } from "yaml";
import { ERRORS } from "../../src/base/errors.ts";
import { DOCS } from "../../src/proxy/http/problem.ts";
import { ACCESS } from "./access-rules.ts";
import {
  afterStartup,
  calls,
  duplicatesPerStart,
  increase,
  isOngoing,
  NAMESPACE,
  notable,
  quantile,
  rate,
  type Scope,
  SIDECAR,
  SIDECAR_NAME,
  select,
  WORKLOAD,
  webhooksRefusedShare,
  webhooksWithoutIdShare,
} from "./expressions.ts";
import { HTTP } from "./http-rules.ts";
import { INBOX } from "./inbox-rules.ts";
import { OUTBOX } from "./outbox-rules.ts";
import { RECORDS } from "./record-rules.ts";
import { REPLICATION } from "./replication-rules.ts";
import { RETRIES } from "./retry-rules.ts";
import type { Rule } from "./rule.ts";
import { withRunbook } from "./runbooks.ts";

/** The caller's mistakes, what OncewardInboxRejecting reports, and what every rolling update causes. */
const EXPECTED = ["INVALID_ARGUMENT", "UNAUTHENTICATED", "PERMISSION_DENIED", "INBOX_FULL", "SHUTTING_DOWN"];
const SERVER_ERRORS = {
  "error.type": Object.keys(ERRORS)
    .filter((code) => !EXPECTED.includes(code))
    .join("|"),
};
const CERTAIN_CONFLICTS = { "onceward.warning": "NAMESPACE_SHARED|SETTINGS_DIFFER", "onceward.certain": "true" };
const WRITES = { "onceward.transition": "begin.*|complete.*|renew|checkpoint|release" };

function looking(range: string): Scope {
  return { all: "", namespaced: "", range, kept: WORKLOAD };
}

const KEY_MISSING = select("errors", looking("15m"), { "error.type": "KEY_MISSING" });
const byNamespace = `by (${WORKLOAD}, ${NAMESPACE})`;

const EFFECTS: readonly Rule[] = [
  ...RECORDS,
  {
    name: "OncewardZombieCompletions",
    section: "an-effect-may-have-run-twice",
    measure: `sum ${byNamespace} (${increase("calls", looking("15m"), calls("Complete", "fenced", "superseded"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Attempts of {{ $labels.onceward_namespace }} completed after another had taken over",
    remedy:
      "These effects may have run twice, unless an effect row in the same transaction protects them. Lengthen or " +
      "renew the lease. Use HOLD if a duplicate is worse than a delay. Their traces link to the first attempt.",
  },
  {
    name: "OncewardSuccessAfterFailure",
    section: "an-effect-may-have-run-twice",
    measure: `sum ${byNamespace} (${increase("notableEvents", looking("15m"), notable("success_after_failure"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Effects of {{ $labels.onceward_namespace }} succeeded after their records had finished as failed",
    remedy:
      "Their callers are told that they failed, and may repeat them with new keys. The sidecar logs each record's " +
      "id and operation. Check the target for the records that were resolved as failed.",
  },
  {
    name: "OncewardRetryStorm",
    section: "callers-retry-too-much",
    // With this minimum, it takes more than one duplicate a second.
    measure: `round(${duplicatesPerStart(looking("5m"), "0.1")})`,
    comparison: ">",
    threshold: 10,
    lasts: "5m",
    severity: "warning",
    summary: "Clients in {{ $labels.onceward_namespace }} send {{ $value }} duplicates per started effect",
    remedy: "A client retries without backoff. The command shows the most retried operations and records.",
  },
  {
    name: "OncewardRecordRetried",
    section: "callers-retry-too-much",
    measure: `max ${byNamespace} (${select("topDuplicates", looking("5m"))})`,
    comparison: ">",
    threshold: 100,
    lasts: "0m",
    severity: "warning",
    summary: "One key in {{ $labels.onceward_namespace }} was retried {{ $value }} times within ten minutes",
    remedy: "A caller is in a loop, or uses one key for many effects. The command shows the key.",
  },
  {
    name: "OncewardSequenceGaps",
    section: "blocked-streams",
    measure: `sum ${byNamespace} (${rate("calls", looking("15m"), calls("Begin", "gap"))})`,
    comparison: ">",
    threshold: 0.1,
    lasts: "15m",
    severity: "info",
    summary: "Events in {{ $labels.onceward_namespace }} keep arriving out of order",
    remedy: "If an earlier event is unfinished, retry or resolve it. If it is missing or failed, resend or skip it.",
  },
  {
    name: "OncewardWebhooksRefused",
    section: "webhooks-are-rejected-or-not-recorded",
    measure: webhooksRefusedShare(looking("15m")),
    comparison: ">",
    threshold: 0.1,
    lasts: "5m",
    severity: "warning",
    summary: "More than 10% of webhooks to {{ $labels.onceward_webhook_path }} are rejected",
    remedy:
      "Usual causes are a rotated secret, clock skew or unauthorized senders. The log gives the fix for each " +
      "rejection, and webhooks.md explains secret rotation. Senders stop retrying after hours or days.",
  },
  {
    name: "OncewardWebhooksUnrecorded",
    section: "webhooks-are-rejected-or-not-recorded",
    measure: webhooksWithoutIdShare(looking("6h")),
    comparison: ">",
    threshold: 0.5,
    lasts: "5m",
    severity: "warning",
    summary: "Most webhooks to {{ $labels.onceward_webhook_path }} are unrecorded because they have no event id",
    remedy:
      "They are not deduplicated, and only the upstream receives them. Correct the path's `id` or `scheme`, then " +
      "redeliver the events that the inbox's other targets missed.",
  },
];

const STORE: readonly Rule[] = [
  {
    name: "OncewardShardDown",
    section: "calls-fail",
    measure: `min by (${WORKLOAD}, onceward_shard) (${afterStartup("shardUp", looking("5m"))})`,
    comparison: "<",
    threshold: 1,
    lasts: "1m",
    severity: "critical",
    summary: "Shard {{ $labels.onceward_shard }} is not served by every sidecar",
    remedy: "Calls for its records return UNAVAILABLE. `/readyz` and `onceward info` give the reason.",
  },
  {
    name: "OncewardLeaseNodeDown",
    section: "a-lease-node-does-not-vote",
    measure: `min by (${WORKLOAD}, onceward_node) (${afterStartup("leaseNodeUp", looking("5m"))})`,
    comparison: "<",
    threshold: 1,
    lasts: "5m",
    severity: "warning",
    summary: "Lease node {{ $labels.onceward_node }} does not vote",
    remedy: "Leases keep working while a majority votes. `onceward info` gives the reason.",
  },
  {
    name: "OncewardGapWindow",
    section: "the-store-has-lost-data",
    measure: `max by (${WORKLOAD}) (${select("gapWindows", looking("5m"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "critical",
    summary: "The store has lost acknowledged records",
    remedy:
      "Effects from the time window shown by `onceward info` may run again. The alert clears when the lost results " +
      "would have expired (`retention`).",
  },
  {
    name: "OncewardEvictedRecords",
    section: "redis-is-full",
    measure: `sum by (${WORKLOAD}, onceward_shard) (${increase("recordsEvicted", looking("10m"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "critical",
    summary: "Redis is evicting keys on shard {{ $labels.onceward_shard }}",
    remedy: "Set maxmemory-policy to noeviction and add memory. The effect of each evicted record may run twice.",
  },
  {
    name: "OncewardRestoredCompletions",
    section: "the-store-has-lost-data",
    measure: `sum ${byNamespace} (${increase("notableEvents", looking("15m"), notable("restored_completion"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Completions in {{ $labels.onceward_namespace }} restored missing records",
    remedy: "The store lost records while their attempts ran: look for a flush, a failover or an eviction.",
  },
  {
    name: "OncewardUnguardedStarts",
    section: "an-effect-may-have-run-twice",
    measure: `sum ${byNamespace} (${increase("notableEvents", looking("15m"), notable("unguarded_start"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "critical",
    summary: "Effects of {{ $labels.onceward_namespace }} run without a record, since the store is unreachable",
    remedy: "`fail_open` is set. Fix the store, or disable `fail_open` if a duplicate is worse than a failed call.",
  },
  {
    name: "OncewardConfigurationWarning",
    section: "calls-fail",
    measure:
      `sum by (${SIDECAR}) (` +
      select("warnings", looking("5m")) +
      " or " +
      select("gapWindows", looking("5m")) +
      " * 0)",
    comparison: ">",
    threshold: 0,
    lasts: "10m",
    severity: "info",
    summary: `The store of ${SIDECAR_NAME} has {{ $value }} active warnings`,
    remedy: "`onceward info` lists the warnings and their fixes.",
  },
  {
    name: "OncewardDeploymentUnsafe",
    section: "settings-differ",
    // A new pod reports a difference only after its first calls, so the last value bridges a replacement.
    measure:
      `max by (${WORKLOAD}, onceward_warning) (` +
      `last_over_time(${select("deploymentWarnings", looking("5m"), CERTAIN_CONFLICTS)}[5m])` +
      ` or ${select("gapWindows", looking("5m"))} * 0)`,
    comparison: ">",
    threshold: 0,
    lasts: "30m",
    severity: "warning",
    summary: "Sidecars of one store can repeat or lose effects: {{ $labels.onceward_warning }}",
    remedy:
      "Use a sidecar that has the metric `onceward_deployment_warnings`. Follow the procedure that its warning " +
      "links to, because a change in the wrong order can repeat effects.",
  },
  {
    name: "OncewardStoreSlow",
    section: "calls-are-slow",
    // A quiet service has too few calls for a percentile, and each may have to open a connection first.
    measure:
      `(${quantile(0.99, "storeDuration", looking("10m"), "onceward.transition", WRITES)} and ` +
      `sum by (${WORKLOAD}, onceward_transition) ` +
      `(increase(${select("storeDuration", looking("10m"), { ...WRITES, le: "[+]Inf" }, "_bucket")}[10m])) > 10)`,
    comparison: ">",
    threshold: 0.5,
    lasts: "10m",
    severity: "warning",
    summary: "The p99 store latency of {{ $labels.onceward_transition }} exceeds 500 ms",
    remedy: "Compare with the RPC latency. If both rise, the store or the network to it is slow.",
  },
  {
    name: "OncewardSweepBehind",
    section: "calls-are-slow",
    measure: `max by (${SIDECAR}) (${select("sweepLag", looking("5m"))})`,
    comparison: ">",
    threshold: 600,
    lasts: "15m",
    severity: "info",
    summary: `The sweep of expired records on ${SIDECAR_NAME} is more than ten minutes behind`,
    remedy:
      "Records expire faster than the sweep deletes them. They use disk space until it catches up. " +
      "Responses stay correct, so do not shorten the retention.",
  },
];

const PROCESS: readonly Rule[] = [
  {
    name: "OncewardSidecarDown",
    section: "calls-fail",
    // A job can have any name, so a sidecar is a target that has had these metrics. A deleted pod has no `up`.
    measure:
      `min by (${SIDECAR}) (up and on (job, ${SIDECAR}) ` +
      `last_over_time(${select("buildInfo", looking("1d"))}[1d]))`,
    comparison: "<",
    threshold: 1,
    lasts: "5m",
    severity: "critical",
    summary: `The sidecar ${SIDECAR_NAME} is stopped or cannot be scraped`,
    remedy:
      "Its clients start no effect, and its other alerts cannot fire. Read its log, and restart it. If it was " +
      "removed on purpose, remove its scrape target.",
  },
  {
    name: "OncewardErrors",
    section: "calls-fail",
    measure:
      `sum by (${WORKLOAD}) (${rate("errors", looking("5m"), SERVER_ERRORS)}) / ` +
      `clamp_min(sum by (${WORKLOAD}) (${rate("calls", looking("5m"))}), 1) * ` +
      isOngoing(`by (${WORKLOAD})`, "errors", looking("5m"), SERVER_ERRORS),
    comparison: ">",
    threshold: 0.01,
    lasts: "5m",
    severity: "critical",
    summary: "More than 1% of calls fail with a server error",
    remedy: "errors.md explains each `error_type` of onceward_errors_total. Clients start no effect after an error.",
  },
  {
    name: "OncewardKeyMissing",
    section: "calls-fail",
    // The series begins with the first error, which `increase` alone would miss.
    measure:
      `sum by (${SIDECAR}) (${KEY_MISSING} unless ${KEY_MISSING} offset 15m or ` +
      `increase(${KEY_MISSING}[15m]) or ${select("gapWindows", looking("15m"))} * 0)`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "critical",
    summary: `${SIDECAR_NAME} lacks the key of encrypted records or events`,
    remedy:
      "Their calls fail and their deliveries wait; nothing is lost. The warning names the key's id. Add that " +
      "key to ONCEWARD_ENCRYPTION_KEYS, and restart the sidecar.",
  },
  {
    name: "OncewardWaitersSaturated",
    section: "calls-are-slow",
    measure: `max by (${SIDECAR}) (${select("waiting", looking("5m"))} / ${select("waitingLimit", looking("5m"))})`,
    comparison: ">",
    threshold: 0.8,
    lasts: "5m",
    severity: "warning",
    summary: `${SIDECAR_NAME} is close to its limit of waiting calls`,
    remedy: "Above the limit, calls return IN_PROGRESS or BUSY immediately. Raise ONCEWARD_WAITERS or wait less.",
  },
  {
    name: "OncewardInFlightSaturated",
    section: "calls-are-slow",
    measure: `max by (${SIDECAR}) (${select("inFlight", looking("5m"))} / ${select("inFlightLimit", looking("5m"))})`,
    comparison: ">",
    threshold: 0.8,
    lasts: "5m",
    severity: "warning",
    summary: `${SIDECAR_NAME} is close to its limit of calls in flight`,
    remedy: "Above the limit, calls are rejected as OVERLOADED. Add sidecars, use batches or speed up the store.",
  },
];

const GROUPS = {
  ...{ "onceward effects": EFFECTS, "onceward store": STORE, "onceward process": PROCESS },
  "onceward replication": REPLICATION,
  "onceward http": HTTP,
  "onceward inbox": INBOX,
  "onceward outbox": OUTBOX,
  "onceward access": ACCESS,
  "onceward retries": RETRIES,
} as const;

export const RULES: readonly Rule[] = Object.values(GROUPS).flat().map(withRunbook);

const HEAD = "# Generated from monitoring/source/rules.ts by `npm run generate`; do not edit.\n";

/** `monitoring/prometheus-rules.yaml`. */
export function rulesFile(): string {
  const groups = Object.entries(GROUPS).map(([name, rules]) => ({ name, rules: rules.map(withRunbook).map(rendered) }));
  return HEAD + stringify({ groups }, YAML);
}

export function annotationsOf({ summary, remedy, section }: Rule) {
  return { summary, description: remedy, runbook_url: `${DOCS}/runbook.md#${section}` };
}

export const YAML = { lineWidth: 0 } as const;

function rendered(rule: Rule) {
  const { name, measure, comparison, threshold, lasts, severity } = rule;
  return {
    alert: name,
    expr: `${measure} ${comparison} ${threshold}`,
    for: lasts,
    labels: { severity },
    annotations: annotationsOf(rule),
  };
}
