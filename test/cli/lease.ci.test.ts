import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { uniqueId } from "../../src/base/random.ts";
import { sleep } from "../../src/base/wait.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { MAIN } from "../support/program.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, type SidecarProcess, spawnSidecar, startReadyProcess } from "../support/sidecar.ts";
import { type Beside, labels, startBeside } from "./process.ts";

const LONG_WAIT = { timeout: 25_000, interval: 5 };
/** A process that keeps appending the monotonic time to a file, and ignores SIGTERM. */
const HEARTBEAT_SCRIPT = `
  const { appendFileSync } = require("node:fs");
  process.on("SIGTERM", () => {});
  const beat = () => appendFileSync(process.argv[1], process.hrtime.bigint() + "\\n");
  beat();
  setInterval(beat, 2);
`;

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
afterEach(killAll);
afterAll(() => folder.remove());

/** Runs `onceward lease run` until it exits. */
function run(resource: string, ...rest: readonly string[]) {
  return beside.onceward("lease", "run", "--resource", resource, ...rest);
}

/** Starts `onceward lease run` as a process that the test can signal. */
function start(address: string, resource: string, ...rest: readonly string[]): SidecarProcess {
  const line = [process.execPath, MAIN, "lease", "run", "--address", address, "-r", resource, ...rest] as const;
  return spawnSidecar({}, line);
}

/** A heartbeat command, and a reader for the times that it has written. */
function heartbeat() {
  const file = join(folder.path, uniqueId());
  const beats = () => {
    try {
      return readFileSync(file, "utf8").trim().split("\n").map(BigInt);
    } catch {
      return [];
    }
  };
  return { command: ["--", process.execPath, "-e", HEARTBEAT_SCRIPT, file], file, beats };
}

async function isHeld(resource: string): Promise<boolean> {
  return (await client.inspect({ resource })).held;
}

