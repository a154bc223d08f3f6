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

/** The health that a sidecar reports. `unknownService` means that it has no service of that name. */
export type Health = "serving" | "notServing" | "unknownService";

export interface HealthOptions extends CallOptions {
  /** The full name of a service, such as `onceward.v1.LeaseService`. Default: the whole sidecar. */
  readonly service?: string | undefined;
}

/** A client of one sidecar. Except for `once`, `run` and workflow steps, calls reject only with `OncewardError`. */
export interface Onceward extends IdempotencyCalls {
  readonly leases: Leases;
  readonly sequences: Sequences;
  readonly admin: Admin;
  /**
   * Runs the effect once for this operation and key, and resolves to its return value after a JSON round trip. Later
   * calls get the same value without running the effect, so a key must name one intent, such as a payment or a refund.
   * A returned query builder is awaited. For an Observable, the last value is stored: wrap it in `lastValueFrom` to get
   * the right type. A generator is rejected.
   *
   * If the effect throws anything but `Retryable` or `Fatal`, its outcome is unknown. Rejects with the effect's error,
   * with `NotRun` if the effect did not run and there is no result to replay, or with `NotStored` if the effect ran but
   * storing its result failed or was not confirmed.
   *
   * Never call it inside your own database transaction: use `attempt.inTx`.
   *
   * @example
   * ```ts
   * // One mail per payment. After a crash, the key is held until an operator resolves it.
   * const send = async (attempt: OnceAttempt) => {
   *   const mail = await mailer.send({ to: payment.email, reference: attempt.downstreamKeyOf("mail") });
   *   return mail.id;
   * };
   * const mailId = await onceward.once("receipt", payment.id, send, {
   *   fingerprint: { email: payment.email },
   *   retentionMs: 90 * 86_400_000,
   * });
   * ```
   */
  once<T>(
    operation: string,
    key: string,
    effect: (attempt: OnceAttempt) => Promise<T> | T,
    options?: OnceOptions<NoInfer<T>>,
  ): Promise<T>;
  /**
   * Runs the effect of a queue message once, even if it is redelivered, and resolves to what to do with the message.
   * Use the message's id as the key. It waits for another consumer of the same message only if `waitMs` is set.
   */
  handle(
    operation: string,
    key: string,
    effect: (attempt: OnceAttempt) => unknown,
    options?: HandleOptions,
  ): Promise<Handled>;
  /**
   * Returns one instance of a workflow, such as the checkout of an order. The options apply to all its steps. It can
   * resume while the results of its earlier steps are stored: for 90 days, unless you set `retentionMs`.
   */
  workflow(name: string, instance: string, options?: OnceOptions): Workflow;
  /**
   * Stores an event, which the sidecar then delivers to the topic's targets. Safe to repeat with the same key. Bytes
   * and strings are sent unchanged, and any other body as JSON.
   *
   * Rejects with the reason `MISMATCH` if the key was used with another body, or `INBOX_FULL` if the backlog is full.
   */
  enqueue(topic: string, key: string, body: unknown, options?: EnqueueOptions): Promise<Enqueued>;
  /** The low-level form of `once`: the effect returns an encoded result, and errors carry the sidecar's outcome. */
  run(address: Address, options: RunOptions, effect: Effect): Promise<RunResult>;
  /** Returns the sidecar's health. Rejects if the sidecar does not respond. */
  health(options?: HealthOptions): Promise<Health>;
  /**
   * Calls any unary RPC, for those that have no method of their own. The request and the response use the JSON form
   * that `onceward --json` prints.
   */
  readonly call: CallRpc;
  /**
   * Rejects pending calls, whose outcome is then unknown, and all later calls. Background retries get one last try of
   * up to 500 ms. Safe to call twice.
   */
  close(): void;
}
