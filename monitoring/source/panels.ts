/** What the dashboard shows: a row for each question that an operator comes with. */

import { ACCESS } from "./access-panels.ts";
import {
  calls,
  DUPLICATES,
  duplicatesPerStart,
  held,
  hitRate,
  NAMESPACE,
  notable,
  quantile,
  rate,
  select,
  unfinished,
} from "./expressions.ts";
import { INBOX, OUTBOX } from "./inbox-panels.ts";
import { HERE, type Panel, perSecond, query } from "./panel.ts";
import { RETRIES } from "./retry-panels.ts";

const OUTCOME = "onceward_outcome";

const GOLDEN: readonly Panel[] = [
  {
    title: "Calls",
    meaning: "Calls that returned an outcome. Each item of a batch or Session counts as one call.",
    unit: "reqps",
    queries: [perSecond("onceward_call", "calls", HERE)],
  },
  {
    title: "Errors",
    meaning: "Failed calls by reason. INVALID_ARGUMENT is a client error; the others are server errors.",
    unit: "reqps",
    queries: [perSecond("error_type", "errors", HERE)],
  },
  {
    title: "RPC latency, p99",
    meaning: "From request arrival to response, including waits.",
    unit: "s",
    queries: [query(quantile(0.99, "rpcDuration", HERE, "rpc.method"), "{{rpc_method}}")],
  },
  {
    title: "Store latency, p50 and p99",
    meaning: "The rest of the RPC latency is sidecar processing or waiting.",
    unit: "s",
    queries: [
      query(quantile(0.5, "storeDuration", HERE, "onceward.transition"), "{{onceward_transition}} p50"),
      query(quantile(0.99, "storeDuration", HERE, "onceward.transition"), "{{onceward_transition}} p99"),
    ],
  },
  {
    title: "In flight",
    meaning: "Calls in flight. At the limit, further calls are rejected as OVERLOADED.",
    unit: "short",
    queries: [
      query(`sum(${select("inFlight", HERE)})`, "in flight"),
      query(`sum(${select("inFlightLimit", HERE)})`, "limit"),
    ],
  },
  {
    title: "Event loop and CPU",
    meaning: "Near 1, the process is saturated: each process has one event loop.",
    unit: "percentunit",
    queries: [
      query(`max by (instance) (${select("eventLoop", HERE)})`, "{{instance}} event loop"),
      query(`sum by (instance) (${rate("cpuTime", HERE)})`, "{{instance}} CPU"),
    ],
  },
];

const IDEMPOTENCY: readonly Panel[] = [
  {
    title: "Replay ratio",
    meaning: "Replays as a share of starts and replays: effects that would have run twice.",
    unit: "percentunit",
    kind: "stat",
    width: 4,
    queries: [query(hitRate(HERE))],
  },
  {
    title: "Begins by outcome",
    meaning: "started: runs now; replay: already done; in_progress: running elsewhere; unresolved: needs an operator.",
    unit: "reqps",
    width: 10,
    queries: [perSecond(OUTCOME, "calls", HERE, calls("Begin"))],
  },
  {
    title: "Duplicates per start",
    meaning: "A value far above 1 means that a client retries without backoff.",
    unit: "short",
    width: 10,
    queries: [query(duplicatesPerStart(HERE), `{{${NAMESPACE}}}`)],
  },
  {
    title: "Duplicates by namespace",
    meaning: "Begin calls whose effect had already started or finished.",
    unit: "reqps",
    queries: [perSecond(NAMESPACE, "calls", HERE, DUPLICATES)],
  },
  {
    title: "Most retried record",
    meaning: "Duplicates of one key within five to ten minutes. `onceward stats` shows the key.",
    unit: "short",
    queries: [query(`max by (${NAMESPACE}) (${select("topDuplicates", HERE)})`, `{{${NAMESPACE}}}`)],
  },
  {
    title: "Rejected during backoff",
    meaning: "Begin calls that arrived before a failed attempt's backoff expired.",
    unit: "reqps",
    queries: [perSecond(NAMESPACE, "calls", HERE, calls("Begin", "backing_off"))],
  },
];

