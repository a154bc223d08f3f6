import { type EpochMs, type EpochUs, epochMs, epochUs } from "./units.ts";

/** Returns the wall time. It is passed to whatever needs the time, so that a test can control it. */
export interface Clock {
  now(): EpochMs;
  nowUs(): EpochUs;
}

export const systemClock: Clock = {
  now: () => epochMs(Date.now()),
  nowUs: () => epochUs(Date.now() * 1000),
};

/** Milliseconds by a clock that never steps. Use it to measure durations, never to decide about records. */
export function monotonicMs(): number {
  return performance.now();
}

/** Formats seconds since 1970-01-01 UTC without the time zone: `2026-11-22T13:07:06`. */
export function utcText(seconds: number): string {
  return new Date(seconds * 1000).toISOString().slice(0, -".000Z".length);
}

/** Formats milliseconds since 1970 without rounding: `2026-11-22T13:07:06Z`, or `2026-11-22T13:07:06.250Z`. */
export function exactUtcText(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}
