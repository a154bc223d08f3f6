/** Finds the peak rate of the mix, and offers a fixed rate. */
import { setTimeout as pause } from "node:timers/promises";
import { runAtRate, runLoops, type Work } from "../load/loops.ts";
import { OFFERED } from "../load/protocol.ts";
import { mergedAndSorted, percentile, spread } from "../statistics.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { KINDS, type Kind, type Mix } from "./mix.ts";

const PEAK_BURSTS = 5;
const PEAK_BURST_MS = 3000;
/** Load is offered in slices of this length, ms. They start on schedule, even if earlier ones have not finished. */
const SLICE_MS = 1000;
/** Operations of a slice that have not finished after this long are given up, ms. */
const SLICE_MS_MAX = 45_000;
/** While this many operations are in flight, further ones are skipped. This bounds the generator's memory. */
const IN_FLIGHT_MAX = 15_000;
const MESSAGES_MAX = 5;

/** Counts errors, and keeps the first few messages. */
class Errors {
  readonly messages = new Set<string>();
  count = 0;

  add(source: string, error: unknown): void {
    this.count++;
    if (this.messages.size >= MESSAGES_MAX) return;
    this.messages.add(`${source}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** What one kind of traffic achieved in an interval. */
export interface Served {
  readonly operations: number;
  readonly p99Ms: number;
}

interface Peak {
  readonly rate: number;
  readonly cpu: number;
}

export class Load {
  readonly errors = new Errors();
  readonly #mix: Mix;
  readonly #signal: AbortSignal;
  #inFlight = 0;

  constructor(mix: Mix, signal: AbortSignal) {
    this.#mix = mix;
    this.#signal = signal;
  }

  /**
   * Operations per second of all kinds together, by callers that take the kinds in turn, and the share of a core that
   * process `pid` used. Well below 1, something else than that process limited the rate.
   */
  async peak({ loops, warmUpMs, pid }: Record<"loops" | "warmUpMs" | "pid", number>): Promise<Peak> {
    let [started, served] = [0, 0];
    const work: Work = {
      step: async (stopwatch) => {
        this.#signal.throwIfAborted();
        const kind = KINDS[started++ % KINDS.length] ?? "grpc";
        if (await this.#succeeds(kind, () => this.#mix[kind].step(stopwatch))) served++;
      },
    };
    const bursts: Peak[] = [];
    while (bursts.length < Math.ceil(warmUpMs / PEAK_BURST_MS) + PEAK_BURSTS) {
      const [servedBefore, cpuBefore] = [served, cpuUsedUs(pid)];
      const { seconds } = await runLoops(work, { loops, ms: PEAK_BURST_MS });
      bursts.push({ rate: (served - servedBefore) / seconds, cpu: (cpuUsedUs(pid) - cpuBefore) / 1e6 / seconds });
    }
    const median = (field: keyof Peak) => spread(bursts.slice(-PEAK_BURSTS).map((burst) => burst[field])).median;
    return { rate: median("rate"), cpu: median("cpu") };
  }

  /**
   * Offers `perSecond` operations of one kind for `ms`, starting at `from` on the clock of `performance.now()`. Errors
   * are counted, and do not stop it.
   */
  async offer(kind: Kind, { from, ms, perSecond }: Record<"from" | "ms" | "perSecond", number>): Promise<Served> {
    let operations = 0;
    const work: Work = {
      step: async (stopwatch) => {
        if (this.#inFlight >= IN_FLIGHT_MAX) return;
        if (await this.#succeeds(kind, () => this.#mix[kind].step(stopwatch))) operations++;
      },
    };
    const slice = async (dueAt: number): Promise<Float64Array> => {
      await pause(Math.max(0, dueAt - performance.now()));
      const lateMs = Math.max(0, performance.now() - dueAt);
      const { promise: overdue, reject } = Promise.withResolvers<never>();
      const timer = setTimeout(() => reject(new Error(`no response within ${SLICE_MS_MAX / 1000} s`)), SLICE_MS_MAX);
      try {
        const { latencies } = await Promise.race([
          runAtRate(work, { stepsPerSecond: perSecond, ms: SLICE_MS }),
          overdue,
        ]);
        return Float64Array.from(latencies[OFFERED.step] ?? [], (latency) => latency + lateMs);
      } catch (error) {
        this.errors.add(kind, error);
        return new Float64Array();
      } finally {
        clearTimeout(timer);
      }
    };
    const slices = await Promise.all(Array.from({ length: ms / SLICE_MS }, (_, n) => slice(from + n * SLICE_MS)));
    return { operations, p99Ms: percentile(mergedAndSorted(slices), 0.99) };
  }

  async #succeeds(kind: Kind, step: () => Promise<unknown>): Promise<boolean> {
    this.#inFlight++;
    try {
      await step();
      return true;
    } catch (error) {
      this.errors.add(kind, error);
      return false;
    } finally {
      this.#inFlight--;
    }
  }
}
