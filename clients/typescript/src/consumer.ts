/** The part of a queue adapter that does not depend on the broker: keys, options, retries and what to do next. */

import { createHash } from "node:crypto";
import type { Ordering } from "./arguments.ts";
import type { Ask } from "./ask.ts";
import { messageOf, OncewardError, type Violation } from "./errors.ts";
import { fingerprintsOf } from "./fingerprint.ts";
import { isClosed, withRetries } from "./handle.ts";
import { idText, type OnceOptions } from "./once.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";
import { brand } from "./shared.ts";
import { inTraceOf } from "./trace.ts";
import type { Handled } from "./verdict.ts";

type Id = string | number | bigint;
type Shared = "namespace" | "repeatable" | "owner" | "leaseMs" | "retentionMs" | "timeoutMs";

/** Options that `once` also has mean the same. If a function of the message throws, the message is dead-lettered. */
export interface ConsumerOptions<Message> extends Pick<OnceOptions, Shared> {
  /** Default: the attribute `idempotency-key`, or else the broker's id of the message. */
  readonly key?: ((message: Message) => Id) | undefined;
  /** Default: the name of the queue. */
  readonly operation?: string | undefined;
  /** Default: the raw body. Return undefined for no fingerprint. */
  readonly fingerprint?: ((message: Message) => unknown) | undefined;
  readonly stream?: string | ((message: Message) => Id) | undefined;
  readonly ordering?: ((message: Message) => Ordering) | undefined;
  readonly ask?: ((message: Message, ...rest: Parameters<Ask<unknown>>) => ReturnType<Ask<unknown>>) | undefined;
  /** Default: 10. */
  readonly maxAttempts?: number | undefined;
  /** Default: 30 days. */
  readonly tombstoneRetentionMs?: number | undefined;
}

export type Apply<Message> = (message: Message, attempt: OnceAttempt) => unknown;

/** Why a message is given up. */
export interface DeadLetter {
  /** Its idempotency key. Empty if it has none. */
  readonly key: string;
  /** An outcome and its explanation, such as `FAILED: no such order`. */
  readonly reason: string;
}

/** `later`: the message is unfinished, because the signal aborted. */
export interface Decision extends DeadLetter {
  readonly action: "ack" | "later" | "gap" | "dead";
}

/** A message, with the parts that every broker has. */
export interface Delivery<Message> {
  readonly message: Message;
  readonly body: string;
  /** Used unless the options or the headers give a key. */
  readonly brokerKey: string | undefined;
  header(name: string): string | undefined;
}

/** A queue consumer cannot continue. Messages that it has not finished stay on the broker. */
export class ConsumerStopped extends Error {
  override readonly name = "ConsumerStopped";
}
brand(ConsumerStopped, "ConsumerStopped");

export const KEY_HEADER = "idempotency-key";
export const REASON_HEADER = "onceward-reason";

const DEFAULTS = { maxAttempts: 10, tombstoneRetentionMs: 30 * 86_400_000 };
const BYTES_MAX = { key: 512, operation: 128, stream: 256 };
const REASON_LENGTH_MAX = 1000;
const WARNING_INTERVAL_MS = 60_000;
/** The fields of a call whose values come from the message. */
const FROM_MESSAGE = /^(address\.(key|stream)|ordering\.(sequence|epoch|tiebreak))$/;

interface Setup<Message> {
  readonly onceward: Onceward;
  readonly apply: Apply<Message>;
  readonly options: ConsumerOptions<Message>;
  readonly queueName: string;
  readonly warn: (text: string) => void;
}

