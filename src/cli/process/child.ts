import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { constants } from "node:os";
import type { Readable, Writable } from "node:stream";
import { makePipe } from "./pipe.ts";

/** Exit codes that shells use for a command that is missing, that cannot be run, or that a signal ended. */
const NOT_FOUND = 127;
const NOT_RUNNABLE = 126;
const SIGNALLED = 128;

export interface CommandLine {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The command's stdin. If undefined, it inherits this process's. */
  readonly input?: Uint8Array | undefined;
  /** Receives the command's stdout. If unset, the command inherits this process's. */
  readonly onOutput?: (stdout: Readable) => void;
}

interface Ended {
  /** The exit status as a shell reports it: the command's own, or 128 plus the signal that ended it. */
  readonly status: number;
  /** The signal that ended it, if one did. */
  readonly signal: NodeJS.Signals | undefined;
}

export interface Child {
  readonly ended: Promise<Ended>;
  /** Sends a signal to the command's process group. Returns false if no process of the group is left. */
  signal(name: NodeJS.Signals): boolean;
}

/** The command could not be started. `exitCode` is what a shell would return. */
export class NotStarted extends Error {
  readonly exitCode: number;

  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.exitCode = cause instanceof Error && "code" in cause && cause.code === "ENOENT" ? NOT_FOUND : NOT_RUNNABLE;
  }
}

/** The exit status that a shell reports for a command that this signal ended. */
export function statusOfSignal(name: NodeJS.Signals): number {
  return SIGNALLED + constants.signals[name];
}

/**
 * Starts a command in its own process group. The group is killed when this process exits, unless by SIGKILL.
 * @throws {NotStarted}
 */
export async function startChild(line: CommandLine): Promise<Child> {
  const child = await spawned(line);
  const signal = (name: NodeJS.Signals) => {
    try {
      return process.kill(-(child.pid ?? 0), name);
    } catch {
      return false;
    }
  };
  const killOnExit = () => void signal("SIGKILL");
  process.once("exit", killOnExit);
  const ended = new Promise<Ended>((resolve) => {
    child.once("exit", (code, name) => {
      process.off("exit", killOnExit);
      resolve({ status: code ?? (name === null ? SIGNALLED : statusOfSignal(name)), signal: name ?? undefined });
    });
  });
  return { ended, signal };
}

function spawned({ command: [command = "", ...args], env, input, onOutput }: CommandLine): Promise<ChildProcess> {
  const stdin = input && makePipe("read");
  const stdout = onOutput && makePipe("write");
  const stdio: StdioOptions = [
    input === undefined ? "inherit" : (stdin?.theirs ?? "pipe"),
    onOutput === undefined ? "inherit" : (stdout?.theirs ?? "pipe"),
    "inherit",
  ];
  return new Promise((resolve, reject) => {
    try {
      const child = spawn(command, args, { env, stdio, detached: true });
      child.once("error", (error) => reject(new NotStarted(error)));
      child.once("spawn", () => {
        const fed = input && (stdin?.open() ?? child.stdin);
        if (fed) feed(fed, input, child);
        const output = onOutput && (stdout?.open() ?? child.stdout);
        if (output) onOutput?.(output);
        resolve(child);
      });
    } catch (error) {
      reject(new NotStarted(error));
    }
  });
}

/** A command may exit without reading all of its input, so write errors are ignored. */
function feed(stdin: Writable, input: Uint8Array, child: ChildProcess): void {
  stdin.on("error", () => {});
  stdin.end(input);
  child.once("exit", () => stdin.destroy());
}
