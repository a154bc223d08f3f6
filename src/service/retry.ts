/** Retries the sidecar's own calls. The limits keep the retries of a store outage from using all of its CPU. */
import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import type { CallResult } from "./call.ts";
import type { ErrorStatus } from "./status.ts";

/** While this many requests are being retried, a further one returns its first error. */
const RETRYING_REQUESTS_MAX = 1024;
/** All cleanups together retry about once per this interval, ms. */
const CLEANUP_INTERVAL_MS = 1;
const CLEANUP_PAUSE_MS_MAX = 10_000;

/** The calls of this process that are being retried. */
const retrying = { request: 0, cleanup: 0, result: 0 };

export interface RetryOptions {
  /**
   * A `request` has not run, so its retries are limited and its client can retry instead. A `cleanup` frees a key, and
   * may be delayed but not dropped. Retries that store the `result` of an effect are not limited.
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
