/**
 * Finds input whose cost grows faster than its size. A process with a small heap parses each shape at rising sizes, up
 * to the largest that the sidecar accepts. The same seed gives the same shapes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeSync } from "node:fs";
import { text } from "node:stream/consumers";
import { seeded } from "../../bench/random.ts";
import { GROWTH_TARGETS, type GrowthTarget } from "./growth-targets.ts";

/** Well below a sidecar's 160 MiB, which also holds its other calls. */
const HEAP_MIB = 96;
/** Each size is this many times the one before. A quadratic cost then grows 64-fold. */
const FACTOR = 8;
/** Leaves room for the garbage collector and for the CPU's caches. */
const COST_FACTOR_MAX = 3 * FACTOR;
/** Shorter times are mostly noise, µs. */
const MEASURABLE_US = 100_000;
const MEASUREMENTS_MAX = 3;

export type GrowthTargetName = keyof typeof GROWTH_TARGETS;

/** Rejects at the first finding, and names its shape. */
export async function fuzzGrowth(
  name: GrowthTargetName,
  { seed, shapes }: { seed: number; shapes: number },
): Promise<void> {
  const args = [`--max-old-space-size=${HEAP_MIB}`, import.meta.filename, name, String(seed), String(shapes)];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
  const [tried, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  if (code === 0) return;
  const cause = errors.includes("out of memory") ? `needs more than a heap of ${HEAP_MIB} MiB` : errors;
  throw new Error(`${tried.trimEnd().split("\n").at(-1)}: ${cause}`);
}

/** Throws if `run` costs far more than in proportion at one of the larger sizes. */
export async function checkGrowth(
  { bytes, run }: Omit<GrowthTarget, "shape">,
  build: (bytes: number) => Buffer,
): Promise<void> {
  const cpuUs = async (input: Buffer) => {
    const before = process.threadCpuUsage();
    await run(input);
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };
  // The first step finds a quadratic cost before the largest size would take hours.
  for (const size of [bytes / FACTOR, bytes]) {
    const [small, large] = [build(size / FACTOR), build(size)];
    for (let measured = 1; ; measured++) {
      const [smallUs, largeUs] = [await cpuUs(small), await cpuUs(large)];
      if (largeUs < Math.max(MEASURABLE_US, COST_FACTOR_MAX * smallUs)) break;
      if (measured < MEASUREMENTS_MAX) continue;
      throw new Error(`${small.length} bytes take ${smallUs} µs of CPU, but ${large.length} bytes take ${largeUs} µs`);
    }
  }
}

if (import.meta.main) {
  const [name, seed, shapes] = process.argv.slice(2);
  const target: GrowthTarget = GROWTH_TARGETS[name as GrowthTargetName];
  const random = seeded(Number(seed));
  for (let n = 1; n <= Number(shapes); n++) {
    const { description, build } = target.shape(random);
    // Written synchronously, because the process may run out of memory next.
    writeSync(process.stdout.fd, `shape ${n}, ${description}\n`);
    await checkGrowth(target, build);
  }
}