const CRASHES: readonly Panel[] = [
  {
    title: "Attempts by number",
    meaning: "Numbers above 1 are retries.",
    unit: "reqps",
    queries: [perSecond("onceward_attempt", "starts", HERE)],
  },
  {
    title: "Takeovers",
    meaning: "Attempts that took over after a lease lapsed.",
    unit: "reqps",
    queries: [perSecond(NAMESPACE, "notableEvents", HERE, notable("takeover"))],
  },
  {
    title: "Fenced calls",
    meaning: "Calls from attempts that were taken over. A fenced Complete means the effect may have run twice.",
    unit: "reqps",
    queries: [
      perSecond("onceward_call", "calls", HERE, {
        "onceward.call": "Complete|Renew|Checkpoint|Release",
        "onceward.outcome": "fenced|superseded",
      }),
    ],
  },
  {
    title: "Unfinished records",
    meaning: "By state, in the whole store. unknown: the effect may have happened. held: it waits for an operator.",
    unit: "short",
    queries: [
      query(unfinished(HERE, ".*"), `{{${NAMESPACE}}} {{onceward_state}}`),
      query(held(HERE), `{{${NAMESPACE}}} held`),
      query(`max by (${NAMESPACE}) (${select("expiring", HERE)})`, `{{${NAMESPACE}}} overdue`),
    ],
  },
  {
    title: "Age of the oldest unfinished record",
    meaning: "From its first Begin.",
    unit: "s",
    queries: [
      query(`max by (onceward_state) (${select("oldestUnfinished", HERE)})`, "{{onceward_state}}"),
      query(`max(${select("oldestBlocked", HERE)})`, "blocked stream"),
      query(`max(${select("oldestFailedWebhook", HERE)})`, "failed webhook"),
      query(`max(${select("censusAge", HERE)})`, "age of the count"),
    ],
  },
  {
    title: "Notable completions",
    meaning:
      "late: after the lease; restored: the store had lost the record; differing: conflicts with the stored result.",
    unit: "reqps",
    queries: [
      perSecond("onceward_event", "notableEvents", HERE, { "onceward.event": ".*_completion|unguarded_start" }),
    ],
  },
];

const WAITING: readonly Panel[] = [
  {
    title: "Waiting",
    meaning: "Calls waiting for an attempt or a lease. At the limit, further calls return immediately.",
    unit: "short",
    queries: [
      query(`sum(${select("waiting", HERE)})`, "waiting"),
      query(`sum(${select("waitingLimit", HERE)})`, "limit"),
      query(`sum(${rate("waitsRefused", HERE)})`, "rejected per second"),
    ],
  },
  {
    title: "Time spent waiting, p95",
    meaning: "Only calls that had to wait.",
    unit: "s",
    queries: [query(quantile(0.95, "waitDuration", HERE, "onceward.wait.for"), "for a {{onceward_wait_for}}")],
  },
  {
    title: "Leases",
    meaning: "busy: another client held the lease.",
    unit: "reqps",
    queries: [perSecond(OUTCOME, "calls", HERE, calls("LeaseAcquire"))],
  },
  {
    title: "Lease hold time, p95",
    meaning: "lost: the lease expired or was revoked.",
    unit: "s",
    queries: [query(quantile(0.95, "leaseHold", HERE, "onceward.outcome"), "{{onceward_outcome}}")],
  },
  {
    title: "Out of order",
    meaning: "Begin and Advance calls that arrived too early or too late for their stream.",
    unit: "reqps",
    queries: [
      perSecond(`onceward_call, ${OUTCOME}`, "calls", HERE, {
        "onceward.call": "Begin|SequenceAdvance",
        "onceward.outcome": "gap|stale|conflict|stream_busy",
      }),
    ],
  },
  {
    title: "Webhooks",
    meaning: "Deliveries by result. taken, duplicate and stale are normal; metrics.md explains the others.",
    unit: "reqps",
    queries: [perSecond("onceward_webhook_result", "webhooks", HERE)],
  },
  {
    title: "Webhooks without an event id",
    meaning: "These are neither deduplicated nor stored. Check the path's id setting.",
    unit: "reqps",
    queries: [perSecond("onceward_webhook_path", "webhooksWithoutId", HERE)],
  },
];

