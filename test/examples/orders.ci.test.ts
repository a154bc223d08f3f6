import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { PACKAGES } from "../../examples/orders/python.ts";
import { pythonWith } from "../../scripts/support/python.ts";
import { page, ROOT } from "../docs/followed.ts";
import { freshFolder } from "../support/sidecar.ts";

it("the example of the whole system writes each effect once, and cleans up", { timeout: 400_000 }, async (context) => {
  const folder = freshFolder();
  context.onTestFinished(folder.remove);
  const env = { PATH: `${dirname(await pythonWith(PACKAGES))}:${process.env.PATH}`, TMPDIR: folder.path };
  // The servers inherit stderr, so this returns only when all of them have exited.
  const { stdout } = await promisify(execFile)(process.execPath, [join(ROOT, "examples/orders/run.ts")], { env });

  const [, printed] = /<!-- printed -->\n```text\n([^`]+)```/.exec(page("examples/orders/README.md")) ?? [];
  expect(stdout).toContain(printed);

  const ledger = [...stdout.matchAll(/^ {2}(\w+ \S+) +(TypeScript|Python) +(\d+)$/gm)];
  expect(ledger.map(([, effect, caller]) => `${effect} by ${caller}`)).toEqual([
    "order order-17 by TypeScript",
    "invoice order-17 by Python",
    "stock order-17 by Python",
    "price sale by Python",
  ]);
  const tokens = ledger.map(([, , , token = ""]) => BigInt(token));
  expect(tokens.filter((token, n) => token <= (tokens[n - 1] ?? 0n))).toEqual([]);

  expect(stdout.match(/^Trace /gm)).toHaveLength(1);
  expect(stdout).toMatch(/^ {4}TypeScript order order-17 +sidecar-1: Acquire.* Begin.* Complete/m);
  expect(stdout).toMatch(/^ {4}Python +stock order-17 +sidecar-2: Acquire.* Begin.* Complete/m);
  expect(readdirSync(folder.path)).toEqual([]);
});
