import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

/** Time limit of the measured program, ms. It takes some seconds on a busy machine. */
const PROGRAM_MS_MAX = 60_000;
const MODULE = new URL("../../src/app/v8-tuning.ts", import.meta.url).href;

const SURVIVED = /"gc":"mc".*"end_object_size":(\d+)/;
const LIMIT = /"gc":"s".*"old_gen_allocation_limit":(\d+)/;

/**
 * How far the old generation of a program may grow before it is collected again, relative to what has survived. The
 * program gives V8 a slowly growing heap, as in a sidecar after some time.
 */
function growthAfter(setup: string): number {
  const program = `
    import { setHeapGrowth } from ${JSON.stringify(MODULE)};
    const make = () => Array.from({ length: 20 }, Math.random);
    const kept = Array.from({ length: 150_000 }, make);
    ${setup};
    gc();
    console.log("collected");
    for (let n = 0; n < 100_000; n++) make();
    process.exit(kept.length > 0 ? 0 : 1);`;
  const flags = ["--optimize-for-size", "--expose-gc", "--trace-gc-nvp"];
  const args = [...flags, "--input-type=module", "--eval", program];
  const trace = execFileSync(process.execPath, args, { encoding: "utf8", timeout: PROGRAM_MS_MAX });
  const [before = "", after = ""] = trace.split("collected\n");
  const survived = Number(SURVIVED.exec(before.slice(before.lastIndexOf("GC: ")))?.[1]);
  return Number(LIMIT.exec(after)?.[1]) / survived - 1;
}

it("with a Redis store, V8's old generation may double between collections, far more than by default", () => {
  expect(growthAfter("")).toBeLessThan(0.5);
  expect(growthAfter('setHeapGrowth("redis")')).toBeGreaterThan(0.9);
});

it("with the embedded store, which needs memory too, V8's old generation may grow by only about half", () => {
  const growth = growthAfter('setHeapGrowth("embedded")');
  expect(growth).toBeGreaterThan(0.5);
  expect(growth).toBeLessThan(0.75);
});
