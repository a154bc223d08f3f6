import { execFile } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { uniqueId } from "../../src/base/random.ts";
import { sleep } from "../../src/base/wait.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { needsLinux } from "../support/linux.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, spawnSidecar } from "../support/sidecar.ts";
import { type Beside, type Ended, onceward, startBeside } from "./process.ts";

const SLOW_TEST = { timeout: 120_000 };

/** A running sidecar, with functions that run the CLI against it. */
let beside: Beside;
let client: Client;
beforeAll(async () => {
  beside = await startBeside();
  client = openClient(beside.address);
});
afterAll(async () => {
  client.close();
  await beside.stop();
});
const folder = freshFolder();
afterAll(async () => {
  await killAll();
  folder.remove();
});

/** Runs `onceward run` until it exits. */
function run(key: string, ...rest: readonly string[]): Promise<Ended> {
  return beside.onceward("run", key, ...rest);
}

/** Runs `onceward run` and returns its stdout as bytes. */
function printed(key: string, ...rest: readonly string[]): Promise<Buffer> {
  const env = { ...process.env, ONCEWARD_ADDRESS: beside.address };
  return new Promise((resolve, reject) => {
    const options = { env, encoding: "buffer", maxBuffer: 2 ** 26 } as const;
    execFile(process.execPath, [MAIN, "run", key, ...rest], options, (error, stdout) =>
      error === null ? resolve(stdout) : reject(error),
    );
  });
}

async function recordOf(key: string, more: object = {}) {
  return (await client.get({ address: { key, ...more } })).record;
}

describe("onceward run", SLOW_TEST, () => {
  it.each([
    [0, "SUCCEEDED"],
    [3, "FAILED"],
    [255, "FAILED"],
  ])("runs a command once, and replays its output and status %i", async (status, state) => {
    const key = uniqueId();
    const script = `echo "$1 by $$"; echo aside >&2; exit ${status}`;
    const first = await run(key, "--", "sh", "-c", script, "sh", "--json");
    expect(first).toMatchObject({
      code: status,
      stderr: "aside\n",
      stdout: expect.stringMatching(/^--json by \d+\n$/),
    });
    expect(await run(key, "--", "sh", "-c", script, "sh", "--json")).toEqual({ ...first, stderr: "" });
    const record = await recordOf(key);
    expect(record).toMatchObject({ state, attempts: 1, result: { metadata: { "exit-status": String(status) } } });
    expect(record?.result?.body.toString()).toBe(first.stdout);
  });

  it("replays binary output", async () => {
    const [key, file] = [uniqueId(), join(folder.path, "bytes")];
    const bytes = randomBytes(200_000);
    writeFileSync(file, bytes);
    const first = await printed(key, "--", "cat", file);
    writeFileSync(file, "changed");
    const all = [first, await printed(key, "--", "cat", file)];
    expect(all.map((one) => one.equals(bytes))).toEqual([true, true]);
  });

  it("passes the address, fencing token and ONCEWARD_MAYBE_EXECUTED in the command's environment", async () => {
    const key = `${uniqueId()} é`;
    const names = ["NAMESPACE", "OPERATION", "STREAM", "KEY", "FENCING_TOKEN", "MAYBE_EXECUTED"];
    const script = names.map((name) => `echo "$ONCEWARD_${name}"`).join(";");
    const { stdout } = await run(key, "-n", "team", "-o", "charge", "-s", "eu", "--", "sh", "-c", script);
    const [namespace, operation, stream, givenKey, token, maybe] = stdout.split("\n");
    expect([namespace, operation, stream, givenKey, maybe]).toEqual(["team", "charge", "eu", key, "false"]);
    const { records } = await client.listRecords({ namespace: "team" });
    expect(records).toEqual([]);
    expect(token).toMatch(/^\d{16}$/);
  });

  it.each(["-Vx9f_", "--help", "two words"])("treats the key %s and option-like arguments literally", async (key) => {
    const args = ["--payload", "-V", "-o", uniqueId(), "--", "echo", "--version", "--"];
    expect(await run(key, ...args)).toEqual({ code: 0, stdout: "--version --\n", stderr: "" });
    expect(await recordOf(key, { operation: args[3] })).toMatchObject({ state: "SUCCEEDED" });
  });

  it("leaves the outcome unknown if a signal kills the command", async () => {
    const key = uniqueId();
    const args = ["--lease", "1s", "--", "sh", "-c", "echo half; kill -9 $$"];
    const { code, stdout, stderr } = await run(key, ...args);
    expect({ code, stdout }).toEqual({ code: 137, stdout: "half\n" });
    expect(stderr).toMatch(/^onceward: SIGKILL terminated the command\. Its outcome is unknown: .+resolve.+\n$/);
    await eventually(async () => expect(await recordOf(key)).toMatchObject({ state: "UNKNOWN" }));
    const next = await run(key, ...args);
    expect(next).toMatchObject({ code: 1, stdout: "", stderr: expect.stringMatching(/^onceward: UNRESOLVED: /) });
  });

  it("reruns a killed command with --take-over, and sets ONCEWARD_MAYBE_EXECUTED", async () => {
    const key = uniqueId();
    const again = ["-o", "job", "--take-over", "--wait", "20s", "--lease", "4s", "--", "sh", "-c"];
    expect((await run(key, ...again, "kill -9 $$")).code).toBe(137);
    const { code, stdout } = await run(key, ...again, "echo $ONCEWARD_MAYBE_EXECUTED");
    expect({ code, stdout }).toEqual({ code: 0, stdout: "true\n" });
  });

  it("runs the command again on the next call after an exit status listed in --retry-on", async () => {
    const [key, file] = [uniqueId(), join(folder.path, uniqueId())];
    const args = ["--retry-on", "70,75", "--", "sh", "-c", `test -e ${file} && exit 4; echo 1 > ${file}; exit 75`];
    expect(await run(key, ...args)).toMatchObject({ code: 75, stderr: "" });
    expect(await recordOf(key)).toMatchObject({ state: "RETRYABLE", lastError: "exit status 75" });
    await eventually(async () => expect((await run(key, ...args)).code).toBe(4));
    expect(await recordOf(key)).toMatchObject({ state: "FAILED", attempts: 2 });
  });

  it.each([
    ["no-such-command", 127],
    [join(import.meta.dirname, "../../package.json"), 126],
  ])("releases the attempt if it cannot execute %s", async (command, code) => {
    const key = uniqueId();
    const { stderr, ...ended } = await run(key, "--", command);
    expect(ended).toEqual({ code, stdout: "" });
    expect(stderr).toMatch(/^onceward: cannot run .+\n$/);
    expect(await run(key, "--", "echo", "ran")).toEqual({ code: 0, stdout: "ran\n", stderr: "" });
  });
});

