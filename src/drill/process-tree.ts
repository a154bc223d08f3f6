/** Runs a user's shell command so that it can be killed with everything that it has started. */
import { spawn } from "node:child_process";
import { liveProcesses, readProc, sendSignal, statusOf } from "../base/process-table.ts";
import { uniqueId } from "../base/random.ts";
import { sleep, within } from "../base/wait.ts";
import { HarnessError } from "./plan.ts";

/**
 * Starts a watchdog in the process group, then the command. The watchdog's pipe closes when the drill exits, even by
 * SIGKILL, and it then kills the group. It ignores the signals of a script that ends with `kill 0`.
 */
const WITH_WATCHDOG =
  '(trap "" HUP INT TERM; (read _ <&3; kill -s KILL 0) >/dev/null 2>&1 & ); exec /bin/sh -c "$1" 3<&-';
export const OUTPUT_LENGTH_MAX = 65_536;
const LAST_LINES = 8;
const LINE_LENGTH_MAX = 300;
const KILL_ROUNDS_MAX = 500;
const KILL_PAUSE_MS = 10;
const DRAIN_MS = 1000;

export class ProcessTree {
  /** Resolves when the shell exits, to its exit status or signal. */
  readonly exited: Promise<number | string>;
  /** Resolves when the shell and the watchdog have exited, and the output is read. */
  readonly closed: Promise<unknown>;
  readonly #pid: number | undefined;
  readonly #startedAt: number;
  /** In the environment of every descendant, which identifies a daemon that has left the group. */
  readonly #mark = uniqueId();
  /** Start time by pid of every process that was found, because a pid alone may be reused. */
  readonly #known = new Map<number, number>();
  /** Without the shell and the watchdog, the system may give the id of the group and session to another process. */
  readonly #holdsId: () => boolean;
  readonly #release: () => void;
  readonly #atExit = () => void this.#killAll(this.#holdsId());
  #killed: Promise<void> | undefined;
  #stdout = "";
  #output = "";

  constructor(command: string, env: NodeJS.ProcessEnv) {
    const child = spawn("/bin/sh", ["-c", WITH_WATCHDOG, "sh", command], {
      env: { ...env, DRILL_PROCESS: this.#mark },
      stdio: ["ignore", "pipe", "pipe", "pipe"],
      detached: true,
    });
    this.#pid = child.pid;
    this.#startedAt = statusOf(child.pid ?? 0)?.startedAt ?? 0;
    this.exited = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(message));
      child.once("exit", (code, signal) => resolve(code ?? String(signal)));
    });
    this.#holdsId = () => (child.exitCode ?? child.signalCode) === null || child.stdio[3]?.destroyed === false;
    this.closed = new Promise((resolve) => child.once("close", resolve));
    this.#release = () => {
      for (const stream of child.stdio) stream?.destroy();
    };
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => {
        this.#output = (this.#output + text).slice(-OUTPUT_LENGTH_MAX);
        if (stream === child.stdout && this.#stdout.length <= OUTPUT_LENGTH_MAX) this.#stdout += text;
      });
    }
    process.once("exit", this.#atExit);
  }

  /** Cut off somewhere after {@link OUTPUT_LENGTH_MAX}. */
  get stdout(): string {
    return this.#stdout;
  }

  /** The end of stdout and stderr, for an error message. */
  lastLines(): string[] {
    const lines = this.#output.split(/\r?\n/).filter((line) => line.trim() !== "");
    return lines.slice(-LAST_LINES).map((line) => `  | ${line.slice(0, LINE_LENGTH_MAX)}`);
  }

  /** Whether any process besides the watchdog is left. */
  isRunning(): boolean {
    return this.#members(this.#holdsId()).length > 1;
  }

  /** Finds the children that have their own session and environment, while their parents still identify them. */
  noteDescendants(): void {
    this.#members(this.#holdsId());
  }

  /** Sends SIGKILL before it returns, and resolves when every process is gone and the output is read. */
  kill(): Promise<void> {
    this.#killed ??= this.#killAndWait();
    return this.#killed;
  }

  async #killAndWait(): Promise<void> {
    // The processes that are left keep the id in use from one round to the next.
    const holdsId = this.#holdsId();
    try {
      for (let round = 1, left = this.#killAll(holdsId); left.length > 0; round++, left = this.#killAll(holdsId)) {
        if (round > KILL_ROUNDS_MAX) throw new HarnessError(`cannot kill process ${left.join(", ")}: stop it manually`);
        await sleep(KILL_PAUSE_MS);
      }
      await within(this.closed, DRAIN_MS);
    } finally {
      process.off("exit", this.#atExit);
      this.#release();
    }
  }

  /** Returns the processes that were still there. */
  #killAll(holdsId: boolean): number[] {
    if (this.#pid === undefined) return [];
    if (holdsId) sendSignal(-this.#pid, "SIGKILL");
    const members = this.#members(holdsId);
    for (const pid of members) sendSignal(pid, "SIGKILL");
    return members;
  }

  #members(holdsId: boolean): number[] {
    // Without /proc, only the process group is killed.
    const recent = (liveProcesses() ?? []).filter(({ startedAt }) => startedAt >= this.#startedAt);
    const members = new Set(
      recent.filter(
        ({ pid, session, startedAt }) =>
          (holdsId && session === this.#pid) ||
          this.#known.get(pid) === startedAt ||
          readProc(pid, "environ").split("\0").includes(`DRILL_PROCESS=${this.#mark}`),
      ),
    );
    // The loop also visits the children that it adds.
    for (const { pid, startedAt } of members) {
      this.#known.set(pid, startedAt);
      for (const child of recent) if (child.parent === pid) members.add(child);
    }
    return [...members].map(({ pid }) => pid);
  }
}
