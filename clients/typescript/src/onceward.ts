import type { Admin } from "./admin.ts";
import type { Address, CallOptions } from "./arguments.ts";
import type { Enqueued, EnqueueOptions } from "./enqueue.ts";
import type { HandleOptions } from "./handle.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import type { Leases } from "./leases.ts";
import type { OnceOptions } from "./once.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { CallRpc } from "./rpc.ts";
import type { Effect, RunOptions, RunResult } from "./run.ts";
import type { Sequences } from "./sequences.ts";
import type { Handled } from "./verdict.ts";
import type { Workflow } from "./workflow.ts";

/** What a sidecar says of itself; `unknownService`: it has no service of that name. */
export type Health = "serving" | "notServing" | "unknownService";

export interface HealthOptions extends CallOptions {
  /** A service's full name, as `onceward.v1.LeaseService`; left out = the sidecar as a whole. */
  readonly service?: string | undefined;
}

/**
 * A client of one sidecar. Every call but `once`, `run` and the steps of a workflow rejects with `OncewardError` and
 * nothing else.
 */
export interface Onceward extends IdempotencyCalls {
  readonly leases: Leases;
  readonly sequences: Sequences;
  readonly admin: Admin;
  /**
   * Runs the effect if nobody has run it for this operation and key, and resolves to what it returned, as JSON gives it
   * back. Whoever asks later gets the same, and the effect does not run.
   *
   * An effect that throws may have happened, unless it throws `Retryable` or `Fatal`. Rejects with what it threw, with
   * `NotRun` where there is no result, or with `NotStored` where another attempt has taken its place.
   */
  once<T>(
    operation: string,
    key: string,
    effect: (attempt: OnceAttempt) => Promise<T> | T,
    options?: OnceOptions<NoInfer<T>>,
  ): Promise<T>;
  /**
   * Runs the effect of a message once, whatever its queue delivers again, and resolves to what to do with the message.
   * The key is the message's id. Does not wait for another consumer of the same message, unless `waitMs` says so.
   */
  handle(
    operation: string,
    key: string,
    effect: (attempt: OnceAttempt) => unknown,
    options?: HandleOptions,
  ): Promise<Handled>;
  /** A run of several steps, such as the checkout of one order. The options hold for all of its steps. */
  workflow(name: string, instance: string, options?: OnceOptions): Workflow;
  /**
   * Stores an event, which the sidecar then delivers to the topic's targets. Safe to repeat with the same key. Bytes
   * and strings are sent unchanged, and any other body as JSON.
   *
   * Rejects with the reason `MISMATCH` if the key was used with another body, or `INBOX_FULL` if the backlog is full.
   */
  enqueue(topic: string, key: string, body: unknown, options?: EnqueueOptions): Promise<Enqueued>;
  /** What `once` is made of: takes and gives results as they are stored, and says what the sidecar said. */
  run(address: Address, options: RunOptions, effect: Effect): Promise<RunResult>;
  /** Does the sidecar serve? Rejects when nobody answers. */
  health(options?: HealthOptions): Promise<Health>;
  /**
   * The door below all other calls: sends a message of the contract and gives its answer, both as the JSON that
   * `onceward --json` prints. For what has no method of its own.
   */
  readonly call: CallRpc;
  /**
   * Rejects pending calls, whose outcome is then unknown, and all later calls. Background retries get one last try of
   * up to 500 ms. Safe to call twice.
   */
  close(): void;
}
