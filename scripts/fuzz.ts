/** `npm run fuzz`: runs each parser on mutated inputs, in a thread that is watched for hangs and has a memory limit. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { fuzz } from "../test/fuzz/fuzz.ts";
import { fuzzGrowth, type GrowthTargetName } from "../test/fuzz/growth.ts";
import { GROWTH_TARGETS } from "../test/fuzz/growth-targets.ts";
import { INPUT_BYTES_MAX } from "../test/fuzz/mutate.ts";
import type { Target } from "../test/fuzz/target.ts";
import * as targets from "../test/fuzz/targets.ts";

const TARGETS: Readonly<Record<string, Target>> = targets.TARGETS;
const USAGE = `npm run fuzz -- [${Object.keys(TARGETS).join(" | ")}]... [--minutes 3] [--seed n] [--input file]
npm run fuzz -- --shapes n [${Object.keys(GROWTH_TARGETS).join(" | ")}]... [--seed n]

Fuzzes the named parsers, or all, for that many minutes each. A finding is an unexpected error, an input that takes
over 2 seconds of CPU, or excessive memory. Its input is saved to a file, which --input runs again.

With --shapes, each parser gets that many pathological shapes at rising sizes instead. A finding is CPU time that grows
faster than the input, or a heap that overflows.
`;
const HANG_CPU_US = 2_000_000;
const HEAP_MB_MAX = 256;
const PROGRESS_EVERY_S = 30;

interface Job {
  readonly name: string;
  readonly seed: number;
  readonly seconds: number;
  /** Shared with the thread: the number of inputs so far, and the length of the current one. */
  readonly counters: Uint32Array;
  readonly input: Uint8Array;
}

async function work({ name, seed, seconds, counters, input: shared }: Job): Promise<void> {
  const end = performance.now() + seconds * 1000;
  const next = (input: Buffer, count: number) => {
    shared.set(input);
    counters.set([count + 1, input.length]);
    return performance.now() < end;
  };
  const target = TARGETS[name];
  if (target !== undefined) parentPort?.postMessage(await fuzz(target, { seed, next }));
}

async function runTarget(name: string, seed: number, seconds: number): Promise<boolean> {
  const [counters, input] = [new Uint32Array(new SharedArrayBuffer(8)), new SharedArrayBuffer(INPUT_BYTES_MAX)];
  const job: Job = { name, seed, seconds, counters, input: new Uint8Array(input) };
  const worker = new Worker(import.meta.filename, {
    workerData: job,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
  });
  const hang = Promise.withResolvers<never>();
  let [seen, cpu, ticks] = [0, process.cpuUsage(), 0];
  const watchdog = setInterval(() => {
    const [count = 0] = counters;
    if (count !== seen || count === 0) [seen, cpu] = [count, process.cpuUsage()];
    else if (process.cpuUsage(cpu).user > HANG_CPU_US) hang.reject(new Error("an input takes too long"));
    if (++ticks % (4 * PROGRESS_EVERY_S) === 0) process.stderr.write(`${name}: ${count} inputs so far\n`);
  }, 250);
  try {
    const [outcomes] = await Promise.race([once(worker, "message"), hang.promise]);
    process.stdout.write(`${name}: ${counters[0]} inputs, ${outcomes} distinct outcomes, no finding\n`);
    return true;
  } catch (error) {
    const file = join(mkdtempSync(join(tmpdir(), "onceward-fuzz-")), name);
    writeFileSync(file, job.input.slice(0, counters[1]));
    process.stdout.write(`${name}: FAILED on input ${counters[0]}, saved as ${file}\n${(error as Error).stack}\n`);
    return false;
  } finally {
    clearInterval(watchdog);
    await worker.terminate();
  }
}

async function runGrowth(name: GrowthTargetName, seed: number, shapes: number): Promise<boolean> {
  try {
    await fuzzGrowth(name, { seed, shapes });
    process.stdout.write(`${name}: ${shapes} shapes, no finding\n`);
    return true;
  } catch (error) {
    process.stdout.write(`${name}: FAILED on ${(error as Error).message}\n`);
    return false;
  }
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      minutes: { type: "string", default: "3" },
      seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
      shapes: { type: "string" },
      input: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  const shapes = values.shapes === undefined ? undefined : Number(values.shapes);
  const known = Object.keys(shapes === undefined ? TARGETS : GROWTH_TARGETS);
  const names = positionals.length > 0 ? positionals : known;
  const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
  if (
    values.help ||
    !((shapes ?? minutes) > 0) ||
    !Number.isSafeInteger(seed) ||
    !names.every((name) => known.includes(name))
  ) {
    process.stderr.write(USAGE);
    return values.help ? 0 : 2;
  }
  let status = 0;
  if (values.input === undefined) process.stdout.write(`seed ${seed}\n`);
  for (const name of names) {
    if (values.input !== undefined) process.stdout.write(`${await TARGETS[name]?.run(readFileSync(values.input))}\n`);
    else {
      const run =
        shapes === undefined ? runTarget(name, seed, minutes * 60) : runGrowth(name as GrowthTargetName, seed, shapes);
      if (!(await run)) status = 1;
    }
  }
  return status;
}

if (isMainThread) process.exitCode = await main();
else await work(workerData);
