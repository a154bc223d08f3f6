import { setTimeout as pause } from "node:timers/promises";
import type { Burst } from "../load/protocol.ts";
import type { Progress } from "../progress.ts";
import { seeded, shuffled } from "../random.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import type { RunningVariant } from "./running-variants.ts";
import { isSingle } from "./variants.ts";

/** Calls at once where one call carries many items: as many as keep a server busy. */
const BATCH_LOOPS = 4;
/** How long a server is left alone after its burst, ms. What it still does then is part of what the burst cost. */
const SETTLE_MS = 100;

/** Fewer say nothing, however late it is. */
const ROUNDS_MIN = 3;

/** One burst of one variant. */
export interface Measurement {
  readonly round: number;
  readonly variant: string;
  readonly burst: Burst;
  /** CPU that the burst cost each process, µs; NaN = has no such process, or it is not known. */
  readonly serverUs: number;
  readonly redisUs: number;
}

export interface RunOptions {
  /** How many rounds have been measured already, with other processes, and how many there are to be in all. */
  readonly before: number;
  readonly inAll: number;
  readonly rounds: number;
  readonly burstMs: number;
  readonly loops: number;
  readonly seed: number;
  /** By performance.now(): no round after the first {@link ROUNDS_MIN} is begun that would not be over by then. */
  readonly endsAt: number;
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/** Short bursts of every variant, in another order each round, so that whatever the machine does hits them alike. */
export async function runRounds(
  runningVariants: readonly RunningVariant[],
  options: RunOptions,
): Promise<Measurement[]> {
  const { before, inAll, rounds, progress, endsAt } = options;
  const random = seeded(options.seed + before);
  const measured: Measurement[] = [];
  let longestMs = 0;
  for (let round = 1; round <= rounds; round++) {
    const from = performance.now();
    if (round > ROUNDS_MIN && from + longestMs > endsAt) {
      progress.note(`time is up: ${before + round - 1} rounds of ${inAll} were measured`);
      break;
    }
    for (const runningVariant of shuffled(runningVariants, random)) {
      options.signal.throwIfAborted();
      progress.show(`round ${before + round} of ${inAll}: ${runningVariant.variant.name}`);
      measured.push(await measure(runningVariant, { ...options, round: before + round }));
    }
    longestMs = Math.max(longestMs, performance.now() - from);
  }
  return measured;
}

/** One burst; calls in batches have fewer callers than `loops`. */
export async function measure(
  { variant, loader, server, redis }: RunningVariant,
  { round, loops, burstMs, signal }: Pick<RunOptions, "loops" | "burstMs" | "signal"> & { readonly round: number },
): Promise<Measurement> {
  const before = { server: usedUs(server), redis: usedUs(redis) };
  const burst = await loader.burst(variant.name, {
    loops: isSingle(variant) ? loops : BATCH_LOOPS,
    ms: burstMs,
  });
  await pause(SETTLE_MS, undefined, { signal });
  const serverUs = usedUs(server) - before.server;
  return { round, variant: variant.name, burst, serverUs, redisUs: usedUs(redis) - before.redis };
}

function usedUs(pid: number | undefined): number {
  return pid === undefined ? Number.NaN : cpuUsedUs(pid);
}
