/** What a drill is asked to do, and what it finds. */
import type { WebhookSecret } from "../config/webhook-secret.ts";
import { type BuiltInScheme, SENDERS, signsTimestamp } from "../config/webhook-senders.ts";

/** In the order in which they run. `lost-reply` follows `crash`, so that no later crash is blamed on it. */
export const SCENARIOS = [
  "retry",
  "concurrent",
  "disconnect",
  "changed-body",
  "bad-signature",
  "stale-signature",
  "out-of-order",
  "restart",
  "crash",
  "lost-reply",
  "error-reply",
] as const;
export type Scenario = (typeof SCENARIOS)[number];

/** It would fail some correct services, such as one whose mail is best effort, so it runs only with `--only`. */
export const ON_REQUEST: Scenario = "error-reply";

export const CONCURRENT_COPIES = 16;
export const STEPS_MAX = 200;
/** Four events have 24 orders, and five would have 120. */
export const EVENTS_MAX = 4;

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface Dependency extends Endpoint {
  readonly name: string;
}

export interface Webhook {
  readonly scheme: BuiltInScheme;
  readonly secret: WebhookSecret;
}

/** `{key}` is replaced in the URL, the headers and the bodies. */
export interface RequestTemplate {
  readonly url: string;
  readonly method: string;
  /** By lowercase name. An empty value removes a default header. */
  readonly headers: ReadonlyMap<string, string>;
  /** One character per byte, so that a binary body stays intact. Only `out-of-order` uses more than the first. */
  readonly bodies: readonly string[];
  readonly webhook: Webhook | undefined;
}

export interface DrillPlan {
  readonly request: RequestTemplate;
  /** Where the URL leads. */
  readonly service: Endpoint;
  readonly count: string | undefined;
  readonly state: string | undefined;
  readonly start: string | undefined;
  readonly dependencies: readonly Dependency[];
  readonly scenarios: readonly Scenario[];
  /** The statuses that mean success besides 2xx. */
  readonly successStatuses: readonly number[];
  readonly failsOnHeld: boolean;
  readonly settleMs: number;
  /** For one request, and for one run of the count or state command. */
  readonly timeoutMs: number;
  readonly startTimeoutMs: number;
  readonly env: NodeJS.ProcessEnv;
}

/** A dependency's reply to the service, counted from 1 for each dependency and request. */
export interface Step {
  readonly dependency: string;
  readonly reply: number;
  /** How many replies had arrived when its request was sent. Below `reply - 1`, it ran in parallel with other steps. */
  readonly follows: number;
  /** The command of the request that it replies to, such as `COMMIT`, if that can be read. */
  readonly word: string | undefined;
  /** Its request is plain HTTP/1, and `word` is the method. */
  readonly isHttp: boolean;
  /** It is the first reply on its connection. */
  readonly opensConnection: boolean;
}

export type Verdict = "once" | "held" | "duplicated" | "lost" | "wrong" | "blocked" | "not-reached";

export interface DrillCase {
  readonly scenario: Scenario;
  /** Position among the steps of one request, from 1; null if the case is not about a step. */
  readonly step: number | null;
  readonly key: string;
  /** Null in `out-of-order`, which compares states. */
  readonly effects: number | null;
  readonly verdict: Verdict;
  /** What the drill did, as a sentence. */
  readonly action: string;
  /** What it then saw. It may quote the service. */
  readonly observed: string;
}

export interface DrillResult {
  readonly cases: readonly DrillCase[];
  /** Of one request; empty if none was traced. */
  readonly steps: readonly Step[];
  readonly notes: readonly string[];
}

/** These may restart the service or cut its connections. The others break nothing in it. */
export const DISRUPTIVE: readonly Scenario[] = ["restart", "crash", "lost-reply", "error-reply"];

export function isFailure(verdict: Verdict, { failsOnHeld }: Pick<DrillPlan, "failsOnHeld">): boolean {
  return verdict === "held" ? failsOnHeld : verdict !== "once" && verdict !== "not-reached";
}

/** Why a scenario cannot run with these options; undefined if it can. */
export function whyUnavailable(scenario: Scenario, plan: Omit<DrillPlan, "scenarios">): string | undefined {
  const { webhook, bodies } = plan.request;
  if (plan.count === undefined && scenario !== "out-of-order") return "needs --count";
  switch (scenario) {
    case "out-of-order":
      return plan.state === undefined ? "needs --state and several -d" : undefined;
    case "retry":
    case "concurrent":
    case "disconnect":
      return undefined;
    case "changed-body":
      return bodies[0] === "" ? "needs -d" : undefined;
    case "bad-signature":
    case "stale-signature": {
      if (webhook === undefined) return "needs --webhook";
      const hasNoTimestamp = !signsTimestamp(SENDERS[webhook.scheme]);
      return scenario === "stale-signature" && hasNoTimestamp ? "needs a scheme that signs a timestamp" : undefined;
    }
    case "restart":
    case "crash":
      return plan.start === undefined ? "needs --start" : undefined;
    case "lost-reply":
    case "error-reply":
      return plan.dependencies.length === 0 ? "needs --start and --dependency" : undefined;
  }
}

/** The drill cannot give a verdict, because its setup does not work. The lines may quote the service or a command. */
export class HarnessError extends Error {
  readonly lines: readonly string[];

  constructor(...lines: readonly string[]) {
    super(lines.join("\n"));
    this.name = "HarnessError";
    this.lines = lines;
  }
}

/** Long enough for a problem document, whose fix comes last. */
const EXCERPT_LENGTH = 500;

/** The beginning of outside text, in quotes. */
export function quote(text: string): string {
  const trimmed = text.trim();
  return `"${trimmed.slice(0, EXCERPT_LENGTH)}${trimmed.length > EXCERPT_LENGTH ? "…" : ""}"`;
}