describe("an attempt started by onceward run", SLOW_TEST, () => {
  it("is rejected if the key was used with a different payload", async () => {
    const key = uniqueId();
    await run(key, "--payload", "10 EUR", "--", "echo", "paid");
    expect((await run(key, "--payload", "10 EUR", "--", "echo", "ran")).stdout).toBe("paid\n");
    const other = await run(key, "--payload", "99 EUR", "--", "echo", "ran");
    const why = "onceward: MISMATCH: the key was used for a different request\n";
    expect(other).toEqual({ code: 1, stdout: "", stderr: why });
    const json = await run(key, "--payload", "99 EUR", "--json", "--", "echo", "ran");
    expect(JSON.parse(json.stdout)).toMatchObject({ outcome: "MISMATCH" });
  });

  it("is rejected if the key was used with a different command, and neither call has an operation", async () => {
    const key = uniqueId();
    await run(key, "--", "echo", "send", "invoices");
    const stderr = expect.stringMatching(/^onceward: MISMATCH: .* different command\. .* new key.*--payload/);
    expect(await run(key, "--", "echo", "send invoices")).toEqual({ code: 1, stdout: "", stderr });
  });

  it("is replayed for a different command with the same operation", async () => {
    const key = uniqueId();
    await run(key, "-o", "charge", "--", "echo", "first");
    expect(await run(key, "-o", "charge", "--", "echo", "second")).toEqual({ code: 0, stdout: "first\n", stderr: "" });
  });

  it("keeps the format of the command's fingerprint, which stored records have", async () => {
    const key = uniqueId();
    await client.begin({ address: { key }, fingerprint: { payload: hash("sha256", "echo\0ran", "buffer") } });
    expect((await run(key, "--", "echo", "ran")).stderr).toMatch(/^onceward: (IN_PROGRESS|UNRESOLVED): /);
  });

  it.each(["--payload-file", "--json-file"])("gives its command the stdin that `%s -` has read", async (option) => {
    const [key, text] = [uniqueId(), `{"cents":1000, "note":"é${"-".repeat(200_000)}"}`];
    const args = ["run", key, option, "-", "--", "sh", "-c", "cat /dev/stdin; echo end > /dev/stdout"];
    const env = { ONCEWARD_ADDRESS: beside.address };
    expect(await onceward(args, { env, stdin: text })).toEqual({ code: 0, stdout: `${text}end\n`, stderr: "" });
    expect((await onceward(args, { env, stdin: "{}" })).stderr).toMatch(/MISMATCH/);
  });

  it("is blocked by a running attempt, and waits for it with --wait", async () => {
    const key = uniqueId();
    const file = join(folder.path, uniqueId());
    const command = ["--", "sh", "-c", `echo > ${file}; while test -e ${file}; do sleep 0.02; done; echo one`];
    const first = run(key, ...command);
    await eventually(() => existsSync(file));
    const busy = await run(key, ...command);
    expect(busy).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(/^onceward: IN_PROGRESS: .+ in /),
    });
    const waiting = run(key, "--wait", "25s", ...command);
    await expect.poll(async () => (await client.getStats({})).waiters).toBe(1);
    execFile("rm", [file]);
    expect(await Promise.all([first, waiting])).toEqual([1, 2].map(() => ({ code: 0, stdout: "one\n", stderr: "" })));
  });

  it("respects the order of a stream", async () => {
    const stream = uniqueId();
    const runAt = (n: number) => run(`${stream}-${n}`, "-s", stream, "--sequence", String(n), "--", "echo", String(n));
    expect(await runAt(2)).toMatchObject({ code: 1, stderr: expect.stringMatching(/^onceward: GAP: /) });
    expect([await runAt(1), await runAt(2)].map(({ stdout }) => stdout)).toEqual(["1\n", "2\n"]);
  });

  it("is renewed for as long as the command runs", async () => {
    const key = uniqueId();
    const running = run(key, "--lease", "4s", "--", "sleep", "8");
    await eventually(async () => (await recordOf(key)) !== null);
    for (let look = 0; look < 10; look++) {
      expect(await recordOf(key)).toMatchObject({ state: "IN_PROGRESS" });
      await sleep(500);
    }
    expect(await running).toMatchObject({ code: 0, stderr: "" });
  });

  it("has its command terminated, and records no result, if its record is deleted while it runs", async () => {
    const [key, file] = [uniqueId(), join(folder.path, uniqueId())];
    const script = `trap "echo told >> ${file}; exit 0" TERM; echo up > ${file}; while :; do sleep 0.05; done`;
    const running = run(key, "--lease", "1s", "--", "sh", "-c", script);
    await eventually(() => existsSync(file));
    await client.forget({ address: { key }, reason: "a test", actor: "a test" });
    const { code, stderr } = await running;
    expect(code).toBe(1);
    expect(stderr).toMatch(/^onceward: LOST: another attempt took over, or .+, so the command was terminated\. .+$/m);
    expect(readFileSync(file, "utf8")).toBe("up\ntold\n");
    expect(await recordOf(key)).toBeNull();
  });
});

