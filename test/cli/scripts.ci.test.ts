/** Ordinary shell scripts under `run` and `lease run`. Files order the steps, so that no case depends on timing. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { sendSignal, statusOf } from "../../src/base/process-table.ts";
import { uniqueId } from "../../src/base/random.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { needsLinux } from "../support/linux.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { type Beside, startBeside } from "./process.ts";

const folder = freshFolder();
let beside: Beside;
let client: Client;
let key: string;
beforeAll(async () => {
  beside = await startBeside();
  client = openClient(beside.address);
});
beforeEach((context) => {
  needsLinux(context);
  key = `k${uniqueId()}`;
  mkdirSync(file(""));
});
afterEach(killAll);
afterAll(async () => {
  client.close();
  await beside.stop();
  folder.remove();
});

const file = (name: string) => join(folder.path, key, name);
const touch = (name: string) => writeFileSync(file(name), "");
const read = (name: string) => (existsSync(file(name)) ? readFileSync(file(name), "utf8") : "");
const awaiting = (name: string) => `until [ -e ${name} ]; do sleep 0.05; done`;
/** Runs until it is killed, and keeps none of the command's pipes open. */
const worker = (name = "pid") => `sh -c 'echo $$ > ${name}; exec sleep 600' >/dev/null 2>&1`;
const isAlive = (pid: number) => statusOf(pid)?.isDead === false;
const stateOf = async () => (await client.get({ address: { key } })).record?.state;

async function pidIn(name = "pid"): Promise<number> {
  const pid = Number(await eventually(() => read(name).endsWith("\n") && read(name)));
  const { startedAt } = statusOf(pid) ?? {};
  onTestFinished(
    () => void (startedAt !== undefined && statusOf(pid)?.startedAt === startedAt && sendSignal(pid, "SIGKILL")),
  );
  return pid;
}

type Command = "run" | "lease run";

/** The long lease has the longest grace period, 15 s. */
function start(command: Command, script: string, { flags = "", lease = "5m", address = beside.address } = {}) {
  const own = command === "run" ? ["run", key, "--lease", lease] : ["lease", "run", "-r", key, "--ttl", lease];
  const args = [...own, ...flags.split(" ").filter(Boolean), "--", "bash", "-c", `cd '${file("")}'\n${script}`];
  return spawnSidecar({ ONCEWARD_ADDRESS: address }, [process.execPath, MAIN, ...args]);
}

async function run(...given: Parameters<typeof start>) {
  const running = start(...given);
  return { code: (await running.exited).code, stdout: running.stdout(), stderr: running.stderr() };
}

describe("a script that loses its lease", () => {
  const DIRECT = `'${process.execPath}' '${MAIN}'`;
  const WITH_OPTION = `'${process.execPath}' --no-warnings '${MAIN}'`;
  const LINKED = `'${process.execPath}' ./link`;
  const WRAPPED = `'${process.execPath}' ./wrapper.mjs`;
  const TITLED = `perl -e '$0 = "worker" x 10000; $SIG{TERM} = "IGNORE"; system "bash inner"'`;

  it.each([
    ["has an empty environment", "lease run", `${DIRECT} lease run -r "$KEY" --ttl 5m -- env -i bash inner`],
    ["sets its title", "lease run", `${LINKED} lease run -r "$KEY" --ttl 5m -- ${TITLED}`],
    ["runs under Node with an option", "run", `${WITH_OPTION} run "$KEY" --lease 5m -- env -i bash inner`],
    ["runs under another installation", "run", `${WRAPPED} run "$KEY" --lease 5m -- bash inner`],
  ] as const)("ends a nested command that %s, but no daemon", async (_, command, nested) => {
    symlinkSync(MAIN, file("link"));
    writeFileSync(file("wrapper.mjs"), `import ${JSON.stringify(MAIN)};`);
    writeFileSync(file("inner"), `setsid ${worker("daemon")} &\ntrap '' TERM\n${worker()}; true`);
    // Another Node program with the argument `run` starts a daemon too.
    const detach = `require("child_process").spawn("sh", ["-c", process.argv[3]], { detached: true })`;
    writeFileSync(file("other.cjs"), detach);
    const other = `'${process.execPath}' other.cjs run 'echo $$ > detached; exec env -i sleep 600' &`;
    const running = start(command, `KEY=inner-${key}\n${other}\n${nested} >/dev/null 2>&1; true`, { lease: "10s" });
    const pids = [await pidIn(), await pidIn("daemon"), await pidIn("detached")];
    if (command === "run") await client.forget({ address: { key }, reason: "test" });
    else await client.forceRelease({ resource: key, reason: "test" });
    expect((await running.exited).code).toBe(1);
    await expect.poll(() => pids.map(isAlive)).toEqual([false, true, true]);
  });
});

