/** Generates docs/reference/limits.md. Its numbers come from the code's constants and settings. */
import { DEFAULT_TIMEOUT_MS } from "../clients/typescript/src/client.ts";
import { COMPLETE_MS_MAX } from "../clients/typescript/src/complete.ts";
import { WAIT_MS } from "../clients/typescript/src/run.ts";
import * as limits from "../src/base/limits.ts";
import { COMPLETE_TIMEOUT_DEFAULT, COMPLETE_TIMEOUT_MS_MAX } from "../src/cli/commands/run.ts";
import { TIMEOUT_MS_MAX } from "../src/cli/options.ts";
import { showAmount } from "../src/config/amount.ts";
import { httpFields } from "../src/config/http-routes.ts";
import { limitFields, topicFields } from "../src/config/inbox.ts";
import type { Setting } from "../src/config/setting.ts";
import { SETTINGS } from "../src/config/settings.ts";
import { targetFields } from "../src/config/target.ts";
import { BOUNDS } from "../src/config/values.ts";
import { variableName } from "../src/config/variables.ts";
import { SENDERS } from "../src/config/webhook-senders.ts";
import { UNFINISHED_RETENTION } from "../src/domain/record.ts";
import { LEASE_MS_MAX as PROXY_LEASE_MS_MAX } from "../src/proxy/guard/begin.ts";
import { KEY_LENGTH_MAX } from "../src/proxy/guard/key.ts";
import { CONNECT_MS_MAX } from "../src/proxy/inbox/endpoint.ts";
import { HEAD_BYTES_MAX } from "../src/proxy/listener.ts";
import { code, type Row, table } from "./support/markdown.ts";

const LIMITS = { ...limits };

type LimitName = keyof typeof LIMITS;
type Show = (value: number) => string;

/** The exports of `src/base/limits.ts` that the page leaves out. Every other one must be passed to `limit`. */
const LEFT_OUT: readonly LimitName[] = [
  // Not limits.
  "DEFAULT_NAMESPACE",
  "UPSTREAM",
  "PART_RETENTION_MS",
  "RETRY_WINDOW_MS_DEFAULT",
  // Shown as the maximum of `result_inline` and `checkpoint_inline`.
  "RESULT_BYTES_MAX",
  // docs/reference/process.md has the shutdown times.
  "WORK_MS_MAX",
];
const listed = new Set<string>(LEFT_OUT);

const DAY = 86_400_000;
const INVALID = "Rejected: `INVALID_ARGUMENT`";
const DROPPED = "Dropped, and listed in `omitted`. Only Resolve rejects it.";

export function limitsPage(): string {
  const page = `# Limits

Generated from the code's constants and settings by \`npm run generate\`; do not edit.

## Timeouts and retention

${table(["Timeout", "Default", "Maximum", "Setting"], timeoutRows())}

A result is kept for ${range("RETENTION_MS_MIN", "RETENTION_MS_MAX")}, and a tombstone for up to
${limit("TOMBSTONE_MS_MAX")}. Complete clamps a retention outside these limits, because the effect has already run.
Each sidecar logs that once per namespace and field. For a result, the TypeScript client clamps and warns itself.

[Stopping a sidecar](process.md#stopping-a-sidecar) has the shutdown times, and [Configuration](configuration.md) lists
all settings.

## Sizes and counts

Strings are measured in UTF-8 bytes. If a row names a setting, its limit is that setting's default. A value beyond its
limit is **rejected** with an [error](errors.md) or HTTP status, **clamped** to the limit, or **dropped** while the
rest of the request succeeds. A client library may reject a value before it calls the sidecar.

${table(["Value", "Limit", "Beyond the limit", "Setting"], [...recordRows(), ...callRows(), ...httpAndInboxRows()])}

## Nesting and aliases

${table(["Input", "Limit", "Beyond the limit"], nestingRows())}

A feature's edge cases are on its own reference page, which you can find in the [index](../README.md).
`;
  const missing = Object.keys(LIMITS).filter((name) => !listed.has(name));
  if (missing.length > 0) throw new Error(`scripts/limits-page.ts lacks ${missing}: add a row, or add it to LEFT_OUT`);
  return page;
}

