/** Settings of the inbox: `topics`, `targets`, and the `targets` and `inbox` fields of a webhook. */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { readErrorReason } from "../base/file-text.ts";
import {
  NAMESPACE_PATTERN,
  OPERATION_BYTES_MAX,
  RETRY_AFTER_MS_MAX,
  TOMBSTONE_MS_MAX,
  UPSTREAM,
} from "../base/limits.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { optional } from "./http-routes.ts";
import { inputSchema, plainInputSchema, rawSchema } from "./input-schema.ts";
import { type FieldValues, readFields, readList, readMapping, setting } from "./setting.ts";
import { didYouMean, suggestSetting } from "./suggest-setting.ts";
import { parseFixedHeaders, readHeaderValue } from "./target-headers.ts";
import { duration, integer, oneOf, path, showDuration, size } from "./values.ts";
import { type EventFields, eventHeaders } from "./webhook-lists.ts";
import { parseSecretSources, readSecret, type SecretSource, type WebhookSecret } from "./webhook-secret.ts";
import { SENDERS } from "./webhook-senders.ts";

const KIB = 1024;
const HOUR = 3_600_000;
const NAME_RULE = "up to 63 lowercase letters, digits and . _ -";
/**
 * A server with few workers queues requests, and runs them even after the sidecar has timed out and retried. So the
 * upstream gets as long as on a synchronous path.
 */
const UPSTREAM_TIMEOUT = durationMs(600_000);

type Environment = Readonly<Record<string, string | undefined>>;

/** The field tables are built on demand, because most sidecars have no inbox. */
export function limitFields() {
  const bytes = (min: number) => size({ min, max: KIB ** 4 });
  return {
    backlog_bytes: setting(bytes(4 * KIB), "256MiB", "Total size of events that a target still has to receive."),
    backlog_entries: setting(integer({ min: 1, max: 1e8 }), "100000", "Pending deliveries, over all targets."),
    keep: setting(duration({ min: 0, max: TOMBSTONE_MS_MAX }), "7d", "Replay window; at most `remember`."),
    keep_bytes: setting(bytes(0), "64MiB", "Total size of delivered events. The oldest are deleted first."),
  };
}

export function topicFields() {
  return {
    name: setting(inputSchema(parseName), "", "Name that clients pass to Enqueue. Required."),
    targets: targetsField(),
    order: setting(oneOf(["arrival", "next", "newer"]), "arrival", "Order in a stream: `arrival`, `next` or `newer`."),
    namespace: setting(inputSchema(parseName), "default", "Namespace of the topic's events and records."),
    remember: setting(duration({ min: HOUR, max: TOMBSTONE_MS_MAX }), "30d", "How long a key is deduplicated."),
  };
}

export function targetsField() {
  return setting(inputSchema(parseNames, { list: true }), "", "Targets that receive each event.");
}

