/** Runs CLI commands as child processes, against a sidecar in the test's process. */

import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSidecar } from "../../src/app/sidecar.ts";
import { readSettings } from "../../src/config/load.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { COMPILE_CACHE, MAIN } from "../support/program.ts";
import { LONG_TIMEOUTS } from "../support/sidecar.ts";

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface Given {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string | Uint8Array;
}

/** A fixed environment, so that runs are the same on every machine. `CI` makes some programs use color in a pipe. */
const ENVIRONMENT = { PATH: process.env.PATH ?? "", HOME: tmpdir(), TZ: "Etc/GMT-2", CI: "1", ...COMPILE_CACHE };

/** A command prints these lines if it takes over a second, which depends on the machine. */
const PROGRESS = /^onceward: .* \.\.\.\n/gm;

/** Runs one command until it exits. */
export function onceward(args: readonly string[], given: Given = {}): Promise<Ended> {
  return execute(process.execPath, [MAIN, ...args], given);
}

/** Pastes the first command in a text that starts with these words into a shell, as an operator would. */
export function follow(text: string, words: string, address: string, folder = tmpdir()): Promise<Ended> {
  const line = new RegExp(`onceward ${words}\\b[^\`"\\n]*`).exec(text)?.[0];
  if (line === undefined) throw new Error(`there is no command "onceward ${words}" in: ${text}`);
  return paste(line, address, folder);
}

/** Runs a command line in a shell, against the sidecar at this address. */
export function paste(line: string, address: string, folder = tmpdir()): Promise<Ended> {
  const script = `onceward() { '${process.execPath}' '${MAIN}' "$@"; }; cd '${folder}' && ${line}`;
  return execute("sh", ["-c", script], { env: { ONCEWARD_ADDRESS: address } });
}

function execute(program: string, args: readonly string[], { env = {}, stdin = "" }: Given): Promise<Ended> {
  const child = spawn(program, args, { env: { ...ENVIRONMENT, ...env } });
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  child.stdout.on("data", (chunk) => out.push(chunk));
  child.stderr.on("data", (chunk) => err.push(chunk));
  // A command that rejects its arguments does not read stdin.
  child.stdin.on("error", () => {});
  child.stdin.end(stdin);
  const text = (chunks: readonly Buffer[]) => Buffer.concat(chunks).toString();
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ code, stdout: text(out), stderr: text(err).replace(PROGRESS, "") }));
  });
}

export interface Beside {
  /** `host:port` of the sidecar. */
  readonly address: string;
  readonly ops: string;
  /** Runs one command against it. */
  onceward(...args: readonly string[]): Promise<Ended>;
  /** Runs one command with `--json`, and parses its output. */
  json(...args: readonly string[]): Promise<Ended & { readonly value: Answer }>;
  stop(): Promise<void>;
}

/** Any JSON. Tests name the fields that they expect. */
// biome-ignore lint/suspicious/noExplicitAny: what a command printed has no type; every test compares what it reads.
type Answer = any;

/** A sidecar with a store of its own, on ports that the system picks. */
export async function startBeside(environment: Readonly<Record<string, string>> = {}): Promise<Beside> {
  const directory = mkdtempSync(join(tmpdir(), "onceward-cli-"));
  const { settings } = await readSettings({
    ...LONG_TIMEOUTS,
    ONCEWARD_LISTEN: "127.0.0.1:0",
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
    ONCEWARD_STORE: `embedded:${directory}`,
    ...environment,
  });
  const sidecar = await startSidecar(settings, { logger: silentLogger });
  const run = (...args: readonly string[]) => onceward(args, { env: { ONCEWARD_ADDRESS: sidecar.listen } });
  return {
    address: sidecar.listen,
    ops: sidecar.ops,
    onceward: run,
    async json(...args) {
      const ended = await run(...args, "--json");
      return { ...ended, value: ended.stdout === "" ? undefined : JSON.parse(ended.stdout) };
    },
    async stop() {
      await sidecar.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Parses lines of the form `label  value` into an object. */
export function labels(stdout: string): Readonly<Record<string, string>> {
  const lines = stdout.split("\n").map((line) => /^(\S.*?) {2,}(.*)$/.exec(line));
  return Object.fromEntries(lines.filter((match) => match !== null).map(([, label, text]) => [label, text]));
}
