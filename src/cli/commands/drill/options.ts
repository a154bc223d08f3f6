/** Validates the drill's options and turns them into a plan, before anything is started or sent. */
import { validateHeaderName, validateHeaderValue } from "node:http";
import { isIPv4 } from "node:net";
import { jsonMistake } from "../../../base/json-mistake.ts";
import { readSecret, type WebhookSecret } from "../../../config/webhook-secret.ts";
import { SENDERS } from "../../../config/webhook-senders.ts";
import {
  type Dependency,
  type DrillPlan,
  type Endpoint,
  EVENTS_MAX,
  ON_REQUEST,
  type RequestTemplate,
  SCENARIOS,
  type Scenario,
  type Webhook,
  whyUnavailable,
} from "../../../drill/plan.ts";
import { portVariable } from "../../../drill/relay.ts";
import { keyHeader } from "../../../drill/request.ts";
import { usageError } from "../../exit.ts";
import { printable } from "../../format.ts";
import { readInput, readJson } from "../../input.ts";

export interface DrillOptions {
  readonly request: string;
  readonly header?: readonly string[];
  readonly data?: readonly string[];
  readonly count?: string;
  readonly start?: string;
  readonly dependency?: readonly string[];
  readonly webhook?: Webhook["scheme"];
  readonly secretFile?: string;
  readonly state?: string;
  readonly successStatus?: readonly number[];
  readonly failOnHeld?: true;
  readonly settle: number;
  readonly timeout: number;
  readonly startTimeout: number;
  readonly only?: readonly Scenario[];
  readonly allowRemote?: true;
  readonly json?: true;
}

export async function readPlan(url: string, options: DrillOptions): Promise<DrillPlan> {
  const { count, state, start, only, data = [] } = options;
  const service = readEndpoint(url);
  const dependencies = readDependencies(options.dependency ?? []);
  const remote = [service, ...dependencies].find(({ host }) => !isLoopback(host));
  if (remote !== undefined && !options.allowRemote) {
    const host = printable(remote.host);
    throw usageError(
      `${host} is not loopback, and the drill causes real effects: for a test system, add --allow-remote`,
    );
  }
  if (count === undefined && state === undefined) {
    throw usageError("missing --count: pass a command that prints the number of effects for $DRILL_KEY");
  }
  if (dependencies.length > 0 && start === undefined) {
    throw usageError("--dependency needs --start, because the service gets the relay's port in its environment");
  }
  if (state === undefined && data.length > 1) throw usageError("several -d are the events of a stream: add --state");
  if (state !== undefined && (data.length < 2 || data.length > EVENTS_MAX)) {
    throw usageError(`--state needs 2 to ${EVENTS_MAX} events: pass one -d for each, in their correct order`);
  }
  const times = { settleMs: options.settle, timeoutMs: options.timeout, startTimeoutMs: options.startTimeout };
  const request = await readRequest(url, options);
  const judging = { successStatuses: options.successStatus ?? [], failsOnHeld: options.failOnHeld === true };
  const plan = { request, service, count, state, start, dependencies, ...times, ...judging, env: process.env };
  for (const scenario of only ?? []) {
    const reason = whyUnavailable(scenario, plan);
    if (reason !== undefined) throw usageError(`the scenario ${scenario} ${reason}`);
  }
  const isDefault = (scenario: Scenario) => scenario !== ON_REQUEST && !whyUnavailable(scenario, plan);
  return { ...plan, scenarios: SCENARIOS.filter((one) => only?.includes(one) ?? isDefault(one)) };
}

function readEndpoint(text: string): Endpoint {
  const [url, other] = ["a", "b"].map((key) => URL.parse(text.replaceAll("{key}", key)));
  if (!url || !/^https?:$/.test(url.protocol) || url.origin !== other?.origin) {
    throw usageError("the URL must be like http://127.0.0.1:3000/pay, with {key} only in its path or query");
  }
  return {
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port: Number(url.port || (url.protocol === "http:" ? 80 : 443)),
  };
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."));
}