export function targetFields() {
  const time = (max: number) => duration({ min: 10, max });
  const secrets = inputSchema((text) => (text === "" ? [] : parseSecretSources(text)), { list: true });
  return {
    url: setting(inputSchema(parseUrl), "", "http or https URL. Required, except for `upstream`."),
    ca: setting(path, "", "PEM file with the CA certificates to trust instead of the default ones."),
    sign: setting(
      optional(oneOf(["standard", "sender", "none"])),
      "",
      "`standard` (default with `url`), `sender` (default for `upstream`) or `none`.",
    ),
    secrets: setting(secrets, "", "`env:NAME` or `file:PATH` of each `whsec_…` secret. Required by `standard`."),
    headers: setting(rawSchema(parseFixedHeaders), "", "Fixed request headers, each `NAME: env:NAME` or `file:PATH`."),
    events: setting(
      inputSchema(parseEventFilter, { list: true }),
      "",
      "Event types to send, such as `[invoice.paid, charge.*]`; all by default.",
    ),
    timeout: setting(time(HOUR), "30s", "Time limit for one request; `10m` by default for `upstream`."),
    concurrency: setting(integer({ min: 1, max: 1000 }), "16", "Concurrent requests per sidecar."),
    rate: setting(plainInputSchema(parseRate), "", "Limit for all sidecars together, such as `20/s` or `100/m`."),
    max_attempts: setting(integer({ min: 0, max: 1e6 }), "60", "Attempts before a dead letter; 0 for no limit."),
    max_age: setting(
      duration({ min: 0, max: TOMBSTONE_MS_MAX }),
      "0s",
      "An event that was accepted longer ago becomes a dead letter instead of being sent; 0s for no limit.",
    ),
    backoff_base: setting(time(RETRY_AFTER_MS_MAX), "5s", "Longest delay before the first retry. It doubles."),
    backoff_cap: setting(time(RETRY_AFTER_MS_MAX), "1h", "Longest delay before any retry, also for `Retry-After`."),
    breaker_failures: setting(
      integer({ min: 0, max: 1000 }),
      "5",
      "Different events that must fail in a row to open a queue's circuit breaker; 0 turns it off. " +
        "A 5xx, 408, 410, 429, missing response or failed connection counts.",
    ),
    breaker_pause: setting(time(HOUR), "1s", "First pause between probes while the breaker is open. It doubles."),
    breaker_pause_max: setting(
      time(HOUR),
      "30s",
      "Longest pause between probes, and longest wait for a probe's response before the next.",
    ),
    unknown_streams: setting(
      oneOf(["wait", "adopt"]),
      "wait",
      "With `order: next`, a new stream starts at 1 (`wait`) or at its first event (`adopt`).",
    ),
  };
}

export type InboxLimits = FieldValues<ReturnType<typeof limitFields>>;
type TopicSettings = FieldValues<ReturnType<typeof topicFields>> & { readonly inbox: InboxLimits };

/** `url` is empty for `upstream`. `rate` is in requests per second; 0 means no limit. */
export interface TargetSettings extends Omit<FieldValues<ReturnType<typeof targetFields>>, "sign" | "secrets"> {
  readonly name: string;
  /** When the breaker stops waiting for any probe: `timeout`, but without the longer default of `upstream`. */
  readonly hangs_after: DurationMs;
  readonly sign: "standard" | "sender" | "none";
  readonly secrets: readonly WebhookSecret[];
  readonly secret_sources: readonly SecretSource[];
  /** The value of each of `headers` when the settings were read. */
  readonly header_values: readonly string[];
  /** Contents of the `ca` file. */
  readonly certificates: string | undefined;
}

export interface InboxSettings {
  readonly topics: readonly TopicSettings[];
  /** Includes `upstream` if there is any webhook. */
  readonly targets: ReadonlyMap<string, TargetSettings>;
}

/** Reads the `inbox` field of a webhook or topic. */
export function readLimits(content: unknown, remember: DurationMs, label: string, problems: string[]): InboxLimits {
  const limits = readFields(limitFields(), readMapping(content ?? {}, label, problems), { label, problems });
  if (problems.length > 0) return limits; // an invalid duration is undefined
  // Once its record has expired, a replay could not tell whether the target has had an event.
  return { ...limits, keep: durationMs(Math.min(limits.keep, remember)) };
}

