/** Behavior that shell users expect: signals, pipes and terminals. */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { uniqueId } from "../../src/base/random.ts";
import { sleep } from "../../src/base/wait.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient } from "../support/grpc.ts";
import { needsLinux } from "../support/linux.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, spawnSidecar } from "../support/sidecar.ts";
import { type Beside, onceward, startBeside } from "./process.ts";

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
afterEach(killAll);
afterAll(() => folder.remove());

/** Starts a program with the sidecar's address in its environment. */
function start(...line: readonly [string, ...string[]]) {
  return spawnSidecar({ ONCEWARD_ADDRESS: beside.address }, line);
}
function shell(script: string, ...given: readonly string[]) {
  const run = `run() { "${process.execPath}" "${MAIN}" run "$@"; }; `;
  return start("bash", "-c", run + script, "bash", ...given);
}

/** Waits for a script to write a pid to the file, and returns it. */
async function pidIn(file: string): Promise<number> {
  await eventually(() => existsSync(file) && readFileSync(file, "utf8").endsWith("\n"));
  return Number(readFileSync(file, "utf8"));
}

async function stateOf(key: string) {
  return (await client.get({ address: { key } })).record?.state;
}

describe("onceward run on a signal", SLOW_TEST, () => {
  it.each([
    ["SIGTERM", { code: 143, signal: null }],
    ["SIGHUP", { code: 129, signal: null }],
    // A shell continues its loop unless the program itself died of SIGINT.
    ["SIGINT", { code: null, signal: "SIGINT" }],
  ] as const)("forwards %s, and records no result for the command that the signal terminated", async (signal, exit) => {
    const key = uniqueId();
    const running = start(process.execPath, MAIN, "run", key, "--", "sh", "-c", "echo up; exec sleep 60");
    await eventually(() => running.stdout() === "up\n");
    running.signal(signal);
    expect(await running.exited).toEqual(exit);
    expect(running.stderr()).toMatch(new RegExp(`^onceward: ${signal} terminated the command`));
    expect(await stateOf(key)).toBe("IN_PROGRESS");
  });

  // A Java program exits with 143 when SIGTERM interrupts it.
  it.each([5, 143])("lets a command trap SIGTERM and exit with %i, and records no result", async (code) => {
    const key = uniqueId();
    const script = `trap "exit ${code}" TERM; echo up; while :; do sleep 0.05; done`;
    const running = start(process.execPath, MAIN, "run", key, "--", "sh", "-c", script);
    await eventually(() => running.stdout() === "up\n");
    running.signal("SIGTERM");
    expect(await running.exited).toEqual({ code, signal: null });
    expect(await stateOf(key)).toBe("IN_PROGRESS");
  });
});

/** The state of a process as `ps` shows it, where `T` means stopped. */
function stateOfProcess(pid: number): string | undefined {
  return /^\d+ \(.*\) (\w)/s.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1];
}

it("onceward run and its command are both suspended by Ctrl-Z, and resume together", SLOW_TEST, async (context) => {
  needsLinux(context);
  const [pid, beats] = [join(folder.path, uniqueId()), join(folder.path, uniqueId())];
  const script = `echo $$ > ${pid}.command; echo $PPID > ${pid}; while :; do echo >> ${beats}; sleep 0.01; done`;
  // Enable job control, as in an interactive shell. An orphaned process group ignores SIGTSTP.
  const running = shell('set -m; run "$1" -- sh -c "$2" & wait -f $!', uniqueId(), script);
  const cliPid = await pidIn(pid);
  const count = () => (existsSync(beats) ? readFileSync(beats).length : 0);
  await eventually(() => count() > 0);
  process.kill(cliPid, "SIGTSTP");
  await eventually(() => stateOfProcess(cliPid) === "T");
  const command = await pidIn(`${pid}.command`);
  // A shell that was stopped in the middle of a vfork is in state D.
  await expect.poll(() => stateOfProcess(command)).toMatch(/[TD]/);
  const before = count();
  await sleep(300);
  expect(count()).toBe(before);
  process.kill(cliPid, "SIGCONT");
  await eventually(() => count() > before);
  process.kill(cliPid, "SIGQUIT");
  expect(await running.exited).toEqual({ code: 131, signal: null });
});

