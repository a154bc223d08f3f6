/** `npm run test:client`, as a contributor runs it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../scripts/support/run.ts";
import { freshFolder } from "../support/sidecar.ts";
import { GO_MS_MAX } from "./go/go.ts";
import { build, KEEP_BUILD } from "./java/java.ts";
import { execute, pythonWithTools } from "./python/python.ts";

/** The processes whose TMPDIR is in that folder. */
function processesIn(folder: string): string[] {
  return globSync("/proc/[0-9]*/environ").filter((file) => {
    try {
      return readFileSync(file, "utf8").includes(`TMPDIR=${folder}`);
    } catch {
      return false; // It has exited.
    }
  });
}

/** Starts the command in its own process group, as a shell does. */
function start(...args: readonly string[]) {
  const folder = freshFolder();
  chmodSync(folder.path, 0o755);
  const env = { ...process.env, TMPDIR: folder.path };
  const child = spawn("npm", ["run", "test:client", "--", ...args], { cwd: ROOT, env, detached: true });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill();
    await closed;
    folder.remove();
  });
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      printed += chunk;
    });
  }
  const folders = (pattern: string) => globSync(pattern, { cwd: folder.path });
  return {
    pid: Number(child.pid),
    printed: () => printed,
    isStarting: () => folders("*/onceward-postgres-*").length > 0,
    async ended() {
      const [status] = await closed;
      const files = readdirSync(folder.path).filter((name) => name !== "node-compile-cache"); // npm's own
      return { status, printed, left: [...files, ...processesIn(folder.path)] };
    },
  };
}

const endedWith = (status: number, text: string) => ({ status, printed: expect.stringContaining(text), left: [] });

describe("npm run test:client", { timeout: GO_MS_MAX }, () => {
  it("runs one Python test", async () => {
    const command = start("python", "test/clients/python/test_client.py::test_the_decorator");
    expect(await command.ended()).toEqual(endedWith(0, " 1 passed "));
  });

  it("runs one Go test", async () => {
    const name = "TestManyCallersGetTheResultOfOne";
    const ended = await start("go", "-v", "-run", name).ended();
    expect(ended).toEqual(endedWith(0, `--- PASS: ${name}`));
    expect(ended.printed).not.toContain("SKIP");
  });

  it("fails if no Go test has the name", async () => {
    expect(await start("go", "-run", "TestMisspelled").ended()).toEqual(endedWith(1, "no test in test/clients/go"));
  });

  it("runs one Java test, and fails if no test has the name", async () => {
    await build("spring", "kafka"); // Other test files use this build concurrently.
    const java = (...args: readonly string[]) => start("java", ...args, ...KEEP_BUILD).ended();
    const found = await java("-Dtest=RequestIdTest#onlyACallWithARequestIdIsProtected");
    expect(found).toEqual(endedWith(0, "Tests run: 1, Failures: 0"));
    const missing = await java("-Dtest=RequestIdTest#misspelled", "--projects=:onceward-tests", "--also-make");
    expect(missing).toEqual(endedWith(1, "matches no test"));
  });

  it("returns the runner's status", async () => {
    expect(await start("python", "test_client.py", "-k", "misspelled").ended()).toEqual(endedWith(5, "deselected"));
  });

  it("stops the runner and the servers on Ctrl-C", async () => {
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const file = join(folder.path, "test_waiting.py");
    writeFileSync(file, "import time\n\ndef test_waits():\n    print('is waiting', flush=True)\n    time.sleep(600)\n");
    const command = start("python", "-s", file);
    await expect.poll(command.printed, { timeout: GO_MS_MAX }).toContain("is waiting");
    process.kill(-command.pid, "SIGINT");
    expect(await command.ended()).toEqual(endedWith(130, "KeyboardInterrupt"));
  });

  it("stops servers that are still starting on SIGTERM", async () => {
    const command = start("go");
    await expect.poll(command.isStarting, { timeout: GO_MS_MAX }).toBe(true);
    process.kill(command.pid, "SIGTERM");
    expect(await command.ended()).toMatchObject({ status: 143, left: [] });
  });

  it("prints its usage for an unknown language", async () => {
    expect(await start("rust").ended()).toEqual(endedWith(2, "Usage: npm run test:client"));
  });

  it("is what a plain pytest recommends", async () => {
    const plain = execute({ cwd: join(import.meta.dirname, "python") }, await pythonWithTools(), "-m", "pytest");
    await expect(plain).rejects.toThrow("npm run test:client -- python");
  });
});