/** Reads `topics` and `targets`. If it adds to `problems`, the result must not be used. */
export function readInbox(
  file: Readonly<Record<string, unknown>>,
  webhooks: ReadonlyArray<EventFields & { readonly path: string; readonly targets: readonly string[] }>,
  environment: Environment,
  problems: string[],
): InboxSettings {
  const given = readMapping(file.targets ?? {}, "targets", problems);
  const targets = new Map<string, TargetSettings>();
  for (const [name, content] of Object.entries({ ...(webhooks.length > 0 && { [UPSTREAM]: {} }), ...given })) {
    const target = readTarget(name, content, environment, problems);
    if (target !== undefined) targets.set(name, target);
  }
  const known = [UPSTREAM, ...Object.keys(given)];
  for (const webhook of webhooks) {
    for (const problem of targetProblems(webhook.path, webhook.targets, known)) {
      problems.push(`webhooks: targets of ${webhook.path}: ${problem}`);
    }
    for (const target of webhook.targets) {
      if (webhook.sender.layout.kind === "token" && target !== UPSTREAM && targets.get(target)?.sign === "sender") {
        problems.push(
          `targets.${target}.sign: the token of ${webhook.path} is never sent to a url. Use sign: standard or none`,
        );
      }
      for (const { name } of targets.get(target)?.headers ?? []) {
        if (!eventHeaders(webhook).includes(name.toLowerCase())) continue;
        problems.push(
          `targets.${target}.headers: ${name} signs or identifies the events of ${webhook.path}. Remove it`,
        );
      }
    }
  }
  const topics = readList(file.topics, "topics", problems).flatMap((content, index) => {
    const label = `topics[${index}]`;
    const topic = readTopic(content, label, problems);
    if (topic === undefined) return [];
    for (const problem of [...targetProblems(topic.name, topic.targets, known), ...topicProblems(topic, targets)]) {
      problems.push(`${label}.targets: ${problem}`);
    }
    return [topic];
  });
  for (const [name, same] of Map.groupBy(topics, (topic) => topic.name)) {
    if (same.length > 1) problems.push(`topics: ${name} appears ${same.length} times: give each topic its own name`);
  }
  return { topics, targets };
}

function readTopic(content: unknown, label: string, problems: string[]): TopicSettings | undefined {
  const before = problems.length;
  const given = readMapping(content, label, problems);
  const fields = readFields(topicFields(), given, { label, nested: ["inbox"], problems });
  const inbox = readLimits(given.inbox, fields.remember, `${label}.inbox`, problems);
  return problems.length > before ? undefined : { ...fields, inbox };
}

function* targetProblems(source: string, names: readonly string[], known: readonly string[]): Generator<string> {
  for (const name of names) {
    if (!known.includes(name)) {
      yield `${name} is not defined under targets${didYouMean(suggestSetting(name, known)) || ": add it with its url"}`;
    } else if (Buffer.byteLength(name === UPSTREAM ? source : `${source}#${name}`) > OPERATION_BYTES_MAX) {
      yield `${source}#${name} is longer than ${OPERATION_BYTES_MAX} bytes: shorten either name`;
    }
  }
}

function* topicProblems(topic: TopicSettings, targets: InboxSettings["targets"]): Generator<string> {
  if (topic.targets.length === 0) yield "is required: list at least one target, such as [audit]";
  for (const name of topic.targets) {
    if (name === UPSTREAM) yield "upstream receives only webhooks: define a target with your service's url";
    else if (targets.get(name)?.sign === "sender") {
      yield `${name} has sign: sender, but a topic has no sender's signature: use sign: standard or none`;
    }
  }
}

function readTarget(
  name: string,
  content: unknown,
  environment: Environment,
  problems: string[],
): TargetSettings | undefined {
  const label = `targets.${name}`;
  const before = problems.length;
  if (!NAMESPACE_PATTERN.test(name)) problems.push(`${label}: the name must be ${NAME_RULE}`);
  const given = readMapping(content ?? {}, label, problems);
  const fields = readFields(targetFields(), given, { label, problems });
  if (problems.length > before) return undefined;
  const read = <T>(field: string, reader: () => T): T[] => {
    try {
      return [reader()];
    } catch (error) {
      problems.push(`${label}.${field}: ${error instanceof Error ? error.message : "cannot be read"}`);
      return [];
    }
  };
  const target: TargetSettings = {
    ...fields,
    name,
    timeout: name === UPSTREAM && !Object.hasOwn(given, "timeout") ? UPSTREAM_TIMEOUT : fields.timeout,
    hangs_after: fields.timeout,
    sign: fields.sign ?? (name === UPSTREAM ? "sender" : "standard"),
    secrets: fields.secrets.flatMap((source) => read("secrets", () => readSigningSecret(source, environment))),
    secret_sources: fields.secrets,
    header_values: fields.headers.flatMap((one) =>
      read(`headers.${one.name}`, () => readHeaderValue(one.source, environment)),
    ),
    certificates: fields.ca === "" ? undefined : read("ca", () => readCertificates(fields.ca))[0],
  };
  for (const conflict of conflictsIn(target)) problems.push(`${label}.${conflict}`);
  return target;
}

