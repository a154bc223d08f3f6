/** Drills the two examples of docs/drill.md. `DRILL_RUNS=20` repeats the correct one. */
import { describe, expect, it } from "vitest";
import { reservePort } from "../support/ports.ts";
import { ALL, DRILL_MS_MAX, follow, PAGE } from "./lab.ts";

const RUNS = Number(process.env.DRILL_RUNS ?? 1);

function expectPrinted(output: string, name: string): void {
  const [, block = "no such block"] = new RegExp(`<!-- printed: ${name} -->\n\`{3}text\n([^\`]+)`).exec(PAGE) ?? [];
  for (const line of block.trimEnd().split("\n")) expect(output).toContain(line);
}

describe.concurrent("onceward drill", { timeout: DRILL_MS_MAX }, () => {
  it("passes the fixed example of the docs, with once and inTx", { timeout: RUNS * DRILL_MS_MAX }, async () => {
    for (let number = 1; number <= RUNS; number++) {
      const output = await follow("fixed", await reservePort());
      expectPrinted(output, "fixed");
      for (const scenario of ALL) expect(output).toMatch(new RegExp(`^${scenario} +\\d+ (once|not reached)`, "m"));
      expect(output).not.toContain("held");
      expect(output).toContain("status 0");
    }
  });

  it("fails the broken example of the docs, with the key and the effect in two transactions", async () => {
    const output = await follow("broken", await reservePort());
    expectPrinted(output, "broken");
    expect(output.match(/^[\w-]+: (lost|duplicated)$/gm)).toEqual(["crash: lost", "lost-reply: lost"]);
    expect(output).toMatch(/^onceward: (starting|checking|running|waiting|crash|lost-reply)/m);
    expect(output).toContain("status 1");
  });
});