export class Consumer<Message> {
  readonly #setup: Setup<Message>;
  readonly #operation: string;
  /** The options that are the same for every message. */
  readonly #fixed: OnceOptions;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(setup: Setup<Message>) {
    const { key, operation, fingerprint, stream, ordering, ask, ...fixed } = setup.options;
    const { maxAttempts = DEFAULTS.maxAttempts, tombstoneRetentionMs = DEFAULTS.tombstoneRetentionMs } = fixed;
    this.#setup = setup;
    this.#operation = shortened(operation ?? setup.queueName, "operation");
    this.#fixed = { ...fixed, maxAttempts, tombstoneRetentionMs };
  }

  /** What is wrong with the options, as far as the client can tell without the sidecar. */
  async problems(): Promise<string[]> {
    const { onceward, apply, options } = this.#setup;
    const { key, fingerprint, ordering, ask, stream } = options;
    const problems = Object.entries({ apply: apply ?? null, key, fingerprint, ordering, ask })
      .filter(([, value]) => value !== undefined && typeof value !== "function")
      .map(([name]) => `${name} must be a function of the message`);
    if (ordering !== undefined && !stream) problems.push("ordering needs stream");
    // The client rejects an empty key before it sends anything, and reports every other violation with it.
    const violations = violationsOf(await onceward.handle(this.#operation, "", () => {}, this.#fixed));
    const others = violations.filter(({ field }) => field !== "address.key");
    return [...problems, ...others.map(({ field, problem }) => `${field} ${problem}`)];
  }

  /** Processes a message. The signal ends the retries, but not a running effect. @throws {ConsumerStopped} */
  async decide(delivery: Delivery<Message>, signal: AbortSignal): Promise<Decision> {
    const { onceward, apply } = this.#setup;
    let key = "";
    let options: OnceOptions;
    try {
      const chosen = this.#setup.options.key;
      key = nameOf(chosen ? chosen(delivery.message) : (delivery.header(KEY_HEADER) ?? delivery.brokerKey), "key");
      options = this.#optionsOf(delivery);
    } catch (error) {
      return { action: "dead", key, reason: reasonOf("BAD_MESSAGE", error) };
    }
    let thrown = "";
    const onRetry = ({ outcome, error }: Handled) => {
      if (outcome === "unknown") thrown = `last error: ${messageOf(error)}; `;
      if (outcome === "inProgress" || performance.now() - this.#warnedAt < WARNING_INTERVAL_MS) return;
      this.#warnedAt = performance.now();
      this.#setup.warn(`retrying the message ${JSON.stringify(key)}: ${reasonOf(outcome, error)}`);
    };
    const tryOnce = () => onceward.handle(this.#operation, key, (attempt) => apply(delivery.message, attempt), options);
    const retries = { ...options, retryForMs: Number.POSITIVE_INFINITY, signal, onRetry };
    return this.#decision(key, await inTraceOf(delivery.header, () => withRetries(tryOnce, retries)), thrown);
  }

  #optionsOf({ message, body }: Delivery<Message>): OnceOptions {
    const { fingerprint: fingerprintOf, stream, ordering: orderingOf, ask } = this.#setup.options;
    const fingerprint = fingerprintOf ? fingerprintOf(message) : body;
    if (fingerprint !== undefined) fingerprintsOf(fingerprint); // Throws here, where the message gets the blame.
    const ordering = orderingOf?.(message);
    return {
      ...this.#fixed,
      fingerprint,
      stream: stream && nameOf(typeof stream === "function" ? stream(message) : stream, "stream"),
      ordering: Number.isSafeInteger(ordering?.sequence) ? withBigInt(ordering as Ordering) : ordering,
      ask: ask && ((...rest) => ask(message, ...rest)),
    };
  }

  /** `thrown` is the effect's last error. The sidecar does not store one that left the outcome unknown. */
  #decision(key: string, verdict: Handled, thrown: string): Decision {
    const { action, outcome, error } = verdict;
    if (isClosed(verdict)) throw new ConsumerStopped("the onceward client was closed", { cause: error });
    if (action === "dead" && outcome === "refused") {
      const violations = violationsOf(verdict);
      if (violations.length === 0 || !violations.every(({ field }) => FROM_MESSAGE.test(field))) {
        throw new ConsumerStopped(`an option of the consumer is invalid: ${messageOf(error)}`, { cause: error });
      }
      return { action, key, reason: reasonOf("BAD_MESSAGE", error) };
    }
    if (action === "ack" && outcome !== "failed") {
      const isUsual = outcome === "done" || outcome === "stale";
      if (!isUsual) this.#setup.warn(`the message ${JSON.stringify(key)}: ${messageOf(error)}`);
      return { action, key, reason: "" };
    }
    const reason = reasonOf(outcome, error, outcome === "unresolved" ? thrown : "");
    return { action: action !== "later" ? "dead" : outcome === "gap" ? "gap" : "later", key, reason };
  }
}

/** A sequence number from JSON is a number. */
function withBigInt(ordering: Ordering): Ordering {
  return { ...ordering, sequence: BigInt(ordering.sequence) };
}

function violationsOf({ error }: Handled): readonly Violation[] {
  const { cause } = Object(error);
  return cause instanceof OncewardError ? cause.violations : [];
}

function reasonOf(outcome: string, error: unknown, prefix = ""): string {
  const name = outcome.replace(/(?<=[a-z])[A-Z]/g, "_$&").toUpperCase();
  return `${name}: ${prefix}${messageOf(error)}`.slice(0, REASON_LENGTH_MAX).toWellFormed();
}

/** A key or stream from a message, as the sidecar accepts it. */
function nameOf(value: Id | undefined, kind: "key" | "stream"): string {
  const text: unknown = idText(value ?? "");
  if (typeof text === "string" && text !== "" && text.isWellFormed()) return shortened(text, kind);
  throw new TypeError(`the ${kind} is ${JSON.stringify(value)}, but must be a non-empty string or an integer`);
}

function shortened(text: string, kind: keyof typeof BYTES_MAX): string {
  if (Buffer.byteLength(text) <= BYTES_MAX[kind]) return text;
  return `sha256:${createHash("sha256").update(text).digest("hex")}`;
}
