import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

const MODULE = new URL("../../src/app/v8-tuning.ts", import.meta.url).href;

/** V8's inline cache states for the object that `process.nextTick` creates, after collections in an idle process. */
function cacheStates(setup: string): string[] {
  const program = `
    import { setTimeout as pause } from "node:timers/promises";
    import { keepNextTickFast } from ${JSON.stringify(MODULE)};
    ${setup};
    const work = async () => {
      for (let n = 0; n < 1000; n++) await new Promise((resolve) => process.nextTick(resolve));
    };
    await work();
    for (let n = 0; n < 4; n++) {
      await pause(10);
      gc({ type: "major", flavor: "last-resort" });
    }
    await work();
    %DebugPrint(process.nextTick);`;
  const args = ["--expose-gc", "--allow-natives-syntax", "--input-type=module", "--eval", program];
  const printed = execFileSync(process.execPath, args, { encoding: "utf8" });
  return [...new Set(printed.match(/(?<=DefineKeyedOwnPropertyInLiteral )[A-Z]+/g))];
}

it("keepNextTickFast keeps process.nextTick on V8's fast path after an idle period", () => {
  expect(cacheStates("keepNextTickFast()")).toEqual(["MONOMORPHIC"]);
});

it("without keepNextTickFast, process.nextTick still becomes slow on this version of Node", () => {
  expect(cacheStates("")).toContain("MEGAMORPHIC");
});
