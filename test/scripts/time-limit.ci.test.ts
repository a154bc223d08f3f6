import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../scripts/support/run.ts";
import { statusOf } from "../../src/base/process-table.ts";
import { eventually } from "../support/eventually.ts";
import { needsLinux } from "../support/linux.ts";
import { freshFolder, spawnSidecar } from "../support/sidecar.ts";

/** The limit's timer fires when the server has started, however slow the machine is. */
const CONFIG = `
import { existsSync } from "node:fs";
import { mock } from "node:test";
import { CountReporter } from ${JSON.stringify(join(ROOT, "test/support/count-reporter.ts"))};
class Limited extends CountReporter {
  onInit(vitest) {
    mock.timers.enable({ apis: ["setTimeout"] });
    const timer = mock.method(globalThis, "setTimeout");
    super.onInit(vitest);
    mock.reset();
    const check = setInterval(() => {
      if (!existsSync(import.meta.dirname + "/pid")) return;
      clearInterval(check);
      timer.mock.calls[0].arguments[0]();
    }, 20);
  }
}
class ByName {
  sort = (files) => files.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId));
}
const test = { maxWorkers: 1, testTimeout: 0, sequence: { sequencer: ByName }, reporters: [new Limited()] };
export default { test };`;

const test = (body: string) => `import { spawn } from "node:child_process"; import * as fs from "node:fs";
import { expect, it } from "vitest"; it("works", async () => { ${body} });`;
const START_SERVER = `const { pid } = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
fs.writeFileSync(import.meta.dirname + "/new", String(pid));
fs.renameSync(import.meta.dirname + "/new", import.meta.dirname + "/pid");`;

it.for([
  ["waits", "await new Promise(() => {});"],
  ["blocks its worker", "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0);"],
])(
  "reports the time limit and the failures so far, and stops the server of a test that %s",
  async ([, hang], context) => {
    needsLinux(context);
    const { path, remove } = freshFolder();
    onTestFinished(remove);
    symlinkSync(join(ROOT, "node_modules"), join(path, "node_modules"));
    writeFileSync(join(path, "vitest.config.js"), CONFIG);
    writeFileSync(join(path, "a.test.js"), test('expect("paid").toBe("refunded");'));
    writeFileSync(join(path, "b.test.js"), test(`${START_SERVER} ${hang}`));
    const results = join(path, "results.json");
    const args = ["node_modules/vitest/vitest.mjs", "run", `--root=${path}`, `--outputFile=${results}`];
    const run = spawnSidecar({ TEST_MINUTES_MAX: "45", TEST_CLEANUP_MS: "1000" }, [process.execPath, ...args]);
    await run.exited;
    const { files, ranOutOfTime } = JSON.parse(readFileSync(results, "utf8"));
    expect(ranOutOfTime).toBe(true);
    expect(files[0]).toMatchObject({ file: "a.test.js", failed: [expect.stringContaining("expected 'paid' to be")] });
    const server = Number(readFileSync(join(path, "pid"), "utf8"));
    await eventually(() => statusOf(server)?.isDead ?? true);
  },
);