function* conflictsIn(target: TargetSettings): Generator<string> {
  const { name, url, ca, sign, secret_sources: sources } = target;
  if (name === UPSTREAM && url !== "")
    yield "url: upstream is ONCEWARD_HTTP_UPSTREAM. Remove url, or rename the target";
  if (name !== UPSTREAM && url === "") yield "url: is required, such as https://audit.example/events";
  if (ca !== "" && !url.startsWith("https:")) yield "ca: applies only to an https url. Remove it";
  if (sign === "standard" && sources.length === 0) {
    yield "secrets: is required by sign: standard. Set env:NAME or file:PATH, or set sign: none";
  }
  if (sign !== "standard" && sources.length > 0) yield "secrets: applies only to sign: standard. Remove it";
  if (target.backoff_cap < target.backoff_base) {
    yield `backoff_cap: must be at least backoff_base, ${showDuration(target.backoff_base)}`;
  }
  if (target.breaker_pause_max < target.breaker_pause) {
    yield `breaker_pause_max: must be at least breaker_pause, ${showDuration(target.breaker_pause)}`;
  }
}

/** Standard Webhooks libraries decode the secret from base64, so any other text could not be verified. */
function readSigningSecret(source: SecretSource, environment: Environment): WebhookSecret {
  const secret = readSecret(source, SENDERS.standard, environment);
  if (secret.kind === "shared" && secret.textKey !== undefined) return secret;
  const fix = 'generate one with: echo "whsec_$(openssl rand -base64 32)"';
  throw new Error(`${source.kind}:${source.name} must be whsec_ followed by base64; ${fix}`);
}

function readCertificates(file: string): string {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    throw new Error(`cannot read ${file}: ${readErrorReason(error)}`);
  }
  try {
    new X509Certificate(text);
  } catch {
    throw new Error(`${file} contains no PEM certificate: use the CA's .pem or .crt file`);
  }
  return text;
}

function parseName(text: string): string {
  if (NAMESPACE_PATTERN.test(text)) return text;
  throw new Error(`must be ${NAME_RULE}, such as orders`);
}

function parseNames(text: string): readonly string[] {
  const names = text === "" ? [] : text.split(",").map((name) => name.trim());
  if (names.every((name) => NAMESPACE_PATTERN.test(name))) return [...new Set(names)];
  throw new Error("must list names, such as [upstream, audit]. Define each url in the top-level targets section");
}

function parseEventFilter(text: string, given: unknown): readonly string[] | undefined {
  if (given === "") return undefined;
  const types = text.split(",").map((type) => type.trim());
  if (types.every((type) => /^([^*=]{1,128}\*?|\*)$/.test(type))) return types;
  throw new Error("must list event types, with * only at the end, such as [invoice.paid, charge.*]. Omit it for all");
}

/** Errors do not quote the URL, because it may contain a token. */
function parseUrl(text: string): string {
  if (text === "") return "";
  const url = /^https?:\/\//i.test(text) ? URL.parse(text) : null;
  if (url === null) throw new Error("must be an http or https URL, such as https://audit.example/events");
  if (url.username !== "" || url.password !== "") {
    throw new Error("must not contain a user name or password: authenticate deliveries with sign: standard or headers");
  }
  return url.origin + url.pathname + url.search;
}

function parseRate(text: string): number {
  if (text === "") return 0;
  const [, count = "", unit = ""] = /^(\d{1,7}) ?\/ ?(s|sec|second|m|min|minute)$/i.exec(text) ?? [];
  if (Number(count) > 0) return Number(count) / (/^s/i.test(unit) ? 1 : 60);
  throw new Error("must be a positive whole number per second or minute, such as 20/s or 100/m. Omit it for no limit");
}