describe.each(["run", "lease run"] as const)("a script under %s", (command) => {
  /** The status after the script has trapped SIGTERM and exited with 0. */
  const TRAPPED = command === "run" ? 143 : 0;

  it("has its worker under timeout ended after SIGTERM, but no daemon and no unrelated process", async () => {
    const unrelated = spawnSidecar({}, ["sleep", "600"]);
    const running = start(command, `setsid ${worker("daemon")} &\ntimeout 600 ${worker()}; true`);
    const [daemon, pid] = [await pidIn("daemon"), await pidIn()];
    running.signal("SIGTERM");
    expect(await running.exited).toEqual({ code: 143, signal: null });
    expect([pid, daemon, unrelated.pid].map(isAlive)).toEqual([false, true, true]);
  });

  it("has its worker under timeout ended when it loses its lease", async () => {
    const running = start(command, `timeout 600 ${worker()}; true`, { lease: "10s" });
    const pid = await pidIn();
    if (command === "run") await client.forget({ address: { key }, reason: "test" });
    else await client.forceRelease({ resource: key, reason: "test" });
    expect([(await running.exited).code, isAlive(pid)]).toEqual([1, false]);
    expect(running.stderr()).toContain("LOST");
  });

  it("may trap SIGTERM and finish its step under timeout", async () => {
    const step = `timeout 600 sh -c 'echo $$ > pid; ${awaiting("go")}; echo booked'`;
    const running = start(command, `trap 'echo > told' TERM\n${step} &\nwait; wait`);
    await pidIn();
    running.signal("SIGTERM");
    await eventually(() => read("told") !== "");
    touch("go");
    expect([(await running.exited).code, running.stdout()]).toEqual([TRAPPED, "booked\n"]);
  });

  it("leaves its worker under timeout running, with a warning, if it exits with 0 after SIGTERM", async () => {
    const running = start(command, `trap 'exit 0' TERM\ntimeout 600 ${worker()} >/dev/null 2>&1 &\nwait`);
    const pid = await pidIn();
    running.signal("SIGTERM");
    expect([(await running.exited).code, isAlive(pid)]).toEqual([TRAPPED, true]);
    expect(running.stderr()).toContain("left processes running");
  });

  it.each([
    ["a shell", "bash worker; true", 143],
    ["a shell that exits with 0", "trap 'exit 0' TERM; bash worker & wait", TRAPPED],
    ["npm run", "exec npm run --silent --no-update-notifier work", 143],
  ])("lets the worker of %s book its charge after SIGTERM, and keeps the lease meanwhile", async (_, script, code) => {
    // The worker outlasts the 0.2 s that it would get after a normal exit.
    const body = `trap : TERM; echo $PPID > pid; ${awaiting("go")} 2>/dev/null; sleep 0.5; echo > booked`;
    writeFileSync(file("worker"), body);
    writeFileSync(file("package.json"), JSON.stringify({ scripts: { work: "bash worker; true" } }));
    const running = start(command, script);
    const shell = await pidIn();
    running.signal("SIGTERM");
    await eventually(() => !isAlive(shell));
    if (command === "run") expect(await stateOf()).toBe("IN_PROGRESS");
    else expect(await client.acquire({ resource: key })).toMatchObject({ outcome: "BUSY" });
    touch("go");
    expect([(await running.exited).code, read("booked")]).toEqual([code, "\n"]);
  });

  it("kills a worker that outlasts an exit with 0, which leaves the outcome of run unknown", async () => {
    // The short lease of `run` shortens its grace period.
    const lease = command === "run" ? "1s" : "5m";
    const { code, stderr } = await run(command, "sleep 600 >/dev/null 2>&1 &\necho $! > pid", { lease });
    expect([code, isAlive(await pidIn())]).toEqual([command === "run" ? 137 : 0, false]);
    if (command === "run") await expect.poll(stateOf).toBe("UNKNOWN");
    expect(stderr).toMatch(/were killed: use --wait-for-children/);
  });

  it("finishes an archive from a process substitution with --wait-for-children", async () => {
    const script = "seq 300000 | tee >(sort -rn | (sleep 0.5; gzip > f.gz)) >/dev/null";
    expect(await run(command, script, { flags: "--wait-for-children 10m" })).toEqual({
      code: 0,
      stdout: "",
      stderr: "",
    });
    expect(execFileSync("sh", ["-c", 'zcat "$0" | wc -l', file("f.gz")], { encoding: "utf8" })).toBe("300000\n");
  });

  it("ends the processes that outlast --wait-for-children, and reports no success", async () => {
    const { code } = await run(command, `${worker()} &\n${awaiting("pid")}`, { flags: "--wait-for-children 100ms" });
    expect([code, isAlive(await pidIn())]).toEqual([143, false]);
    if (command === "run") expect(await stateOf()).toBe("IN_PROGRESS");
  });

  it("exits with --busy-status while another host runs it", async () => {
    const script = `echo $$ > pid; ${awaiting("go")}; echo ran`;
    const first = start(command, script);
    await pidIn();
    const codes = await Promise.all(["", "--busy-status 75"].map((flags) => run(command, script, { flags })));
    expect(codes).toMatchObject([1, 75].map((code) => ({ code, stdout: "" })));
    touch("go");
    expect((await first.exited).code).toBe(0);
  });
});