function timeoutRows(): Row[] {
  const lease = variable("lease", time);
  const [base, cap] = [variable("backoff_base", time), variable("backoff_cap", time)];
  const unfinished = { name: code(variableName("unfinished_retention")), max: time(limits.TOMBSTONE_MS_MAX) };
  const remember = field("remember", topicFields().remember, time);
  const delivery = field("timeout", targetFields().timeout, time);
  const row = (what: string, { value, max, name }: Shown): Row => [what, value, max, name];
  return [
    row("Lease: the time without a renewal before an attempt counts as crashed", {
      ...lease,
      value: `${lease.value}; at most ${time(PROXY_LEASE_MS_MAX)} for the guard, webhooks and the inbox`,
    }),
    row("Total duration of an attempt, with renewals", variable("lease_total", time)),
    [
      "A duplicate waits for the running attempt",
      time(WAIT_MS),
      `${limit("WAIT_MS_MAX")} per Begin`,
      "The wait option of the client or route. A raw Begin waits only if `wait_ms` is set.",
    ],
    [
      "A client or CLI call to the sidecar",
      `${time(DEFAULT_TIMEOUT_MS)}, plus any wait`,
      `${time(TIMEOUT_MS_MAX)} in the CLI`,
      "`timeoutMs` in TypeScript, `--timeout` in the CLI",
    ],
    [
      "Complete is retried for",
      `${time(COMPLETE_MS_MAX)} in clients, ${time(COMPLETE_TIMEOUT_DEFAULT)} in \`onceward run\``,
      `${time(COMPLETE_TIMEOUT_MS_MAX)} in \`run\``,
      "`--complete-timeout` for `run`",
    ],
    [
      "Backoff after a retryable failure",
      `Random, up to a limit that grows from ${base.value} to ${cap.value}`,
      cap.max,
      `${base.name}, ${cap.name}`,
    ],
    row("A result is replayed for", variable("retention", time)),
    row("A finished record blocks duplicates for", variable("tombstone_retention", time)),
    row("The same for webhooks, topics and queue adapters", {
      ...remember,
      name:
        `${remember.name}; the adapter's [tombstone option](consumers.md#options). ` +
        `The NATS functions and \`handle\` use the ${variable("tombstone_retention", time).value} above.`,
    }),
    row("A retryable record is kept for", { ...unfinished, value: time(UNFINISHED_RETENTION) }),
    row("An unknown or dead-lettered record is kept for", { ...unfinished, value: "As long as it is unresolved" }),
    [
      "An inbox delivery",
      delivery.value,
      `${delivery.max}; at most ${time(CONNECT_MS_MAX)} to connect`,
      `The target's ${delivery.name}`,
    ],
    row("PostgreSQL statement or connection", variable("postgres_timeout", time)),
    row("Redis command", variable("redis_command_timeout", time)),
    row("Redis connection", variable("redis_connect_timeout", time)),
  ];
}

function recordRows(): Row[] {
  return [
    fixed("Idempotency key, also in Enqueue", limit("KEY_BYTES_MAX")),
    fixed("Operation", limit("OPERATION_BYTES_MAX")),
    fixed(
      "Namespace or topic",
      limit("NAMESPACE_BYTES_MAX"),
      `${INVALID}. It must match ${limit("NAMESPACE_PATTERN")}.`,
    ),
    fixed("Stream name", limit("STREAM_BYTES_MAX")),
    fixed("Sequence number", "2^64 − 2"),
    fixed("Fingerprint: `json`", limit("FINGERPRINT_JSON_BYTES_MAX"), `${INVALID}. Send \`payload\` or \`digest\`.`),
    fixed("Fingerprint: `digest`", limit("DIGEST_BYTES_MAX")),
    fixed("Fingerprint: `algorithm`", limit("ALGORITHM_BYTES_MAX")),
    fixed("`attempt_id`, `lease_id`", limit("ATTEMPT_ID_BYTES_MAX")),
    fixed("`owner`, `actor`", limit("OWNER_BYTES_MAX")),
    adjustable(
      "Result: `body`",
      variable("result_inline", size),
      "Dropped. The record still blocks duplicates, which get `result_omitted`.",
    ),
    fixed("Result: `metadata`, all names and values", limit("METADATA_BYTES_MAX"), DROPPED),
    fixed("Result: `reference`", limit("REFERENCE_BYTES_MAX"), DROPPED),
    fixed("Result: `content_type`", limit("CONTENT_TYPE_BYTES_MAX"), DROPPED),
    fixed("Complete: `error`", limit("ERROR_BYTES_MAX"), "Clamped: the end is cut off"),
    adjustable("Checkpoint: `data`", variable("checkpoint_inline", size)),
    fixed("Checkpoint: `name`", limit("CHECKPOINT_NAME_BYTES_MAX")),
    fixed("Attempt's `lease_ms`", range("LEASE_MS_MIN", "LEASE_MS_MAX")),
    fixed("Begin: `retention_ms`", range("RETENTION_MS_MIN", "RETENTION_MS_MAX")),
    fixed("Begin: `retry_window_ms`", limit("RETRY_WINDOW_MS_MAX")),
    fixed("Complete: `retention_ms`", range("RETENTION_MS_MIN", "RETENTION_MS_MAX"), "Clamped"),
    fixed("Complete: `tombstone_retention_ms`", range("RETENTION_MS_MIN", "TOMBSTONE_MS_MAX"), "Clamped"),
    fixed("Complete: `retry_after_ms`", limit("RETRY_AFTER_MS_MAX"), "Clamped"),
  ];
}

