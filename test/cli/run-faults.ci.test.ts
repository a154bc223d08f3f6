/** `onceward run` when the sidecar is unavailable or its responses are lost. */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { status } from "@grpc/grpc-js";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import { uniqueId } from "../../src/base/random.ts";
import { sleep } from "../../src/base/wait.ts";
import { toServiceError } from "../../src/server/grpc/status.ts";
import { toErrorStatus } from "../../src/service/status.ts";
import { openRelay } from "../clients/typescript/relay.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { MAIN } from "../support/program.ts";
import { RedisServer } from "../support/redis-server.ts";
import { openReference } from "../support/reference-store.ts";
import { serviceOver } from "../support/service.ts";
import { freshFolder, killAll, spawnSidecar, startProcess, startReadyProcess } from "../support/sidecar.ts";
import { type Beside, startBeside } from "./process.ts";

const SLOW_TEST = { timeout: 120_000 };

const folder = freshFolder();
afterEach(killAll);
afterAll(() => folder.remove());

/** `onceward run` against the sidecar at that address. */
function start(address: string, key: string, ...rest: readonly string[]) {
  return spawnSidecar({ ONCEWARD_ADDRESS: address }, [process.execPath, MAIN, "run", key, ...rest]);
}

/** A shell script that runs until `end` deletes a file. */
function stoppableScript() {
  const file = join(folder.path, uniqueId());
  writeFileSync(file, "");
  return { script: `echo up; while [ -e ${file} ]; do sleep 0.02; done; echo done`, end: () => rmSync(file) };
}

describe("onceward run while its sidecar restarts", SLOW_TEST, () => {
  /** Sidecars started through this share one socket path and one store. */
  function restartableSidecar() {
    const path = join(folder.path, uniqueId());
    const listen = `unix:${path}.sock`;
    const env = { ONCEWARD_LISTEN: listen, ONCEWARD_STORE: `embedded:${path}`, ONCEWARD_LOG_LEVEL: "silent" };
    return { listen, startSidecar: () => startProcess(env) };
  }

  it("lets the command outlive its lease, and records the result when the sidecar is back", async () => {
    const { listen, startSidecar } = restartableSidecar();
    const sidecar = await startSidecar();
    const [key, command] = [uniqueId(), stoppableScript()];
    const running = start(listen, key, "-o", "job", "--lease", "1s", "--", "sh", "-c", command.script);
    await eventually(() => running.stdout() === "up\n");
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    await sleep(2000);
    command.end();
    await eventually(() => running.stdout() === "up\ndone\n");
    await expect.poll(running.stderr).toContain("retrying for up to");
    await startSidecar();
    expect(await running.exited).toEqual({ code: 0, signal: null });
    expect(running.stderr()).not.toContain("onceward complete");
    const again = start(listen, key, "-o", "job", "--", "echo", "ran");
    expect(await again.exited).toEqual({ code: 0, signal: null });
    expect(again.stdout()).toBe("up\ndone\n");
  });

  it.each([
    ["--complete-timeout expires", "1s", undefined],
    ["it gets SIGTERM", "1h", "SIGTERM"],
  ] as const)("prints the unrecorded result and how to record it when %s", async (_when, timeout, signal) => {
    const { listen, startSidecar } = restartableSidecar();
    const sidecar = await startSidecar();
    const [key, command] = [uniqueId(), stoppableScript()];
    const running = start(listen, key, "--complete-timeout", timeout, "--", "sh", "-c", command.script);
    await eventually(() => running.stdout() === "up\n");
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    command.end();
    await eventually(() => running.stdout() === "up\ndone\n");
    if (signal !== undefined) {
      await eventually(() => running.stderr().includes("retrying for up to 1h\n"));
      running.signal(signal);
    }
    expect(await running.exited).toEqual({ code: 69, signal: null });
    const advice =
      /onceward: the command has run and exited with 0, which is not recorded: .+ --token (\d+) --succeeded/;
    const token = advice.exec(running.stderr())?.[1] ?? "";
    await startSidecar();
    const complete = [process.execPath, MAIN, "complete", "--token", token, "--succeeded", "--", key] as const;
    expect(await spawnSidecar({ ONCEWARD_ADDRESS: listen }, complete).exited).toEqual({ code: 0, signal: null });
    const again = start(listen, key, "--", "sh", "-c", command.script);
    expect([await again.exited, again.stdout()]).toEqual([{ code: 0, signal: null }, ""]);
  });

  it("terminates a --take-over command shortly before its lease would lapse", async () => {
    const { listen, startSidecar } = restartableSidecar();
    await startSidecar();
    // The CLI's clock is frozen, and on SIGUSR2 jumps to 10 s before the end of the lease.
    const clock = 'let now = 0; performance.now = () => now; process.on("SIGUSR2", () => (now = 3_590_000))';
    const node = [process.execPath, "--import", `data:text/javascript,${clock}`] as const;
    const command = ["--take-over", "--lease", "1h", "--", "sh", "-c", "echo up; exec sleep 600"];
    const running = spawnSidecar({ ONCEWARD_ADDRESS: listen }, [...node, MAIN, "run", uniqueId(), ...command]);
    await expect.poll(running.stdout).toBe("up\n");
    running.signal("SIGUSR2");
    expect(await running.exited).toEqual({ code: 1, signal: null });
    expect(running.stderr()).toMatch(/^onceward: LOST: .*, so the command was terminated/m);
  });

  it("terminates a --take-over command if the sidecar stops responding", async () => {
    const { listen, startSidecar } = restartableSidecar();
    const sidecar = await startSidecar();
    const script = "trap 'echo told; exit 0' TERM; echo up; while :; do sleep 0.02; done";
    const running = start(listen, uniqueId(), "--take-over", "--lease", "5s", "--", "sh", "-c", script);
    await eventually(() => running.stdout() === "up\n");
    sidecar.signal("SIGSTOP");
    expect(await running.exited).toEqual({ code: 1, signal: null });
    expect(running.stdout()).toBe("up\ntold\n");
    expect(running.stderr()).toMatch(
      /^onceward: LOST: the sidecar did not respond in time.*, so the command was terminated/m,
    );
  });
});

