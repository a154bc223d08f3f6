import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { histories } from "../support/history.ts";
import { align, type PlayOptions, play } from "../support/player.ts";
import { openReference, type ReferenceHarness } from "../support/reference-store.ts";
import { SEED } from "../support/seeded.ts";
import type { Harness } from "./harness.ts";

/** The number of random histories. A history is a sequence of calls and clock changes. */
const RUNS = Number(process.env.ONCEWARD_RUNS ?? 250);
const HISTORY_LENGTH_MAX = 60;
/** Time allowed per history on a busy machine, in ms. */
const HISTORY_MS_MAX = 2_000;
/** Time allowed for all histories, including the shrinking of a failure, in ms. */
const PLAY_MS_MAX = 60_000 + RUNS * HISTORY_MS_MAX;

/** The stores must respond to random histories as the reference store does. `share` is the fraction of RUNS to run. */
export function differentialCases(
  stores: Readonly<Record<string, () => Promise<Harness>>>,
  { share, ...options }: { readonly share: number } & PlayOptions,
): void {
  let reference: ReferenceHarness | undefined;
  const harnesses: Harness[] = [];

  beforeAll(async () => {
    reference = await openReference();
    for (const open of Object.values(stores)) harnesses.push(await open());
    await align([reference, ...harnesses]);
  });
  afterAll(async () => {
    for (const harness of harnesses) await harness.close();
  });

  it(`returns the reference store's outcomes, seed ${SEED}`, { timeout: 2 * PLAY_MS_MAX }, async () => {
    const property = fc.property(histories(HISTORY_LENGTH_MAX), async (history) => {
      if (reference === undefined) throw new Error("the reference is not open");
      for await (const { event, answers } of play(reference, harnesses, history, options)) {
        const [expected, ...given] = answers;
        const actualByStore = Object.fromEntries(Object.keys(stores).map((name, i) => [name, given[i]]));
        const expectedByStore = Object.fromEntries(Object.keys(stores).map((name) => [name, expected]));
        expect(actualByStore, event.call).toEqual(expectedByStore);
      }
    });
    const limits = { interruptAfterTimeLimit: PLAY_MS_MAX, markInterruptAsFailure: true };
    await fc.assert(property, { numRuns: Math.ceil(RUNS * share), seed: SEED, ...limits });
  });
}
