import type { Options } from "../options.ts";
import type { SuiteDeps } from "../suite.ts";
import { type Measurement, runRounds } from "./run.ts";
import { startVariants } from "./running-variants.ts";
import type { Variant } from "./variants.ts";
import { warmUpAll } from "./warm-up.ts";

/**
 * Spreads the rounds over sets of fresh processes, and runs them once for each number of callers. Returns one list of
 * measurements per number of callers. Rounds are numbered across the sets.
 */
export async function runSets(
  variants: readonly Variant[],
  callers: readonly number[],
  options: Options,
  { workspace, progress, signal }: SuiteDeps,
): Promise<Measurement[][]> {
  const { sets, burstMs, warmUp } = options.size;
  const rounds = Math.ceil(options.size.rounds / sets);
  const measured = callers.map((): Measurement[] => []);
  for (let set = 0; set < sets; set++) {
    if (set > 0) await workspace.reset();
    const { runningVariants } = await startVariants(workspace, variants, options);
    await warmUpAll(runningVariants, { warmUp, loops: Math.max(...callers), signal, progress });
    const run = { before: set * rounds, inAll: sets * rounds, rounds, burstMs, seed: options.seed + set };
    for (const [index, loops] of callers.entries()) {
      const limits = { loops, endsAt: Number.POSITIVE_INFINITY, signal, progress };
      measured[index]?.push(...(await runRounds(runningVariants, { ...run, ...limits })));
    }
  }
  return measured;
}

export function describeSets({ size: { rounds, sets, burstMs } }: Options): string {
  return `${sets} sets of ${Math.ceil(rounds / sets)} rounds of ${burstMs} ms`;
}