function callRows(): Row[] {
  const ttl = variable("lease_ttl_max", time);
  const noWait = "The call returns without waiting";
  return [
    fixed("gRPC request", limit("MESSAGE_BYTES_MAX"), "Rejected: `RESOURCE_EXHAUSTED`, without details"),
    fixed("JSON request, with bytes in base64", limit("MESSAGE_BYTES_MAX")),
    fixed("Items of a batch, or changes of ApplyRun", limit("BATCH_ITEMS_MAX")),
    fixed(
      "Response to a batch",
      limit("MESSAGE_BYTES_MAX"),
      "Items that do not fit get `RESPONSE_TOO_LARGE`, although they were executed. Retry each outside a batch.",
    ),
    adjustable("`wait_ms` of Begin, Get or Acquire", variable("wait_max", time)),
    adjustable("Waiting calls per sidecar", variable("waiters", count), noWait),
    adjustable("Waiting calls per record or lease", variable("waiters_per_record", count), noWait),
    adjustable("Concurrent calls per sidecar", variable("in_flight", count), "Rejected: [`OVERLOADED`](overload.md)"),
    fixed("LeaseService: `resource`", limit("RESOURCE_BYTES_MAX")),
    adjustable("LeaseService: `ttl_ms`", { ...ttl, value: `${limit("LEASE_MS_MIN")} to ${ttl.value}` }),
    fixed("KeepAlive: `every_ms`", limit("KEEP_ALIVE_EVERY_MS_MAX")),
    fixed(
      "Namespaces to which one sidecar applies `ONCEWARD_JOURNAL`",
      `${limit("JOURNAL_NAMESPACES_MAX")}; name others in the settings file`,
    ),
    fixed("`page_size` of a list", `${limit("PAGE_SIZE_MAX")}; 0 means ${limit("PAGE_SIZE_DEFAULT")}`),
    fixed("ListRecords: `more_parent_keys`", limit("PARENT_KEYS_MAX")),
    fixed("ListRecords, GroupRecords and ListOutcomes: `states`", limit("STATES_MAX")),
    fixed("AcceptLoss: `shards`", limit("LOSS_SHARDS_MAX")),
    fixed("Merge: items of one step", limit("MERGE_ITEMS_MAX")),
    fixed("An operator's `reason`", limit("ERROR_BYTES_MAX")),
    fixed("StartRun: `details` as JSON", limit("RUN_DETAILS_BYTES_MAX")),
  ];
}

