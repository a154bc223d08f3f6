import type { Code, OncewardError } from "./errors.ts";
import type { PendingCall } from "./pending-calls.ts";

/** The maximum pause before the second try, ms. It doubles with each try, up to `PAUSE_MS_MAX`. */
const PAUSE_MS_FIRST = 50;
/**
 * The longest backoff between tries, ms, not counting the sidecar's retry delay. It is short, because a call that is
 * still pausing when an outage ends may time out. A pausing Begin also keeps its slot in the Begin window, which can
 * keep other Begins from being sent.
 */
const PAUSE_MS_MAX = 500;

/** Accepts calls, and eventually settles each of them. */
export interface CallQueue<Out> {
  /**
   * Whether to retry a call whose credential was rejected. True for Complete: the effect has already run, so the call
   * keeps trying in case the credential is fixed.
   */
  readonly retriesUnauthenticated: boolean;
  push(call: PendingCall<Out>): void;
}

export interface Failed<Out> {
  readonly call: PendingCall<Out>;
  readonly error: OncewardError;
}

/**
 * The codes that a broken connection can produce, depending on the proxy in between, if any. They are treated alike,
 * because every call is safe to retry with the same arguments.
 */
const BROKEN: ReadonlySet<Code> = new Set(["INTERNAL", "CANCELLED", "UNKNOWN"]);
/** How grpc-js reports an HTTP 4xx. A proxy rejected the request deliberately, for example because it is too large. */
const MEANT = /^Received HTTP status code 4/;

/** Whether a proxy rejected the message, so that sending it again would not help. */
export function isRefusedByProxy({ code, reason, message }: OncewardError): boolean {
  return reason === undefined && BROKEN.has(code) && MEANT.test(message);
}

/**
 * Whether a retry may help: the sidecar was unavailable or overloaded, or the call did not reach it. An error without a
 * `reason` does not come from the sidecar.
 */
export function isRetryableStatus(error: OncewardError): boolean {
  const { code, reason, retryAfterMs } = error;
  if (code === "RESOURCE_EXHAUSTED") return retryAfterMs !== undefined && reason !== "INBOX_FULL";
  return code === "UNAVAILABLE" || (reason === undefined && BROKEN.has(code) && !isRefusedByProxy(error));
}

/**
 * Like {@link isRetryableStatus}, for a call that must arrive eventually: it also retries after a timeout or a rejected
 * credential.
 */
export function isTransient(error: OncewardError): boolean {
  if (error.code === "DEADLINE_EXCEEDED" || error.code === "UNAUTHENTICATED") return true;
  return isRetryableStatus(error) || error.reason === "CLIENT_OVERLOADED";
}

/** The gRPC statuses of calls whose credential was rejected, if the client has since loaded a new credential. */
const replaced = new WeakSet<object>();

/**
 * Marks a rejected call, by its status, to be resent with the new credential. That is safe even for a call with
 * `retry: false`, because the sidecar did not execute it.
 */
export function noteReplacedCredential(status: object): void {
  replaced.add(status);
}

/** The sidecar's retry delay, plus exponential backoff with full jitter. */
function pauseBefore(tries: number, { retryAfterMs = 0 }: OncewardError): number {
  const ceiling = Math.min(PAUSE_MS_MAX, PAUSE_MS_FIRST * 2 ** Math.min(tries - 1, 10));
  return retryAfterMs + Math.random() * ceiling;
}

/**
 * Retries the calls that can be retried before their deadline, with the same arguments, and fails the others. Calls
 * that failed together are retried after the same pause, so that they share a message again.
 */
export function settleOrRetry<Out>(failed: readonly Failed<Out>[], queue: CallQueue<Out>): void {
  const mayHelp = (error: OncewardError) =>
    isRetryableStatus(error) || (queue.retriesUnauthenticated && error.code === "UNAUTHENTICATED");
  let pause = 0;
  for (const { call, error } of failed) {
    call.tryFailed(error);
    if (mayHelp(error)) pause = Math.max(pause, pauseBefore(call.tries, error));
  }
  const next = Date.now() + pause;
  const again: PendingCall<Out>[] = [];
  for (const { call, error } of failed) {
    const mayResend = (call.retry && mayHelp(error)) || replaced.has(Object(error.cause));
    if (mayResend && next < call.deadline && !call.settled) again.push(call);
    else call.fail(error);
  }
  if (again.length === 0) return;
  setTimeout(() => {
    for (const call of again) if (!call.settled) queue.push(call);
  }, pause);
}
