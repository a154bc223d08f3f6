/** Large embedded stores. Each is filled once, and every sidecar gets a copy. */
import { closeSync, cpSync, existsSync, fsyncSync, openSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { durationMs, epochMs, epochUs } from "../../src/base/units.ts";
import { openEmbeddedStore } from "../../src/store/embedded/open.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { repeat, Stopwatch } from "../load/loops.ts";
import { LEASE_MS, recordAt } from "../load/payloads.ts";
import { RETENTION, storeWork } from "../load/store-work.ts";
import type { SuiteDeps } from "../suite.ts";
import { whole } from "../table.ts";

/** Effects per second of the simulated clock that fills a store. Its records expire at the same rate. */
export const FILL_RATE = 1500;
const FILL_LOOPS = 512;
/** The time at which every store is full. */
const FULL_AT = Date.UTC(2026, 0, 1);
/** An expiring store has already deleted this share of its records, so that it contains deletion markers. */
const EXPIRED_SHARE = 0.3;
const POLL_MS = 20;
const SWEEP_LAG_MS_MAX = 2000;

export interface LargeStore {
  readonly records: number;
  /** True if records and results expire from now on. */
  readonly expires: boolean;
}

/** Returns the store's directory in `folder`, and fills it unless an earlier run has. */
export async function filled(store: LargeStore, folder: string, deps: SuiteDeps): Promise<string> {
  const directory = join(folder, `${store.expires ? "expiring" : "growing"}-${store.records}`);
  if (existsSync(directory)) return directory;
  const partial = `${directory}.partial`;
  rmSync(partial, { recursive: true, force: true });
  await fill(store, partial, deps);
  renameSync(partial, directory);
  return directory;
}

/** Copies a store. The Node flags set a sidecar's clock to the time at which the store was full. */
export function copyOf(directory: string, copy: string): { readonly url: string; readonly flags: readonly string[] } {
  cpSync(directory, copy, { recursive: true });
  // Otherwise the kernel would write the copy during the measurement.
  for (const name of readdirSync(copy)) {
    const file = openSync(join(copy, name), "r");
    fsyncSync(file);
    closeSync(file);
  }
  const shift = `const now=Date.now,shift=${FULL_AT}-now();Date.now=()=>now()+shift`;
  return { url: `embedded:${copy}`, flags: ["--import", `data:text/javascript,${shift}`] };
}

async function fill({ records, expires }: LargeStore, directory: string, { progress, signal }: SuiteDeps) {
  const effects = Math.round(records * (expires ? 1 + EXPIRED_SHARE : 1));
  const lifeMs = Math.round((records / FILL_RATE) * 1000);
  const short = { tombstone: durationMs(Math.max(1, lifeMs - LEASE_MS)), result: durationMs(Math.round(lifeMs / 4)) };
  let done = 0;
  const now = () => epochMs(FULL_AT - Math.round(((effects - done) / FILL_RATE) * 1000));
  const clock = { now, nowUs: () => epochUs(now() * 1000) };
  const store = await openEmbeddedStore({ directory, clock, logger: silentLogger, sweepEveryMs: POLL_MS });
  try {
    let next = 0;
    const work = storeWork(store, expires ? { ...RETENTION, ...short } : RETENTION, () => recordAt(next++));
    while (done < effects) {
      signal.throwIfAborted();
      progress.show(`filling a store: ${whole(done)} of ${whole(effects)} effects`);
      const [stopwatch, count] = [new Stopwatch(), Math.min(FILL_RATE, effects - done)];
      await repeat(count, FILL_LOOPS, async () => void (await work.step(stopwatch)));
      done += count;
      while ((store.status().shards[0]?.removed?.lagMs ?? 0) > SWEEP_LAG_MS_MAX) await pause(POLL_MS);
    }
  } finally {
    await store.close();
  }
}