describe("onceward run in a pipe", SLOW_TEST, () => {
  it("passes stdin to the command", async () => {
    const running = shell('printf "a\\nb\\n" | run "$1" -- sort -r', uniqueId());
    expect(await running.exited).toEqual({ code: 0, signal: null });
    expect(running.stdout()).toBe("b\na\n");
  });

  it("lets the command finish after the reader closes the pipe, and stores all its output", async () => {
    const [key, file] = [uniqueId(), join(folder.path, uniqueId())];
    const script = 'run "$1" --payload p -- sh -c "seq 40000; echo done > $2; exit 3" | head -n 1; echo "$PIPESTATUS"';
    const running = shell(script, key, file);
    await running.exited;
    expect({ out: running.stdout(), err: running.stderr() }).toEqual({ out: "1\n3\n", err: "" });
    expect(readFileSync(file, "utf8")).toBe("done\n");
    const record = (await client.get({ address: { key } })).record;
    expect(record?.result?.body.toString()).toBe(execFileSync("seq", ["40000"], { encoding: "utf8" }));
    const again = shell('run "$1" --payload p -- false | head -n 2; echo "$PIPESTATUS"', key);
    await again.exited;
    expect({ out: again.stdout(), err: again.stderr() }).toEqual({ out: "1\n2\n3\n", err: "" });
  });

  it("exits with the command's status when the reader of both stdout and stderr is gone", async () => {
    const line = 'run "$1" -- sh -c "head -c 300000 /dev/zero; exit 3" 2>&1 | true; echo "$PIPESTATUS"';
    const running = shell(line, uniqueId());
    await running.exited;
    expect(running.stdout()).toBe("3\n");
  });

  it("works without mkfifo, which minimal images lack", async () => {
    const env = { ONCEWARD_ADDRESS: beside.address, PATH: "/nowhere" };
    const args = ["run", uniqueId(), "--payload-file", "-", "--", "/bin/cat"];
    const ended = { code: 0, stdout: "pay", stderr: "" };
    expect(await onceward(args, { env, stdin: "pay" })).toEqual(ended);
    expect(await onceward(args, { env, stdin: "pay" })).toEqual(ended);
  });

  it("records the result while its output is not being read", async () => {
    const [key, file] = [uniqueId(), join(folder.path, uniqueId())];
    // More than a pipe's buffer, so output is still pending when the command exits.
    writeFileSync(file, "");
    const running = shell('run "$1" -- seq 20000 | (while [ -e "$2" ]; do sleep 0.05; done; wc -l)', key, file);
    await eventually(async () => expect(await stateOf(key)).toBe("SUCCEEDED"));
    rmSync(file);
    await running.exited;
    expect(running.stdout().trim()).toBe("20000");
  });

  it("renews the lease and handles signals while its output is not being read", async () => {
    const [key, pid] = [uniqueId(), join(folder.path, uniqueId())];
    const line = 'run "$1" --lease 4s -- sh -c "$2" "$3" | (while [ -e "$3" ]; do sleep 0.05; done)';
    const running = shell(line, key, 'echo $PPID > "$0"; exec timeout 60 yes', pid);
    const cliPid = await pidIn(pid);
    await sleep(6000);
    expect(await stateOf(key)).toBe("IN_PROGRESS");
    process.kill(cliPid, "SIGTERM");
    await eventually(() => /SIGTERM terminated the command/.test(running.stderr()));
    rmSync(pid);
    await running.exited;
  });

  it("reports a full disk under its output, and replays the output to the next call", async (context) => {
    needsLinux(context);
    const key = uniqueId();
    const full = shell('run "$1" --payload p -- echo all > /dev/full', key);
    expect(await full.exited).toEqual({ code: 1, signal: null });
    expect(full.stderr()).toMatch(/^onceward: the output could not be written \(ENOSPC.+call again.+\n$/);
    const again = shell('run "$1" --payload p -- false', key);
    expect(await again.exited).toEqual({ code: 0, signal: null });
    expect(again.stdout()).toBe("all\n");
  });

  it("does not wait for a detached process that keeps stdout open", async (context) => {
    needsLinux(context);
    const file = join(folder.path, uniqueId());
    const script = 'setsid sh -c "$1" "$0" 2> /dev/null & while [ ! -s "$0" ]; do sleep 0.02; done; echo main';
    const running = shell(
      'run "$1" -- sh -c "$2" "$3" "$4"',
      uniqueId(),
      script,
      file,
      'echo $$ > "$0"; exec sleep 600',
    );
    const detachedPid = await pidIn(file);
    expect(await running.exited).toEqual({ code: 0, signal: null });
    expect(running.stdout()).toBe("main\n");
    process.kill(detachedPid, "SIGKILL");
  });
});

describe("onceward run on a terminal", SLOW_TEST, () => {
  /** Runs a script on its own terminal, with the output of `typing` as keyboard input. */
  function onTerminal(typing: string, key: string, script: string, flags = "") {
    const file = join(folder.path, uniqueId());
    writeFileSync(file, script);
    const run = `${process.execPath} ${MAIN} run ${key} ${flags} -- sh ${file}`;
    return start("bash", "-c", `(${typing}) | script -qefc "$0" /dev/null; exit \${PIPESTATUS[1]}`, run);
  }

  it("lets the command read from the terminal, and terminates it on Ctrl-C", async () => {
    const busy = join(folder.path, uniqueId());
    writeFileSync(busy, "");
    const typing = `echo hello; while [ -e ${busy} ]; do sleep 0.05; done; printf '\\003'`;
    const script = `test -t 0 && test -t 2 && read line && echo "got $line" && rm ${busy} && exec sleep 60`;
    const running = onTerminal(typing, uniqueId(), script);
    expect(await running.exited).toEqual({ code: 130, signal: null });
    expect(running.stdout()).toMatch(/got hello\r\n.*onceward: SIGINT terminated the command/s);
  });

  it("handles signals while terminal output is paused", async () => {
    const [key, pid] = [uniqueId(), join(folder.path, uniqueId())];
    // Types Ctrl-S, and Ctrl-Q at the end of the test.
    writeFileSync(`${pid}.held`, "");
    const typing = `printf '\\023'; while [ -e ${pid}.held ]; do sleep 0.05; done; printf '\\021'`;
    const script = `trap "exit 7" TERM; echo $PPID > ${pid}; seq 1000000 & wait`;
    const running = onTerminal(typing, key, script, "--retry-on 7");
    const cliPid = await pidIn(pid);
    await sleep(500);
    process.kill(cliPid, "SIGTERM");
    await eventually(async () => expect(await stateOf(key)).toBe("RETRYABLE"));
    rmSync(`${pid}.held`);
    expect(await running.exited).toEqual({ code: 7, signal: null });
  });
});
