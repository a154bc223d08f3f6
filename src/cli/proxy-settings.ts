/** The proxy's and the inbox's sections for `onceward config`, in the file's notation and with defaults filled in. */
import { valueAtPointer } from "../base/json-pointer.ts";
import { showSecretPath } from "../base/pasted-secret.ts";
import { type HttpRoute, showField } from "../config/http-routes.ts";
import { type HttpScope, showScope } from "../config/http-scope.ts";
import type { InboxLimits } from "../config/inbox.ts";
import type { Loaded } from "../config/load.ts";
import type { OutboxSettings } from "../config/outbox.ts";
import { describePostgresUrl } from "../config/postgres/url.ts";
import type { TargetSettings } from "../config/target.ts";
import { showHeaderSource } from "../config/target-headers.ts";
import { showDuration, showSize } from "../config/values.ts";
import type { WebhookSettings } from "../config/webhooks.ts";
import type { Json } from "./json.ts";

type Section = Readonly<Record<string, Json>>;

export function proxySections({ settings, proxyInFile }: Loaded): Section {
  const { body_max, body_memory, jwks, issuer, audience } = settings.http;
  const routes = settings.http.routes.map((route) => routeSection(route, settings.http_scope));
  return {
    http: { body_max: showSize(body_max), body_memory: showSize(body_memory), jwks, issuer, audience, routes },
    webhooks: settings.webhooks.map((webhook, index) => ({
      // The entry was validated, so it is a mapping, and it contains no secret.
      ...(valueAtPointer(proxyInFile, ["webhooks", String(index)]) as Section),
      ...webhookSection(webhook),
    })),
    ...inboxSections(settings),
  };
}

/** Empty without an inbox. */
function inboxSections({ webhooks, topics, targets, outbox }: Loaded["settings"]): Section {
  if (topics.length === 0 && webhooks.every((webhook) => webhook.targets.length === 0)) return {};
  return {
    topics: topics.map(({ isNamespaceSet: _isNamespaceSet, ...topic }) => ({
      ...topic,
      remember: showDuration(topic.remember),
      inbox: limitsSection(topic.inbox),
    })),
    targets: Object.fromEntries([...targets].map(([name, target]) => [name, targetSection(target)])),
    ...(outbox && { outbox: outboxSection(outbox) }),
  };
}

function outboxSection({ url, password_file: passwordFile, table, topics, poll }: OutboxSettings): Section {
  return {
    url: describePostgresUrl(url),
    password_file: showSecretPath(passwordFile),
    table,
    topics,
    poll: showDuration(poll),
  };
}

function limitsSection({ backlog_bytes, backlog_entries, keep, keep_bytes }: InboxLimits): Section {
  return {
    backlog_bytes: showSize(backlog_bytes),
    backlog_entries,
    keep: showDuration(keep),
    keep_bytes: showSize(keep_bytes),
  };
}

function targetSection(target: TargetSettings): Section {
  const { url, ca, certificate, private_key, sign, secret_sources: sources, headers, events, rate } = target;
  const durations = ["timeout", "backoff_base", "backoff_cap", "breaker_pause", "breaker_pause_max"] as const;
  return {
    // Many receivers put a token in the path or query.
    ...(url !== "" && { url: url.replace(/^(https?:\/\/[^/]+\/).+$/, "$1***") }),
    ...(ca !== "" && { ca }),
    ...(certificate !== "" && { certificate, private_key }),
    sign,
    ...(sources.length > 0 && { secrets: sources.map(({ kind, name }) => `${kind}:${name}`) }),
    ...(headers.length > 0 && {
      headers: Object.fromEntries(headers.map((header) => [header.name, showHeaderSource(header)])),
    }),
    ...(events && { events }),
    concurrency: target.concurrency,
    ...(rate > 0 && { rate: Number.isInteger(rate) ? `${rate}/s` : `${Math.round(rate * 60)}/m` }),
    max_attempts: target.max_attempts,
    ...(target.dead_letter_on.length > 0 && { dead_letter_on: target.dead_letter_on }),
    ...(target.max_age > 0 && { max_age: showDuration(target.max_age) }),
    breaker_failures: target.breaker_failures,
    unknown_streams: target.unknown_streams,
    ...Object.fromEntries(durations.map((name) => [name, showDuration(target[name])])),
  };
}

function routeSection(route: HttpRoute, defaultScope: HttpScope): Section {
  const { methods, path, preset, amount, currency } = route;
  return {
    match: { methods: preset === "stripe" && route.hasDefaultMethods ? [...methods, "DELETE"] : methods, path },
    mode: route.mode,
    preset,
    operation: route.operation,
    key: showField(route.key),
    scope: showScope(route.scope ?? defaultScope),
    required: route.required,
    ambiguous: route.ambiguous,
    retry_on: route.retry_on,
    ambiguous_on: route.ambiguous_on,
    wait: showDuration(route.wait),
    ...(amount && { amount: showField(amount) }),
    ...(currency && { currency: typeof currency === "string" ? currency : showField(currency) }),
  };
}

function webhookSection(webhook: WebhookSettings): Section {
  return {
    scheme: webhook.scheme,
    secrets: webhook.secret_sources.map(({ kind, name }) => `${kind}:${name}`),
    upstream: webhook.upstream,
    namespace: webhook.namespace,
    wait: showDuration(webhook.wait),
    remember: showDuration(webhook.remember),
    ...(webhook.stream && { order: webhook.order }),
    ...(webhook.targets.length > 0 && { targets: webhook.targets, inbox: limitsSection(webhook.inbox) }),
  };
}

interface SettingRow {
  /** As in error messages, such as `http.routes[0].key`. */
  readonly name: string;
  readonly text: string;
  readonly source: "file" | "default";
}

/** One row for each value of {@link proxySections}. */
export function proxyRows(loaded: Loaded): readonly SettingRow[] {
  const rowsOf = (value: Json, pointer: readonly string[]): SettingRow[] => {
    const isPlainList = Array.isArray(value) && value.every((item) => typeof item !== "object");
    if (typeof value === "object" && !isPlainList) {
      return Object.entries(value).flatMap(([name, child]) => rowsOf(child, [...pointer, name]));
    }
    const source = valueAtPointer(loaded.proxyInFile, pointer) === undefined ? "default" : "file";
    return [{ name: pointer.join(".").replace(/\.(\d+)/g, "[$1]"), text: String(value), source }];
  };
  const { settings } = loaded;
  return rowsOf(settings.http_listen === "" ? inboxSections(settings) : proxySections(loaded), []);
}
