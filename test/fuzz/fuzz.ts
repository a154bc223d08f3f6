/** Feeds a target with mutated inputs. The same seed gives the same inputs. */
import { getHeapStatistics } from "node:v8";
import { seeded } from "../../bench/random.ts";
import { mutate } from "./mutate.ts";
import type { Target } from "./target.ts";

/** Most memory outside V8's heap that one input of up to 1 MiB may take. The heap has its own limit. */
const ALLOCATED_BYTES_MAX = 64 * 1024 * 1024;
const CORPUS_MAX = 5000;
const KEPT_BYTES_MAX = 8192;

export interface FuzzRun {
  readonly seed: number;
  /** Called before each input. False ends the run. */
  next(input: Buffer, count: number): boolean;
}

/** Resolves with the number of distinct outcomes. Rejects at the first finding. */
export async function fuzz(target: Target, { seed, next }: FuzzRun): Promise<number> {
  const random = seeded(seed);
  const seeds = await target.seeds(seed);
  const corpus = [...seeds];
  const outcomes = new Set<string>();
  for (let count = 0; ; count++) {
    const from = random() < 0.5 ? seeds : corpus;
    const input = seeds[count] ?? mutate(from[Math.floor(random() * from.length)] ?? Buffer.alloc(0), corpus, random);
    if (!next(input, count)) return outcomes.size;
    const before = getHeapStatistics().external_memory;
    const outcome = (await target.run(input)).slice(0, 200).replace(/\d{2,}/g, "N");
    const allocated = getHeapStatistics().external_memory - before;
    if (allocated > ALLOCATED_BYTES_MAX) throw new Error(`${input.length} bytes of input allocated ${allocated} bytes`);
    if (outcomes.has(outcome) || corpus.length >= CORPUS_MAX || input.length > KEPT_BYTES_MAX) continue;
    outcomes.add(outcome);
    corpus.push(input);
  }
}
