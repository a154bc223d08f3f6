import type { ServiceDeps } from "../../src/service/context.ts";
import { CensusTotals } from "../../src/store/census.ts";
import type { CountedState, IdempotencyStore, StateCount } from "../../src/store/port.ts";
import { eventually } from "./eventually.ts";

/** Bounds the loop: far more pages than any test has. */
const PAGES_MAX = 2000;

/** Every page of a census added up, by state. */
export async function censusOf(store: IdempotencyStore, namespace: string, limit: number) {
  const count = new CensusTotals();
  let cursor = "";
  for (let n = 0; n === 0 || (cursor !== "" && n < PAGES_MAX); n++) {
    const page = await store.census({ namespace, limit, cursor });
    for (const [state, counted] of page.counted) count.add(state, counted);
    cursor = page.next;
  }
  return Object.fromEntries(count.byState) as Partial<Record<CountedState, StateCount>>; // the map's own entries
}

/** Runs a service's census job until it has counted these namespaces. A job cannot be run again. */
export async function runCensus({ census }: Pick<ServiceDeps, "census">, namespaces: readonly string[]): Promise<void> {
  census.start();
  await eventually(() => namespaces.every((name) => census.latest(name) !== undefined)).finally(() => census.close());
}