function readDependencies(given: readonly string[]): Dependency[] {
  const dependencies = given.map((text) => {
    const [, name, host, port] = /^([a-z][\w-]*)=([\w.-]+|\[[\da-f:]+\]):(\d{1,5})$/i.exec(text) ?? [];
    if (name === undefined || host === undefined || Number(port) < 1 || Number(port) > 65_535) {
      throw usageError("--dependency must be NAME=HOST:PORT, such as db=127.0.0.1:5432");
    }
    return { name, host: host.replace(/^\[|\]$/g, "").toLowerCase(), port: Number(port) };
  });
  const variables = dependencies.map(({ name }) => portVariable(name));
  const twice = variables.find((variable, index) => variables.indexOf(variable) !== index);
  if (twice !== undefined) throw usageError(`two dependencies would share ${twice}: give each its own name`);
  return dependencies;
}

async function readRequest(url: string, options: DrillOptions): Promise<RequestTemplate> {
  const method = options.request.toUpperCase();
  if (!/^[A-Z][A-Z-]*$/.test(method) || method === "CONNECT") throw usageError("-X must be a method, such as PUT");
  const headers = readHeaders(options.header ?? []);
  const isJson = /[/+]json\b/i.test(headers.get("content-type") ?? "application/json");
  const bodies: string[] = [];
  for (const given of options.data ?? []) bodies.push((await readBody(given, isJson)).toString("latin1"));
  if (bodies.length === 0) bodies.push(isJson && /^P(OST|UT|ATCH)$/.test(method) ? "{}" : "");
  const webhook = readWebhook(options);
  const idHeader = keyHeader(webhook);
  const hasDefaultKey = idHeader !== undefined && !headers.has(idHeader);
  if (!hasDefaultKey && ![url, ...headers.values(), ...bodies].some((text) => text.includes("{key}"))) {
    throw usageError(`the request has no {key}: put it where the service reads the id, as in -d '{"id":"{key}"}'`);
  }
  return { url, method, headers, bodies, webhook };
}

/** An error does not quote the header, which may be a credential. */
function readHeaders(given: readonly string[]): Map<string, string> {
  const headers = new Map<string, string>();
  for (const [index, text] of given.entries()) {
    const [, typed = "", rest = ""] = /^([^:]*):(.*)$/s.exec(text) ?? [];
    const name = typed.toLowerCase();
    const value = Buffer.from(rest.trim()).toString("latin1");
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch (error) {
      throw usageError(`-H number ${index + 1} must be 'Name: value' on one line`, error);
    }
    const before = headers.get(name);
    headers.set(name, before ? `${before}${name === "cookie" ? ";" : ","} ${value}` : value);
  }
  return headers;
}

/** JSON is sent as UTF-8, however an editor saved it. Any other file is sent byte for byte. */
async function readBody(given: string, isJson: boolean): Promise<Buffer> {
  if (given.startsWith("@")) return isJson ? Buffer.from(await readJson(given.slice(1))) : readInput(given.slice(1));
  const mistake = isJson && given !== "" ? jsonMistake(given) : undefined;
  if (mistake === undefined) return Buffer.from(given);
  throw usageError(`-d is not valid JSON: ${printable(mistake)}. For a file, write -d @file; or set -H Content-Type`);
}

function readWebhook({ webhook: scheme, secretFile }: DrillOptions): Webhook | undefined {
  if (scheme === undefined && secretFile === undefined) return undefined;
  if (scheme === undefined || secretFile === undefined) throw usageError("pass --webhook and --secret-file together");
  let secret: WebhookSecret;
  try {
    secret = readSecret({ kind: "file", name: secretFile }, SENDERS[scheme], {});
  } catch (error) {
    throw usageError(printable(error instanceof Error ? error.message : String(error)), error);
  }
  // Without the secret's alternative key, a request has one signature, as a sender's usually does.
  if (secret.kind === "shared") return { scheme, secret: { kind: "shared", key: secret.key } };
  throw usageError("--secret-file contains a public key, which cannot sign: use a shared secret (whsec_…)");
}