describe("onceward lease run", () => {
  it.each([
    ["the command's exit code", ["sh", "-c", "exit 7"], 7],
    ["0 on success", ["true"], 0],
    ["128 plus the signal that killed the command", ["sh", "-c", "kill -9 $$"], 137],
    ["127 when there is no such command", ["no-such-command"], 127],
    ["126 when it cannot be run", [join(import.meta.dirname, "../../package.json")], 126],
  ])("exits with %s, and releases the lease", async (_what, command, code) => {
    const resource = uniqueId();
    expect((await run(resource, "--", ...command)).code).toBe(code);
    expect(await isHeld(resource)).toBe(false);
  });

  it("forwards the command's arguments and output, and sets the lease's environment variables", async () => {
    const resource = uniqueId();
    const script =
      'echo "$1 $ONCEWARD_RESOURCE $ONCEWARD_NAMESPACE $ONCEWARD_FENCING_TOKEN $ONCEWARD_LEASE_ID"; echo e >&2';
    const { code, stdout, stderr } = await run(resource, "-n", "team", "--", "sh", "-c", script, "sh", "--json");
    expect({ code, stderr }).toEqual({ code: 0, stderr: "e\n" });
    const [argument, givenResource, namespace, token, leaseId = ""] = stdout.trim().split(" ");
    expect([argument, givenResource, namespace]).toEqual(["--json", resource, "team"]);
    expect(await client.checkFence({ namespace: "team", resource, fencingToken: token ?? "" })).toEqual({
      outcome: "CURRENT",
    });
    expect(leaseId).toHaveLength(22);
  });

  it("names the current holder and exits with 1 if the lease is busy", async () => {
    const resource = uniqueId();
    await client.acquire({ resource, owner: "pod-7" });
    const { code, stdout, stderr } = await run(resource, "--", "echo", "ran");
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^onceward: BUSY: pod-7 holds the lease on .+, retry in .+\n$/);
    const json = await run(resource, "--json", "--", "echo", "ran");
    expect(JSON.parse(json.stdout)).toMatchObject({ outcome: "BUSY", owner: "pod-7" });
  });

  it("waits for the lease with --wait", async () => {
    const resource = uniqueId();
    const { leaseId, fencingToken } = await client.acquire({ resource, ttlMs: 60_000 });
    const waiting = run(resource, "--wait", "30s", "--", "echo", "ran");
    await expect.poll(async () => (await client.getStats({})).waiters).toBe(1);
    await client.releaseLease({ resource, leaseId, fencingToken });
    expect(await waiting).toEqual({ code: 0, stdout: "ran\n", stderr: "" });
  });

  it("keeps the lease for as long as the command runs", async () => {
    const resource = uniqueId();
    const running = run(resource, "--ttl", "4s", "--", "sleep", "8");
    await eventually(() => isHeld(resource), LONG_WAIT);
    const { lease } = await client.inspect({ resource });
    for (let look = 0; look < 10; look++) {
      await sleep(500);
      const now = await client.inspect({ resource });
      expect(now.lease?.fencingToken).toBe(lease?.fencingToken);
    }
    expect((await running).code).toBe(0);
  });

  it("terminates the command when the lease is force-released, reports LOST, and exits with 1", async () => {
    const resource = uniqueId();
    const { command, beats } = heartbeat();
    const leaseRun = start(beside.address, resource, "--ttl", "5s", ...command);
    await eventually(() => beats().length > 0, LONG_WAIT);
    await client.forceRelease({ resource, reason: "stuck" });
    expect(await leaseRun.exited).toEqual({ code: 1, signal: null });
    expect(leaseRun.stderr()).toMatch(/^onceward: LOST: the lease on .+: the sidecar reports that .+\n$/);
    const last = beats().length;
    await sleep(100);
    expect(beats()).toHaveLength(last);
  });

  it.each([
    ["SIGTERM", 143],
    ["SIGINT", 130],
    ["SIGHUP", 129],
  ] as const)("forwards %s to the command, and releases the lease after it exits", async (signal, code) => {
    const resource = uniqueId();
    const script = 'console.log("up"); setInterval(() => {}, 1000)';
    const leaseRun = start(beside.address, resource, "--", process.execPath, "-e", script);
    await eventually(() => leaseRun.stdout() === "up\n", LONG_WAIT);
    leaseRun.signal(signal);
    expect(await leaseRun.exited).toEqual({ code, signal: null });
    expect(await isHeld(resource)).toBe(false);
  });

  it("lets the command handle a signal itself", async () => {
    const script = 'trap "echo bye; exit 5" TERM; echo up; while :; do sleep 0.05; done';
    const leaseRun = start(beside.address, uniqueId(), "--", "sh", "-c", script);
    await eventually(() => leaseRun.stdout() === "up\n", LONG_WAIT);
    leaseRun.signal("SIGTERM");
    expect(await leaseRun.exited).toEqual({ code: 5, signal: null });
    expect(leaseRun.stdout()).toBe("up\nbye\n");
  });

  it("leaves no process of the command's process group running after it releases the lease", async () => {
    const { file, beats } = heartbeat();
    const script = '"$0" -e "$1" "$2" & while [ ! -s "$2" ]; do sleep 0.02; done';
    const { code } = await run(uniqueId(), "--", "sh", "-c", script, process.execPath, HEARTBEAT_SCRIPT, file);
    expect(code).toBe(0);
    const last = beats().length;
    await sleep(200);
    expect(beats()).toHaveLength(last);
  });

  it("terminates the command after the CLI itself was suspended for longer than the lease's TTL", async () => {
    const { command, beats } = heartbeat();
    const leaseRun = start(beside.address, uniqueId(), "--ttl", "4s", ...command);
    await eventually(() => beats().length > 0, LONG_WAIT);
    leaseRun.signal("SIGSTOP");
    await sleep(4500);
    leaseRun.signal("SIGCONT");
    expect(await leaseRun.exited).toEqual({ code: 1, signal: null });
    expect(leaseRun.stderr()).toMatch(/LOST/);
  });

  it("reports an unreachable sidecar, runs nothing, and exits with 69", async () => {
    const leaseRun = start("127.0.0.1:1", "r", "--", "echo", "ran");
    expect(await leaseRun.exited).toEqual({ code: 69, signal: null });
    expect(leaseRun.stdout()).toBe("");
    expect(leaseRun.stderr()).toMatch(/cannot reach a sidecar at 127\.0\.0\.1:1/);
  });
});