it("terminates a --take-over command at the maximum total lease time", SLOW_TEST, async () => {
  const beside = await startBeside({ ONCEWARD_LEASE_TOTAL: "7s" });
  const running = start(beside.address, uniqueId(), "--take-over", "--lease", "5s", "--", "sleep", "60");
  expect(await running.exited).toEqual({ code: 1, signal: null });
  expect(running.stderr()).toMatch(/^onceward: LOST: the maximum hold time was reached, so the command was terminated/);
  await beside.stop();
});

describe("onceward run with an unreliable connection to the sidecar", SLOW_TEST, () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  let client: Client;
  /** A proxy in front of the sidecar. `fate` decides what happens to each call, and `asked` lists the calls. */
  let relay: Awaited<ReturnType<typeof openRelay>>;
  beforeAll(async () => {
    beside = await startBeside();
    client = openClient(beside.address);
    relay = await openRelay(beside.address);
  });
  afterAll(async () => {
    relay.close();
    client.close();
    await beside.stop();
  });
  afterEach(() => {
    relay.fate = () => "pass";
    relay.asked.length = 0;
  });
  const stateOf = async (key: string) => (await client.get({ address: { key } })).record?.state;

  it("runs the command once and records its result, if the first response to each call is lost", async () => {
    const lost = new Set<string>();
    relay.fate = ({ rpc }) => (lost.size < lost.add(rpc).size ? "lose" : "pass");
    const [key, file] = [uniqueId(), join(folder.path, uniqueId())];
    const running = start(relay.address, key, "--", "sh", "-c", `echo ran >> ${file}`);
    expect(await running.exited).toEqual({ code: 0, signal: null });
    expect(running.stderr()).toBe("");
    expect(relay.seen()).toEqual(["Begin 1", "Begin 1", "Complete 1", "Complete 1"]);
    expect(readFileSync(file, "utf8")).toBe("ran\n");
    expect(await stateOf(key)).toBe("SUCCEEDED");
  });

  it("runs the command even if Begin's response was lost and the lease lapsed before a retry succeeded", async () => {
    const key = uniqueId();
    relay.fate = () => "lose";
    const running = start(relay.address, key, "--lease", "1s", "--timeout", "1m", "--", "echo", "ran");
    await eventually(() => relay.asked.length > 0);
    relay.fate = () => ({ status: status.UNAVAILABLE });
    await eventually(async () => (await stateOf(key)) === "UNKNOWN");
    relay.fate = () => "pass";
    expect([await running.exited, running.stdout()]).toEqual([{ code: 0, signal: null }, "ran\n"]);
  });

  it("releases an attempt whose Begin timed out", async () => {
    const key = uniqueId();
    relay.fate = () => "hold";
    const late = start(relay.address, key, "--timeout", "1ms", "--", "echo", "ran");
    // The Begin may time out before it is sent, so the test stores it ahead of the cleanup's lookup.
    const lookup = await eventually(
      () => relay.asked.flatMap(({ items }) => items).find((one) => one.resumeOnly) ?? false,
    );
    await client.begin({ address: { key }, attemptId: lookup.attemptId });
    relay.fate = () => "pass";
    for (const forward of relay.held.splice(0)) forward();
    expect(await late.exited).toEqual({ code: 69, signal: null });
    expect({ out: late.stdout(), err: late.stderr() }).toEqual({
      out: "",
      err: expect.stringMatching(/^onceward: no response from .+\n$/),
    });
    expect(await stateOf(key)).toBe("RETRYABLE");
  });

  it("does not suggest `resolve --retry` after an error that cannot have started an attempt", async () => {
    const error = toErrorStatus(
      serviceOver((await openReference()).store),
      new OncewardError("STORE_DAMAGED", "corrupt"),
    );
    relay.fate = () => ({ status: error.code, metadata: toServiceError(error).metadata });
    const running = start(relay.address, uniqueId(), "--", "echo", "ran");
    await running.exited;
    expect([running.stdout(), running.stderr()]).toEqual(["", expect.stringContaining("failed")]);
    expect(running.stderr()).not.toContain("resolve --retry");
  });

  it("warns that an attempt may have been recorded if every response is lost", async () => {
    relay.fate = () => "lose";
    const running = start(relay.address, uniqueId(), "--timeout", "300ms", "--", "echo", "ran");
    expect(await running.exited).toEqual({ code: 69, signal: null });
    expect(running.stdout()).toBe("");
    expect(running.stderr()).toMatch(
      /^onceward: nothing was run, but an attempt may have been recorded: .+resolve --retry"$/m,
    );
  });

  it("runs nothing and starts no attempt after Ctrl-C during --wait", async () => {
    const key = uniqueId();
    const { attempt } = await client.begin({ address: { key }, leaseMs: 600_000 });
    const waiting = start(beside.address, key, "--wait", "30s", "--", "echo", "ran");
    await eventually(async () => (await client.getStats({})).waiters === 1);
    waiting.signal("SIGINT");
    expect(await waiting.exited).toEqual({ code: null, signal: "SIGINT" });
    expect({ out: waiting.stdout(), err: waiting.stderr() }).toEqual({ out: "", err: "" });
    await client.release({ address: { key }, fencingToken: attempt?.fencingToken ?? "" });
    expect(await stateOf(key)).toBe("RETRYABLE");
  });

  it("keeps waiting when the sidecar returns IN_PROGRESS before --wait has expired", async () => {
    const key = uniqueId();
    const { attempt } = await client.begin({ address: { key }, leaseMs: 600_000 });
    relay.fate = () => (relay.asked.length > 2 ? "pass" : { answer: { outcome: "IN_PROGRESS", retryAfterMs: 20 } });
    const waiting = start(relay.address, key, "--wait", "20s", "--", "echo", "ran");
    await eventually(() => relay.asked.length > 2);
    await client.release({ address: { key }, fencingToken: attempt?.fencingToken ?? "" });
    expect(await waiting.exited).toEqual({ code: 0, signal: null });
    expect(waiting.stdout()).toBe("ran\n");
  });

  it("reports an unreachable sidecar in one line, runs nothing, and exits with 69", async () => {
    const running = start(`unix:${folder.path}/nobody.sock`, "k", "--timeout", "300ms", "--", "echo", "ran");
    expect(await running.exited).toEqual({ code: 69, signal: null });
    expect(running.stdout()).toBe("");
    expect(running.stderr()).toMatch(/^onceward: cannot reach a sidecar at unix:\S+ \(ENOENT\): .+\n$/);
  });
});

it(
  "in fail-open mode without a store, runs a --take-over command without deduplication and warns",
  SLOW_TEST,
  async () => {
    const redis = await RedisServer.start();
    const env = { ONCEWARD_STORE: redis.url(), ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LOG_LEVEL: "silent" };
    const { ready } = await startReadyProcess(env);
    await redis.remove();
    const args = ["--", "sh", "-c", "echo token $ONCEWARD_FENCING_TOKEN; exit 4"];
    const running = start(ready.listen, uniqueId(), "--take-over", ...args);
    expect(await running.exited).toEqual({ code: 4, signal: null });
    expect(running.stdout()).toBe("token 0\n");
    expect(running.stderr()).toMatch(/^onceward: UNGUARDED: .+\n$/);
    const held = start(ready.listen, uniqueId(), "--timeout", "300ms", ...args);
    expect(await held.exited).toEqual({ code: 69, signal: null });
    expect(existsSync(redis.directory)).toBe(false);
  },
);