const IS_PROXY = `on (instance) ${select("httpListening", HERE)} == 1`;
const HTTP: readonly Panel[] = [
  {
    title: "HTTP proxy requests",
    meaning: "By result; metrics.md explains the values.",
    unit: "reqps",
    queries: [
      perSecond("onceward_http_answer", "httpRequests", HERE),
      query(`min(sum by (instance) (${rate("httpRequests", HERE)}) and ${IS_PROXY})`, "least busy proxy"),
    ],
  },
  {
    title: "HTTP proxy connections",
    meaning: "Open connections of clients, and rejections per second at the limit.",
    unit: "short",
    queries: [
      query(`max(${select("httpConnections", HERE)})`, "open, busiest proxy"),
      query(`sum(${rate("httpRejectedConnections", HERE)})`, "rejected"),
    ],
  },
];

const STORE: readonly Panel[] = [
  {
    title: "Shards",
    meaning: "1 = served by every sidecar.",
    unit: "short",
    max: 1,
    queries: [
      query(`min by (onceward_shard) (${select("shardUp", HERE)})`, "{{onceward_shard}}"),
      query(`min by (onceward_node) (${select("leaseNodeUp", HERE)})`, "lease node {{onceward_node}}"),
    ],
  },
  {
    title: "Warnings and losses",
    meaning: "Store and configuration warnings, and losses of acknowledged data. `onceward info` has details.",
    unit: "short",
    queries: [
      query(`max by (onceward_warning) (${select("warnings", HERE)})`, "{{onceward_warning}}"),
      query(`max(${select("gapWindows", HERE)})`, "gap windows"),
      query(`sum(${rate("recordsEvicted", HERE)})`, "evicted per second"),
    ],
  },
  {
    title: "Deployment warnings",
    meaning: "Mistakes that can repeat or lose effects. `onceward info` on that sidecar names the cause and the fix.",
    unit: "short",
    queries: [
      query(
        `sum by (instance, onceward_warning) (${select("deploymentWarnings", HERE)})` +
          ` or on () label_replace(max(${select("gapWindows", HERE)}) * 0, "onceward_warning", "none", "", "")`,
        "{{onceward_warning}} {{instance}}",
      ),
    ],
  },
  {
    title: "Encryption keys",
    meaning: "How many sidecars have loaded each key, and how many encrypt with it.",
    unit: "short",
    queries: [
      query(
        `count by (onceward_encryption_id) (${select("encryptionKeys", HERE)})`,
        "{{onceward_encryption_id}} loaded",
      ),
      query(
        `sum by (onceward_encryption_id) (${select("encryptionKeys", HERE)})`,
        "{{onceward_encryption_id}} current",
      ),
    ],
  },
  {
    title: "Expired",
    meaning: "Expired records removed, and the embedded store's sweep lag.",
    unit: "short",
    queries: [
      perSecond("onceward_shard, onceward_sweep", "recordsRemoved", HERE),
      query(`max(${select("sweepLag", HERE)})`, "seconds behind"),
    ],
  },
  {
    title: "Memory",
    meaning: "Resident memory.",
    unit: "bytes",
    width: 12,
    queries: [query(select("memory", HERE), "{{instance}}")],
  },
  {
    title: "Versions",
    meaning: "Running versions and store types.",
    unit: "s",
    kind: "table",
    width: 12,
    queries: [query(`${select("uptime", HERE)} * on (instance) group_right () ${select("buildInfo", HERE)}`)],
  },
];

export const ROWS: ReadonlyArray<{ readonly title: string; readonly panels: readonly Panel[] }> = [
  { title: "Golden signals", panels: GOLDEN },
  { title: "Duplicates", panels: IDEMPOTENCY },
  { title: "Retries", panels: RETRIES },
  { title: "Crashes and retries", panels: CRASHES },
  { title: "Waiting, leases, order", panels: WAITING },
  { title: "Inbox", panels: INBOX },
  { title: "Outbox", panels: OUTBOX },
  { title: "Access control", panels: ACCESS },
  { title: "Store and process", panels: [...STORE, ...HTTP] },
];
