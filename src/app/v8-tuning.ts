/**
 * Tunes V8's memory and compiler for a process that serves calls. V8 reads sizes only when it starts, so a running
 * program can only set how much they may grow.
 */

import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import type { StoreKind } from "../config/store-setting.ts";

/**
 * Largest size of the young generation in bytes: 8 MiB, doubled because it is copied back and forth. See
 * docs/adr/0014-runtime-tuning.md.
 */
const YOUNG_BYTES_MAX = 16 * 1024 * 1024;
/** The same while requests have a backlog. They then run for longer, and would survive into the old generation. */
const BACKLOG_YOUNG_BYTES_MAX = 64 * 1024 * 1024;

/** Calls of a function until TurboFan optimizes it. It is the number after which V8 would use Maglev. */
const CALLS_BEFORE_OPTIMIZED = 400;

/**
 * How much the old generation may grow beyond what survived its last collection, in percent. It is half as much beside
 * an embedded store, whose memory comes on top of V8's. See docs/adr/0014-runtime-tuning.md.
 */
const HEAP_GROWTH_PERCENT: Readonly<Record<StoreKind, number>> = { redis: 100, postgres: 100, embedded: 50 };

/** The Node version on which the flags were measured. Another V8 may not support changing them at run time. */
const TUNED_NODE = /^26\./;

/**
 * Tunes V8 for a process that serves calls on that store. Call it after the start. The first changed flag makes V8
 * compile again what Node and the package contain in compiled form, which made a start of 230 ms 40 ms longer.
 */
export function tuneV8(store: StoreKind, hasBacklog?: () => boolean): void {
  if (!TUNED_NODE.test(process.versions.node)) return;
  disablePretenuringAndMaglev();
  optimizeSooner();
  setHeapGrowth(store);
  limitYoungGeneration(hasBacklog);
}

/**
 * Keeps short-lived objects out of the old generation. By default a sixth of what calls allocate stays there until the
 * next full collection, tens of megabytes of calls that ended long ago. There are two reasons. V8 allocates objects of
 * a kind that often survived directly in the old generation, such as HTTP/2 streams under load, and dead ones keep
 * alive all that they point to. By measurement, code that TurboFan has not optimized has the same effect. So this
 * allocation is switched off, and TurboFan replaces Maglev. See docs/adr/0014-runtime-tuning.md.
 */
export function disablePretenuringAndMaglev(): void {
  setFlagsFromString("--no-allocation-site-pretenuring");
  setFlagsFromString("--no-maglev");
}

/**
 * Makes TurboFan optimize functions as early as Maglev would. Call it after the start, or V8 optimizes code that only
 * the start uses.
 */
export function optimizeSooner(): void {
  setFlagsFromString(`--invocation-count-for-turbofan=${CALLS_BEFORE_OPTIMIZED}`);
}

/**
 * Sets how far the old generation may grow before it is collected. After a few collections V8 allows 30 %, most of
 * which it reserves for objects from the young generation. Under load it then collected every one to two seconds, for 3
 * MB. Each collection drops the optimized code of functions that exist only during a call, such as those of Node's
 * HTTP/2 and grpc-js, and V8 compiles them again. Code that one of a hundred calls uses is then never optimized for
 * long. See docs/adr/0014-runtime-tuning.md.
 *
 * The change takes effect at the next collection.
 */
export function setHeapGrowth(store: StoreKind): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT[store]}`);
}

/**
 * Lets the young generation grow under load, but not beyond {@link YOUNG_BYTES_MAX}. By default V8 takes up to 64 MB, a
 * third of a sidecar's memory under load, and never returns it. A smaller one is slower, because fewer objects have
 * died when it is collected. V8 shrinks it during a full collection with little load, for example at night, so it must
 * be able to grow again: a sidecar that could not took 1.3 times the CPU for each call from then on. The size is
 * checked after each collection, the only time at which V8 changes it. V8 has to fill all of it several times before it
 * grows once more.
 *
 * V8's own maximum also applies. It follows the memory limit, unless `--max-semi-space-size` sets it, as in the charts.
 */
export function limitYoungGeneration(hasBacklog: () => boolean = () => false): void {
  let growth = 0;
  const adjust = () => {
    const wanted = 2 * youngBytes() <= (hasBacklog() ? BACKLOG_YOUNG_BYTES_MAX : YOUNG_BYTES_MAX) ? 2 : 1;
    if (wanted !== growth) setGrowthFactor(wanted);
    growth = wanted;
  };
  adjust();
  new PerformanceObserver(adjust).observe({ type: "gc" });
}

function setGrowthFactor(factor: number): void {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`);
}

/** Size in bytes of the used part of both halves of the young generation. */
function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name: name }) => name === "new_space")?.space_size ?? 0;
}