describe("a job that exits with 0", () => {
  it.each([
    ["has a worker that finishes within the grace period", "(sleep 0.5; echo booked) &"],
    ["stops its helper", "sleep 600 & pid=$!; trap 'kill $pid 2>/dev/null || true' EXIT; echo booked"],
    ["has no helper left", "set -e; true & pid=$!; trap 'kill $pid 2>/dev/null || true' EXIT; wait; echo booked"],
  ])("succeeds if it %s", async (_, script) => {
    expect(await run("run", script)).toEqual({ code: 0, stdout: "booked\n", stderr: "" });
    expect(await stateOf()).toBe("SUCCEEDED");
  });

  it("has an unknown outcome if SIGTERM then ends its worker", async () => {
    const running = start("run", `${worker()} &\necho $$ > shell`);
    const [shell] = [await pidIn("shell"), await pidIn()];
    await eventually(() => statusOf(shell) === undefined);
    running.signal("SIGTERM");
    expect([(await running.exited).code, await stateOf()]).toEqual([137, "IN_PROGRESS"]);
  });

  it("has an unknown outcome if it has trapped SIGTERM", async () => {
    const running = start("run", `trap 'exit 0' TERM; echo $$ > pid; ${awaiting("never")}`);
    await pidIn();
    running.signal("SIGTERM");
    expect([(await running.exited).code, await stateOf()]).toEqual([143, "IN_PROGRESS"]);
    expect(running.stderr()).toContain("after SIGTERM. Its outcome is unknown");
  });
});

it("the replay of a failed job without output says that it failed", async () => {
  await run("run", "exit 3");
  const stderr = "onceward: the command has run before, and exited with 3\n";
  expect(await run("run", "exit 3")).toEqual({ code: 3, stdout: "", stderr });
});

it.for(["run", "lease run"] as const)("%s waits for 5m, through a restart of the sidecar", async (command) => {
  const address = `unix:${file("socket")}`;
  const env = { ONCEWARD_LISTEN: address, ONCEWARD_STORE: `embedded:${file("store")}` };
  const sidecar = await startProcess(env);
  const holder = openClient(address);
  onTestFinished(() => holder.close());
  const isWaiting = async () => (await holder.getStats({})).waiters === 1;
  const { attempt } = await holder.begin({ address: { key }, leaseMs: 300_000 });
  const { leaseId, fencingToken } = await holder.acquire({ resource: key, ttlMs: 300_000 });
  const waiting = start(command, "echo ran", { flags: "--wait 5m", address });
  await eventually(isWaiting);
  sidecar.signal("SIGKILL");
  await sidecar.exited;
  await startProcess(env);
  await eventually(isWaiting);
  await holder.release({ address: { key }, fencingToken: attempt?.fencingToken ?? 0 });
  await holder.releaseLease({ resource: key, leaseId, fencingToken });
  expect([(await waiting.exited).code, waiting.stdout(), waiting.stderr()]).toEqual([0, "ran\n", ""]);
});
