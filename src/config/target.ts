/** The settings of one of the inbox's `targets`. */
import { NAMESPACE_PATTERN, RETRY_AFTER_MS_MAX, TOMBSTONE_MS_MAX, UPSTREAM } from "../base/limits.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { optional } from "./http-routes.ts";
import { inputSchema, plainInputSchema, rawSchema } from "./input-schema.ts";
import { type FieldValues, readFields, readMapping, setting } from "./setting.ts";
import { parseHeaders, readHeaderValue, type SecretHeader } from "./target-headers.ts";
import { readCa, readClientPair, type TargetTls } from "./target-tls.ts";
import { duration, integer, oneOf, path, showDuration } from "./values.ts";
import { parseSecretSources, readSecret, type SecretSource, type WebhookSecret } from "./webhook-secret.ts";
import { SENDERS } from "./webhook-senders.ts";

const HOUR = 3_600_000;
export const NAME_RULE = "up to 63 lowercase letters, digits and . _ -";
/**
 * The default of `timeout` is long, because a server with few workers queues requests, and runs them even after the
 * sidecar has timed out and retried. The breaker waits only this long for a probe, ms.
 */
const HANGS_AFTER = durationMs(30_000);
/** An expired credential, a timeout, a request that came too early, and a rate limit. */
const TEMPORARY_STATUSES = ["401", "408", "425", "429"];

type Environment = Readonly<Record<string, string | undefined>>;

export function targetFields() {
  const time = (max: number) => duration({ min: 10, max });
  const secrets = inputSchema((text) => (text === "" ? [] : parseSecretSources(text)), { list: true });
  return {
    url: setting(inputSchema(parseUrl), "", "http or https URL. Required, except for `upstream`."),
    ca: setting(path, "", "PEM file with the CA certificates to trust instead of the default ones."),
    certificate: setting(
      path,
      "",
      "PEM file of a [client certificate](targets.md#client-certificates), for mutual TLS.",
    ),
    private_key: setting(path, "", "PEM file of the client certificate's private key."),
    sign: setting(
      optional(oneOf(["standard", "sender", "none"])),
      "",
      "`standard` (default with `url`), `sender` (default for `upstream`) or `none`.",
    ),
    secrets: setting(secrets, "", "`env:NAME` or `file:PATH` of each `whsec_…` secret. Required by `standard`."),
    headers: setting(
      rawSchema(parseHeaders),
      "",
      "Further request [headers](targets.md#headers), each `NAME: SOURCE`.",
    ),
    events: setting(
      inputSchema(parseEventFilter, { list: true }),
      "",
      "Event types to send, such as `[invoice.paid, charge.*]`; all by default.",
    ),
    timeout: setting(time(HOUR), "10m", "Time limit for one request."),
    concurrency: setting(integer({ min: 1, max: 1000 }), "16", "Concurrent requests per sidecar."),
    rate: setting(plainInputSchema(parseRate), "", "Limit for all sidecars together, such as `20/s` or `100/m`."),
    max_attempts: setting(integer({ min: 0, max: 1e6 }), "60", "Attempts before a dead letter; 0 for no limit."),
    dead_letter_on: setting(
      inputSchema(parseFinalStatuses, { list: true }),
      "",
      "Statuses that make a dead letter [without a retry](targets.md#dead-letters-without-retries), such as `[422]`.",
    ),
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

/** `url` is empty for `upstream`. `rate` is in requests per second; 0 means no limit. */
export interface TargetSettings extends Omit<FieldValues<ReturnType<typeof targetFields>>, "sign" | "secrets"> {
  readonly name: string;
  /** When the breaker stops waiting for any probe: `timeout`, but without its long default. */
  readonly hangs_after: DurationMs;
  readonly sign: "standard" | "sender" | "none";
  readonly secrets: readonly WebhookSecret[];
  readonly secret_sources: readonly SecretSource[];
  readonly secret_headers: readonly SecretHeader[];
  /** The value of each of `secret_headers` when the settings were read. */
  readonly header_values: readonly string[];
  /** The contents of the TLS files at that time. */
  readonly tls: TargetTls;
}

/** If it adds to `problems`, the result must not be used. */
export function readTarget(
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
  const secretHeaders = fields.headers.filter((header) => header.kind === "secret");
  const target: TargetSettings = {
    ...fields,
    name,
    hangs_after: Object.hasOwn(given, "timeout") ? fields.timeout : HANGS_AFTER,
    sign: fields.sign ?? (name === UPSTREAM ? "sender" : "standard"),
    secrets: fields.secrets.flatMap((source) => read("secrets", () => readSigningSecret(source, environment))),
    secret_sources: fields.secrets,
    secret_headers: secretHeaders,
    header_values: secretHeaders.flatMap((one) =>
      read(`headers.${one.name}`, () => readHeaderValue(one.source, environment)),
    ),
    tls: { ...read("ca", () => readCa(fields))[0], ...read("certificate", () => readClientPair(fields))[0] },
  };
  for (const conflict of conflictsIn(target)) problems.push(`${label}.${conflict}`);
  return target;
}

function* conflictsIn(target: TargetSettings): Generator<string> {
  const { name, url, sign, secret_sources: sources } = target;
  if (name === UPSTREAM && url !== "")
    yield "url: upstream is ONCEWARD_HTTP_UPSTREAM. Remove url, or rename the target";
  if (name !== UPSTREAM && url === "") yield "url: is required, such as https://audit.example/events";
  for (const field of ["ca", "certificate"] as const) {
    if (target[field] !== "" && !url.startsWith("https:")) yield `${field}: applies only to an https url. Remove it`;
  }
  if (name === UPSTREAM && target.headers.some(({ kind }) => kind === "event")) {
    yield "headers: event: is not allowed, because any client of the proxy could forge it. Use a target with a url";
  }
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

function parseFinalStatuses(text: string): readonly number[] {
  const statuses = text === "" ? [] : text.split(/[\s,]+/);
  if (!statuses.every((status) => /^4\d\d$/.test(status))) {
    throw new Error("must list statuses from 400 to 499, such as [409, 422]");
  }
  const temporary = statuses.find((status) => TEMPORARY_STATUSES.includes(status));
  if (temporary !== undefined)
    throw new Error(`must not list ${temporary}, after which a retry can succeed. Remove it`);
  return statuses.map(Number);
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
