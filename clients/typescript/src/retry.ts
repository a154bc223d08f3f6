import type { Code, OncewardError } from "./errors.ts";
import type { PendingCall } from "./pending-calls.ts";

/** Longest pause before the second try, ms, and how it grows: doubled each time up to the highest. */
const PAUSE_MS_FIRST = 50;
/** Short, because calls that have not noticed the end of an outage time out and keep others from being sent. */
const PAUSE_MS_MAX = 500;

/** Takes calls and settles them in the end. */
export interface CallQueue<Out> {
  /** True for Complete: its effect has run, so it waits for a rejected credential to be fixed. */
  readonly retriesUnauthenticated: boolean;
  push(call: PendingCall<Out>): void;
}

export interface Failed<Out> {
  readonly call: PendingCall<Out>;
  readonly error: OncewardError;
}

/**
 * What a connection that broke is called, by whether a proxy stands in it and by which. Every call may be made again
 * with the same arguments, so all of them are the same thing here.
 */
const BROKEN: ReadonlySet<Code> = new Set(["INTERNAL", "CANCELLED", "UNKNOWN"]);
/** A proxy means what it refuses, as a request that is too long for it: in the words of grpc-js. */
const MEANT = /^Received HTTP status code 4/;

/** Whether a proxy refused it, so that the same message need not come again. */
export function isRefusedByProxy({ code, reason, message }: OncewardError): boolean {
  return reason === undefined && BROKEN.has(code) && MEANT.test(message);
}

/**
 * Whether the same call may help: the sidecar could not answer, was too busy to, or did not get to it. Each of its own
 * errors has a reason.
 */
export function isPassing(error: OncewardError): boolean {
  const { code, reason, retryAfterMs } = error;
  if (code === "RESOURCE_EXHAUSTED") return retryAfterMs !== undefined && reason !== "INBOX_FULL";
  return code === "UNAVAILABLE" || (reason === undefined && BROKEN.has(code) && !isRefusedByProxy(error));
}

/** Like {@link isPassing}, for a call that must arrive eventually: it also outlasts timeouts and a stale credential. */
export function isTransient(error: OncewardError): boolean {
  if (error.code === "DEADLINE_EXCEEDED" || error.code === "UNAUTHENTICATED") return true;
  return isPassing(error) || error.reason === "CLIENT_OVERLOADED";
}

/** The statuses of calls that were rejected with a credential that has been replaced since. */
const replaced = new WeakSet<object>();

/** Has the call resent with the new credential, even one without retries: the sidecar executed nothing. */
export function noteReplacedCredential(status: object): void {
  replaced.add(status);
}

/** Full jitter, after what the sidecar asked for. */
function pauseBefore(tries: number, { retryAfterMs = 0 }: OncewardError): number {
  const ceiling = Math.min(PAUSE_MS_MAX, PAUSE_MS_FIRST * 2 ** Math.min(tries - 1, 10));
  return retryAfterMs + Math.random() * ceiling;
}

/**
 * Sends again, with the same arguments, what may be sent again in time; the others fail. Calls that failed together go
 * again together, after one pause: they share a message again.
 */
export function settleOrRetry<Out>(failed: readonly Failed<Out>[], queue: CallQueue<Out>): void {
  const mayHelp = (error: OncewardError) =>
    isPassing(error) || (queue.retriesUnauthenticated && error.code === "UNAUTHENTICATED");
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