describe("the output of a command under onceward run", SLOW_TEST, () => {
  it("is streamed as it is written", async () => {
    const file = join(folder.path, uniqueId());
    const script = `echo one; while [ ! -e ${file} ]; do sleep 0.02; done; echo two`;
    const args = ["run", uniqueId(), "--address", beside.address, "--", "sh", "-c", script] as const;
    const running = spawnSidecar({}, [process.execPath, MAIN, ...args]);
    await eventually(() => running.stdout() === "one\n");
    writeFileSync(file, "");
    expect(await running.exited).toEqual({ code: 0, signal: null });
    expect(running.stdout()).toBe("one\ntwo\n");
  });

  it.each([
    ["the sidecar's inline limit", 300_000],
    ["the largest result that the CLI sends", 3_000_000],
  ])("is not stored if it exceeds %s: the CLI warns, and replays only the exit status", async (_what, size) => {
    const key = uniqueId();
    const args = ["--", "sh", "-c", `head -c ${size} /dev/zero; exit 3`];
    const first = await run(key, ...args);
    expect({ code: first.code, size: first.stdout.length }).toEqual({ code: 3, size });
    expect(first.stderr).toBe(
      `onceward: the output, ${size} bytes, is too large to store: later calls get only the exit status\n`,
    );
    expect(await recordOf(key)).toMatchObject({ state: "FAILED", resultOmitted: true });
    const again = await run(key, ...args);
    expect(again).toMatchObject({
      code: 3,
      stdout: "",
      stderr: expect.stringMatching(/^onceward: .+ not stored.+\n$/),
    });
  });

  it("passes through with bounded memory, even if it is 500 MB", async (context) => {
    needsLinux(context);
    const script = "head -c 500000000 /dev/zero; grep VmHWM /proc/$PPID/status >&2";
    const line = '"$0" "$1" run "$2" -- sh -c "$3" | wc -c';
    const args = ["sh", "-c", line, process.execPath, MAIN, uniqueId(), script] as const;
    const running = spawnSidecar({ ONCEWARD_ADDRESS: beside.address }, args);
    await running.exited;
    expect(running.stdout().trim()).toBe("500000000");
    expect(Number(/VmHWM:\s+(\d+) kB/.exec(running.stderr())?.[1])).toBeLessThan(250_000);
  });

  it("is replayed from a record that another client completed", async () => {
    const [key, failed] = [uniqueId(), uniqueId()];
    for (const [at, kind] of [
      [key, "SUCCEEDED"],
      [failed, "FAILED"],
    ] as const) {
      const { attempt } = await client.begin({ address: { key: at } });
      const fencingToken = attempt?.fencingToken ?? "";
      await client.complete({ address: { key: at }, fencingToken, kind, result: { body: Buffer.from("by hand") } });
    }
    expect(await run(key, "--", "echo", "ran")).toEqual({ code: 0, stdout: "by hand", stderr: "" });
    expect(await run(failed, "--", "echo", "ran")).toEqual({ code: 1, stdout: "by hand", stderr: "" });
  });
});
