import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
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
    "order event-1 by TypeScript",
    "invoice event-2 by Python",
    "stock event-3 by Python",
    "price sale by Python",
  ]);
  const tokens = ledger.map(([, , , token = ""]) => BigInt(token));
  expect(tokens.filter((token, n) => token <= (tokens[n - 1] ?? 0n))).toEqual([]);

  expect(stdout.match(/^Trace /gm)).toHaveLength(1);
  expect(stdout).toMatch(/^ {4}TypeScript order event-1 +sidecar-1: Acquire.* Begin.* Complete/m);
  expect(stdout).toMatch(/^ {4}Python +stock event-3 +sidecar-2: Acquire.* Begin.* Complete/m);
  expect(readdirSync(folder.path)).toEqual([]);
});

it("the example cleans up although Ctrl-C arrives more than once, as under npm", async (context) => {
  const [programs, folder] = [freshFolder(), freshFolder()];
  context.onTestFinished(programs.remove);
  context.onTestFinished(folder.remove);
  writeFileSync(join(programs.path, "python3"), "#!/bin/sh\n", { mode: 0o755 });
  writeFileSync(join(programs.path, "redis-server"), "#!/bin/sh\necho >&2\nexec sleep 60\n", { mode: 0o755 });
  const env = { PATH: `${programs.path}:${process.env.PATH}`, TMPDIR: folder.path };
  const example = spawn(process.execPath, ["--no-warnings", join(ROOT, "examples/orders/run.ts")], { env });
  await once(example.stderr, "data");
  expect(readdirSync(folder.path)).toHaveLength(1);

  const closed = once(example, "close");
  while (example.kill("SIGINT")) await setImmediate();
  await closed;
  expect(readdirSync(folder.path)).toEqual([]);
});
