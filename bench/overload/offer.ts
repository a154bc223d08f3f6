/**
 * Open-loop load. A program of bench/clients gets one line: `slow count rate count rate`. It starts the calls of both
 * phases on schedule, however many are still running. The first `slow` effects take 15 s. It prints one number per
 * call: 3 × its latency in ms, counted from its scheduled start, plus its index in {@link OUTCOMES}.
 *
 * The Go program also accepts the line `pace P` at any time. Its schedule then runs at P times the real time.
 */
import type { Caller } from "../clients/caller.ts";

/** `rejected`: the effect was not run, and the error says when to retry. */
const OUTCOMES = ["done", "rejected", "failed"] as const;

export interface Phase {
  readonly count: number;
  /** Calls per second. */
  readonly rate: number;
}

export interface OfferedCall {
  readonly outcome: (typeof OUTCOMES)[number];
  /** Its scheduled start, from the start of the offer. */
  readonly dueMs: number;
  readonly latencyMs: number;
}

export async function offer(caller: Caller, slow: number, first: Phase, second: Phase): Promise<OfferedCall[]> {
  const dueMs = (n: number) =>
    1000 * (Math.min(n, first.count) / first.rate + Math.max(0, n - first.count) / second.rate);
  const request = [slow, first.count, first.rate, second.count, second.rate];
  const results = await caller.request(request, dueMs(first.count + second.count));
  return results.map((result, n) => ({
    outcome: OUTCOMES[result % 3] ?? "failed",
    dueMs: dueMs(n),
    latencyMs: Math.floor(result / 3),
  }));
}
