/** The v8-*.long.test.ts files measure what these flags do to the heap. */
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";

const MODULE = new URL("../../src/app/v8-tuning.ts", import.meta.url).href;

it.each([
  ["embedded", 50],
  ["redis", 100],
])("tuneV8 sets only flags that V8 accepts, for the %s store", (store, growth) => {
  const program = `
    const v8 = process.getBuiltinModule("node:v8");
    const { setFlagsFromString } = v8;
    v8.setFlagsFromString = (flag) => (console.log(flag), setFlagsFromString(flag));
    (await import(${JSON.stringify(MODULE)})).tuneV8("${store}");`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  // V8 reports an unknown flag or an invalid value on stderr.
  expect(stderr).toBe("");
  expect(stdout.split("\n").slice(0, 5)).toEqual([
    "--no-allocation-site-pretenuring",
    "--no-maglev",
    "--invocation-count-for-turbofan=400",
    `--heap-growing-percent=${growth}`,
    "--semi-space-growth-factor=2",
  ]);
});
