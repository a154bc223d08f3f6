/** Output and exit codes when the reader of stdout or stderr is slow, stalled or gone. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { COMPILE_CACHE, MAIN } from "../support/program.ts";
import { freshFolder } from "../support/sidecar.ts";

const folder = freshFolder();
afterAll(folder.remove);

/** Together they are much larger than a pipe's buffer. */
const PROBLEMS = 400;
const settings = join(folder.path, "onceward.yaml");
writeFileSync(settings, Array.from({ length: PROBLEMS }, (_, n) => `${"x".repeat(1000)}${n}: 1\n`).join(""));

function start(...args: readonly string[]) {
  const child = spawn(process.execPath, args, { env: { ...COMPILE_CACHE, ONCEWARD_CONFIG: settings } });
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, exited: once(child, "exit") };
}

describe("a sidecar with invalid settings", () => {
  it("reports every problem to a slow reader, and exits with 78", async () => {
    const { child, exited } = start(MAIN, "serve");
    await once(child.stderr, "readable");
    await sleep(200);
    expect((await text(child.stderr)).match(/^x+.*\n/gm)).toHaveLength(PROBLEMS);
    expect(await exited).toEqual([78, null]);
  });

  it("exits with 78 if its reader has stalled", async () => {
    const { child, exited } = start(MAIN, "serve");
    await once(child.stderr, "readable");
    expect(await exited).toEqual([78, null]);
  });
});

it.for([
  ["serve", 78],
  ["config --check", 78],
  ["unknown-command", 2],
  // The token is lost with stderr.
  ["token ci", 1],
] as const)("onceward %s exits with %i if stderr is closed", async ([line, code]) => {
  const { child, exited } = start(MAIN, ...line.split(" "));
  child.stderr.destroy();
  expect(await exited).toEqual([code, null]);
});

describe("log lines that wait for a full pipe at exit", () => {
  // Node makes the pipe non-blocking when a program first uses process.stdout.
  const program = `
    import { openStdoutBuffer } from ${JSON.stringify(import.meta.resolve("../../src/app/stdout-buffer.ts"))};
    process.stdout;
    const lines = openStdoutBuffer();
    lines.begin("x".repeat(1e6));
    lines.write("last");
    process.exit(3);`;

  it("reach a reader that continues", async () => {
    // The clock is stopped, so that a busy machine does not use up the wait.
    const { child, exited } = start("--input-type=module", "--eval", `performance.now = () => 0; ${program}`);
    await once(child.stdout, "readable");
    await sleep(200);
    expect((await text(child.stdout)).slice(-5)).toBe("xlast");
    expect(await exited).toEqual([3, null]);
  });

  it("do not keep the process from exiting", async () => {
    expect(await start("--input-type=module", "--eval", program).exited).toEqual([3, null]);
  });
});
