/** Retries the sidecar's own calls. The limits keep the retries of a store outage from using all of its CPU. */
import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import type { CallResult } from "./call.ts";
import type { ErrorStatus } from "./status.ts";

/** Maximum number of calls of kind `request` that are retried at one time. Any further call returns its first error. */
const RETRYING_REQUESTS_MAX = 1024;
/** Calls of kind `cleanup` are spaced so that, all together, they retry about once per this interval, ms. */
const CLEANUP_INTERVAL_MS = 1;
const CLEANUP_PAUSE_MS_MAX = 10_000;

/** The number of calls that this process is retrying, by kind. */
const retrying = { request: 0, cleanup: 0, result: 0 };

export interface RetryOptions {
  /**
   * - `request`: the effect has not run, so the call may be given up, and its client can retry instead.
   * - `cleanup`: the call frees a key. Its retries are slowed down when there are many, but are not skipped.
   * - `result`: the call stores the result of an effect. Only `forMs` limits its retries.
   */
  readonly kind: keyof typeof retrying;
  readonly forMs: number;
  readonly stopping?: AbortSignal;
}

export function isTransient({ retryAfterMs }: ErrorStatus): boolean {
  return retryAfterMs !== undefined;
}

/** Retries a call until it gets a response or a permanent error. Returns the last error if it runs out of time. */
export async function retryTransient<Response>(
  call: () => Promise<CallResult<Response>>,
  { kind, forMs, stopping }: RetryOptions,
): Promise<CallResult<Response>> {
  const until = monotonicMs() + forMs;
  let result = await call();
  if (kind === "request" && retrying.request >= RETRYING_REQUESTS_MAX) return result;
  retrying[kind]++;
  try {
    while ("error" in result && isTransient(result.error)) {
      const pauseMs = result.error.retryAfterMs ?? 0;
      if (stopping?.aborted || monotonicMs() + pauseMs >= until) break;
      const spacingMs = kind === "cleanup" ? Math.min(retrying.cleanup * CLEANUP_INTERVAL_MS, CLEANUP_PAUSE_MS_MAX) : 0;
      await sleep(Math.max(pauseMs, spacingMs), stopping);
      result = await call();
    }
    return result;
  } finally {
    retrying[kind]--;
  }
}
