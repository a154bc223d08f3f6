import { itemsOf } from "../load/protocol.ts";
import type { Progress } from "../progress.ts";
import type { WarmUp } from "../size.ts";
import { whole } from "../table.ts";
import { measure } from "./run.ts";
import type { RunningVariant } from "./running-variants.ts";
import { isSingle, storeOf, type Variant } from "./variants.ts";

/** How long a variant is called before somebody looks whether that was enough, ms. */
const STEP_MS = 500;
/** Share of the warm-up items of a process that each of its variants answers, whatever others did there before. */
const OWN_SHARE = 1 / 3;

interface WarmUpOptions {
  readonly warmUp: WarmUp;
  readonly loops: number;
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/** Calls every variant until V8 has optimized what an item takes: all processes at once, so that no core waits. */
export async function warmUpAll(runningVariants: readonly RunningVariant[], options: WarmUpOptions): Promise<void> {
  options.progress.show(`warming up ${runningVariants.length} variants`);
  const processes = Map.groupBy(runningVariants, ({ server }) => server);
  await Promise.all([...processes.values()].map((all) => warmUpProcess(all, options)));
}

async function warmUpProcess(
  runningVariants: readonly RunningVariant[],
  { warmUp, loops, signal }: WarmUpOptions,
): Promise<void> {
  let answered = 0;
  // Batches first: what an item takes is optimized sooner by them.
  for (const runningVariant of runningVariants.toSorted(
    (a, b) => itemsOf(b.variant.calls) - itemsOf(a.variant.calls),
  )) {
    const enough = answered + itemsToWarmUp(runningVariant.variant, warmUp, answered);
    while (answered < enough) {
      signal.throwIfAborted();
      answered += (await measure(runningVariant, { round: 0, loops, burstMs: STEP_MS, signal })).burst.calls;
    }
  }
}

/** How many items a variant has to answer where its process has answered so many of other variants. */
export function itemsToWarmUp(variant: Variant, warmUp: WarmUp, before: number): number {
  const all = isSingle(variant) ? warmUp[storeOf(variant) === "embedded" ? "embedded" : "single"] : warmUp.batches;
  return Math.max(all - before, Math.ceil(all * OWN_SHARE));
}

export function describeWarmUp({ batches, single, embedded }: WarmUp): string {
  return `${whole(batches)} items in batches, ${whole(single)} unary, ${whole(embedded)} on the embedded store`;
}