function httpAndInboxRows(): Row[] {
  const [http, inbox] = [httpFields(), limitFields()];
  const body = field("http.body_max", http.body_max, size);
  const larger = Object.entries(SENDERS).flatMap(([name, sender]) =>
    "bodyBytesMax" in sender && sender.bodyBytesMax ? [`${size(sender.bodyBytesMax)} for ${code(name)}`] : [],
  );
  const full = "Rejected: 503 for a webhook, `INBOX_FULL` for Enqueue. Outbox rows wait.";
  return [
    fixed("Guard: `Idempotency-Key`", `${KEY_LENGTH_MAX} printable ASCII characters`, "Rejected: 400"),
    adjustable("Guard: body of a guarded request", body, "Rejected: 413"),
    adjustable("Guard: response body", variable("result_inline", size), "Sent, but not stored. Retries get 409."),
    fixed("Guard: response headers", limit("METADATA_BYTES_MAX"), "Sent, but the longest are dropped from replays"),
    adjustable("Webhook: body", { ...body, value: [body.value, ...larger].join("; ") }, "Rejected: 413"),
    fixed("Webhook: event id", limit("KEY_BYTES_MAX"), "Accepted. Its SHA-256 is the record's key."),
    adjustable(
      "Request bodies in memory, for the guard and webhooks each",
      field("http.body_memory", http.body_memory, size),
      "Rejected: 503 with `Retry-After`, or 413 if one body exceeds it",
    ),
    fixed("HTTP proxy: request line and headers", size(HEAD_BYTES_MAX), "Rejected: 431"),
    adjustable("HTTP proxy: client connections", variable("http_connections_max", count), "Closed immediately"),
    fixed(
      "Enqueue: `body`",
      `Just under ${limit("MESSAGE_BYTES_MAX")}, or ${size(limits.MESSAGE_BYTES_MAX * 0.75)} in JSON`,
      "Rejected: `RESOURCE_EXHAUSTED`, or `INVALID_ARGUMENT` in JSON",
    ),
    fixed("Enqueue: `content_type`", limit("CONTENT_TYPE_BYTES_MAX")),
    fixed(
      "Outbox row: `body`",
      `${limit("MESSAGE_BYTES_MAX")}; other columns as in Enqueue`,
      "Rejected: a check constraint fails your `INSERT`",
    ),
    adjustable(
      "Inbox: backlog per path or topic",
      field("inbox.backlog_bytes", inbox.backlog_bytes, size),
      `${full} A row that alone exceeds it is rejected.`,
    ),
    adjustable(
      "Inbox: pending deliveries per path or topic",
      field("inbox.backlog_entries", inbox.backlog_entries, count),
      full,
    ),
    adjustable(
      "Inbox: delivered events per path or topic",
      field("inbox.keep_bytes", inbox.keep_bytes, size),
      "The oldest are dropped, and can no longer be replayed",
    ),
  ];
}

function nestingRows(): Row[] {
  const withLine = "Rejected, with its line number";
  return [
    ["JSON in a webhook, an event or a guarded request", "Any depth. Its fields are read in place.", ""],
    ["A request to the JSON API", "The depth of its message type", INVALID],
    ["Settings or access file: levels of mappings and lists, also through aliases", limit("YAML_DEPTH_MAX"), withLine],
    [
      "Settings or access file: the text that all aliases stand for",
      `${limit("YAML_ALIASED_BYTES_MAX")}, in any number of aliases`,
      withLine,
    ],
  ];
}

function fixed(what: string, value: string, excess: string = INVALID): Row {
  return [what, value, excess, ""];
}

function adjustable(what: string, { name, value, max }: Shown, excess: string = INVALID): Row {
  return [what, value, excess, `${name}, up to ${max}`];
}

/** A setting's name, default and highest value. */
interface Shown {
  readonly name: string;
  readonly value: string;
  readonly max: string;
}

function variable(name: keyof typeof SETTINGS, show: Show): Shown {
  return field(variableName(name), SETTINGS[name], show);
}

function field(name: string, setting: Setting<unknown>, show: Show): Shown {
  const bounds = BOUNDS.get(setting.schema);
  if (bounds === undefined) throw new Error(`${name} is not a duration, size or integer`);
  return { name: code(name), value: show(Number(setting.schema.parse(setting.default))), max: show(bounds.max) };
}

/** Shows a constant in the unit that its name gives. */
function limit(name: LimitName): string {
  listed.add(name);
  const value = LIMITS[name];
  if (typeof value !== "number") return code(value instanceof RegExp ? value.source.slice(1, -1) : value);
  return (name.includes("_BYTES_") ? size : name.includes("_MS_") ? time : count)(value);
}

function range(min: LimitName, max: LimitName): string {
  return `${limit(min)} to ${limit(max)}`;
}

function time(ms: number): string {
  const factors = { " ms": 1, " s": 1000, " min": 60_000, " h": 3_600_000, ...(ms > DAY && { " days": DAY }) };
  return showAmount(ms, { factors, aliases: {} });
}

function size(bytes: number): string {
  const factors = { " bytes": 1, " KiB": 2 ** 10, " MiB": 2 ** 20, " GiB": 2 ** 30, " TiB": 2 ** 40 };
  return showAmount(bytes, { factors, aliases: {} });
}

function count(value: number): string {
  return value.toLocaleString("en-US");
}
