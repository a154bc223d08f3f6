/** Interprets a target's response: whether the target is healthy, and when a failed delivery is retried. */
import type { DurationMs } from "../../base/units.ts";
import { fullJitter } from "../backoff.ts";

interface RetrySettings {
  /** 0 for no limit. */
  readonly max_attempts: number;
  readonly backoff_base: DurationMs;
  readonly backoff_cap: DurationMs;
}

interface FailedAttempt {
  readonly number: number;
  /** The response's `Retry-After` header. */
  readonly retryAfter: string | undefined;
  /** Wall time in ms, for a `Retry-After` date. */
  readonly now: number;
  /** Uniform in [0, 1). */
  readonly jitter: number;
}

/** False for a status that blames the target. Any other status is about the one event. */
export function isHealthyStatus(status: number): boolean {
  return status < 500 && status !== 408 && status !== 410 && status !== 429;
}

/** The delay after a failed attempt, ms. It is at least 1, because 0 would select the namespace's backoff. */
export function retryDelay(settings: RetrySettings, { number, retryAfter, now, jitter }: FailedAttempt): number {
  const { max_attempts: max, backoff_base: base, backoff_cap: cap } = settings;
  // The next Begin turns the record into a dead letter, which operators should see immediately.
  if (max > 0 && number >= max) return 1;
  const requested = requestedDelay(retryAfter ?? "", now);
  return requested > 0 ? Math.min(requested, cap) : Math.max(1, fullJitter({ base, cap }, number, jitter));
}

/** Reads seconds or an HTTP date. The result is not positive if the header is invalid or asks for no delay. */
function requestedDelay(header: string, now: number): number {
  if (/^\d+(\.\d+)?$/.test(header)) return Math.ceil(Number(header) * 1000);
  return header.endsWith(" GMT") ? Date.parse(header) - now : 0;
}
