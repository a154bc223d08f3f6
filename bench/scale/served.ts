import { untilReady } from "../../test/support/ready.ts";
import { grpcReplays } from "../load/grpc-work.ts";
import { repeat, Stopwatch } from "../load/loops.ts";
import { recordAt } from "../load/payloads.ts";
import { shuffled } from "../random.ts";
import { mergedAndSorted, pairedRatios, percentile, type Spread, spread } from "../statistics.ts";
import { startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

/** Callers at once: few, so that it is the store that is timed and no queue. */
export const LOOPS = 4;
/** Replays in one burst. */
export const REPLAYS = 1000;

/** A store that is closed, and the records in it. */
interface Stored {
  readonly url: string;
  readonly records: number;
}

export interface Served {
  /** Latency of a replay on the large store, as its caller sees it, ms. */
  readonly p50: number;
  readonly p99: number;
  /** Medians of bursts, paired with those on the small store. */
  readonly ratio: Spread;
}

interface Options {
  readonly workspace: Workspace;
  readonly rounds: number;
  readonly random: () => number;
  readonly signal: AbortSignal;
}

/** Replays as callers have them: through a sidecar on each of two stores, called in turn. Latencies in ms. */
export async function compareServed(small: Stored, large: Stored, options: Options): Promise<Served> {
  const { workspace, rounds, random, signal } = options;
  await using ends = new AsyncDisposableStack();
  const serve = async (name: string, { url, records }: Stored) => {
    const sidecar = ends.adopt(await startSidecar(workspace, name, { store: url }), ({ end }) => end());
    await untilReady(sidecar.ops);
    const work = grpcReplays(sidecar.address, () => {
      const { address, digest } = recordAt(Math.floor(random() * records));
      return { key: address.key, digest };
    });
    return { work, bursts: [] as Float64Array[] };
  };
  const both = { small: await serve("sidecar-small", small), large: await serve("sidecar-large", large) };
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const { work, bursts } of shuffled([both.small, both.large], random)) {
      signal.throwIfAborted();
      const stopwatch = new Stopwatch();
      await repeat(REPLAYS, LOOPS, async () => void (await work.step(stopwatch)));
      const latencies = stopwatch.burst(0).latencies.Begin;
      if (latencies === undefined) throw new Error("the replays took no time");
      if (round > 0) bursts.push(latencies.sort());
    }
  }
  const medians = ({ bursts }: typeof both.small) => bursts.map((list) => percentile(list, 0.5));
  const all = mergedAndSorted(both.large.bursts);
  return {
    p50: percentile(all, 0.5),
    p99: percentile(all, 0.99),
    ratio: spread(pairedRatios(medians(both.large), medians(both.small))),
  };
}