describe("a command under a lease", () => {
  let redis: RedisServer;
  beforeAll(async () => {
    redis = await RedisServer.start();
  });
  afterAll(() => redis.remove());

  it.each(["SIGSTOP", "SIGKILL"] as const)(
    "is killed before another caller can acquire the lease, when its sidecar gets %s",
    async (signal) => {
      const env = { ONCEWARD_STORE: redis.url(), ONCEWARD_LOG_LEVEL: "silent" };
      const [mine, other] = await Promise.all([startReadyProcess(env), startReadyProcess(env)]);
      const resource = uniqueId();
      const { command, beats } = heartbeat();
      const leaseRun = start(mine.ready.listen, resource, "--ttl", "4s", ...command);
      await eventually(() => beats().length > 0, LONG_WAIT);
      await sleep(1500);
      mine.signal(signal);
      const elsewhere = openClient(other.ready.listen);
      const acquiredAt = await takeOver(elsewhere, resource);
      const last = beats().at(-1) ?? 0n;
      expect(last).toBeGreaterThan(0n);
      expect(last).toBeLessThan(acquiredAt);
      expect(await leaseRun.exited).toEqual({ code: 1, signal: null });
      expect(leaseRun.stderr()).toMatch(/^onceward: LOST: .+ did not respond in time.*\n$/);
      expect(beats().at(-1)).toBe(last);
      elsewhere.close();
    },
  );
});

/** Retries until it acquires the lease. Returns when the successful call was sent, in ns on the monotonic clock. */
async function takeOver(by: Client, resource: string): Promise<bigint> {
  for (;;) {
    const sentAt = process.hrtime.bigint();
    const { outcome } = await by.acquire({ resource, ttlMs: 60_000 });
    if (outcome === "ACQUIRED") return sentAt;
    await sleep(5);
  }
}

describe("onceward lease for operators", () => {
  it("lists held leases as a table or JSON lines", async () => {
    const [resource, namespace] = [uniqueId(), `ns-${Date.now()}`];
    expect((await beside.onceward("lease", "list", "-n", namespace)).stderr).toMatch(/no leases are held in namespace/);
    const { fencingToken } = await client.acquire({ namespace, resource, owner: "pod-7\u001b[31m" });
    const { code, stdout } = await beside.onceward("lease", "list", "-n", namespace);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^RESOURCE +OWNER +TOKEN +LEFT +ACQUIRED\n/);
    expect(stdout).toContain(`${resource}  pod-7\\u{1b}[31m  ${fencingToken}`);
    const { value } = await beside.json("lease", "list", "-n", namespace);
    expect(value).toMatchObject({ namespace, resource, fencingToken });
  });

  it("shows a lease's holder, and exits with 1 if it is free", async () => {
    const resource = uniqueId();
    const free = await beside.onceward("lease", "inspect", "-r", resource);
    expect(free).toMatchObject({ code: 1, stdout: expect.stringMatching(/^FREE: /) });
    const { fencingToken } = await client.acquire({ resource, owner: "pod-7" });
    const held = await beside.onceward("lease", "inspect", "-r", resource);
    expect(held).toMatchObject({ code: 0, stdout: expect.stringMatching(/^HELD: /) });
    expect(labels(held.stdout)).toMatchObject({ resource, namespace: "default", owner: "pod-7", token: fencingToken });
    expect((await beside.json("lease", "inspect", "-r", resource)).value).toMatchObject({ held: true });
  });

  it("force-releases a lease with a reason, and exits with 1 if it was not held", async () => {
    const resource = uniqueId();
    await client.acquire({ resource });
    const args = ["lease", "force-release", "-r", resource];
    expect(await beside.onceward(...args)).toMatchObject({ code: 2, stderr: expect.stringMatching(/--reason/) });
    expect((await beside.onceward(...args, "--reason", "its host is gone")).stdout).toMatch(/^RELEASED: /);
    const again = await beside.json(...args, "--reason", "its host is gone");
    expect(again).toMatchObject({ code: 1, value: { outcome: "NOT_HELD" } });
  });

  it.each(["run", "list", "inspect", "force-release"])("has help with an example for lease %s", async (name) => {
    const { code, stdout } = await beside.onceward("lease", name, "--help");
    expect(code).toBe(0);
    expect(stdout).toMatch(new RegExp(`^Usage: onceward lease ${name} `));
    expect(stdout).toMatch(new RegExp(`Example:\\n {2}\\$ .*onceward lease ${name} `));
  });

  it.each([
    [["lease", "run", "--", "true"], /required option '-r, --resource <name>' not specified/],
    [["lease", "run", "-r", "x"], /missing required argument 'command'/],
    [["lease", "run", "-r", "x", "--ttl", "900ms", "--", "true"], /must be 1s to 1h/],
    [["lease", "nonsense"], /unknown command 'nonsense'/],
  ])("rejects the invalid command line: onceward %s", async (args, why) => {
    const { code, stdout, stderr } = await beside.onceward(...args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(why);
  });
});
