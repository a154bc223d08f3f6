/** Runs the manual's commands in the directory with the deployment's files, and keeps a transcript. */

import { appendFileSync } from "node:fs";
import { delimiter } from "node:path";
import { EXIT_CODE } from "../../../src/base/exit-code.ts";
import { type Ended, execute, OWN_NODE } from "../../package/stranger.ts";
import { eventually } from "../../support/eventually.ts";
import { type BlockName, commandsOf, type Plant, type Values } from "./manual.ts";

/** Other work on the machine can stall the campaign for minutes. */
export const PATIENCE_MS = 300_000;
const RETRY_MS = 1000;

interface Terminal {
  readonly folder: string;
  /** Folders to search for programs first. */
  readonly path: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly transcript: string;
  readonly plants: readonly Plant[];
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** A folder with another version of `onceward`. */
  readonly bin?: string;
  /** The exit statuses that count as success; by default only 0. */
  readonly statuses?: readonly number[];
  /** The page says to repeat the command until it succeeds. */
  readonly repeats?: boolean;
}

export class Operator {
  readonly #terminal: Terminal;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Runs a block, and returns its output. @throws {Error} if a command fails or prints something else. */
  async run<Name extends BlockName>(name: Name, values: Values<Name>, options: RunOptions = {}): Promise<string> {
    let output = "";
    for (const { line, prints } of commandsOf(name, values, this.#terminal.plants)) {
      const { stdout, stderr } = await this.#run(line, prints, options);
      output += stdout + stderr;
    }
    return output;
  }

  /** Returns the JSON objects that a command prints. It is for the campaign's own checks, and changes nothing. */
  async query<Printed>(args: string, options: RunOptions = {}): Promise<Printed[]> {
    const { stdout } = await this.print(`${args} --json`, options);
    return (stdout.match(/.+/g) ?? []).map((line) => JSON.parse(line));
  }

  /** Like {@link query}, and returns the command's output as it is. */
  print(args: string, options: RunOptions): Promise<Ended> {
    return this.#run(`onceward ${args} --timeout 60s`, "", options);
  }

  /** Repeats a command that timed out, as an operator would. */
  async #run(line: string, prints: string, options: RunOptions): Promise<Ended> {
    const { statuses = [EXIT_CODE.done], repeats = false } = options;
    const attempt = async () => {
      const ended = await this.#execute(line, options);
      const output = ended.stdout + ended.stderr;
      if (statuses.includes(ended.code) && output.includes(prints)) return ended;
      const expected = prints === "" ? "" : `, and should print ${prints}`;
      const error = new Error(`${line} exited with ${ended.code}${expected}:\n${output}`);
      if (repeats || ended.code === EXIT_CODE.unavailable) throw error;
      return error;
    };
    const result = await eventually(attempt, { what: line, timeout: PATIENCE_MS, interval: RETRY_MS });
    if (result instanceof Error) throw result;
    return result;
  }

  async #execute(line: string, { bin, env }: RunOptions): Promise<Ended> {
    const { folder, path, transcript } = this.#terminal;
    const node = [bin ?? [], path, OWN_NODE].flat().join(delimiter);
    const surroundings = { folder, node, env: { ...this.#terminal.env, ...env } };
    // Bash reads ~/.bashrc if its stdin is a socket, as Node's pipes are. That file can change the PATH.
    const ended = await execute(surroundings, "bash", "--norc", "-e", "-o", "pipefail", "-c", line);
    const { stdout, stderr, code } = ended;
    appendFileSync(transcript, `${new Date().toISOString()} $ ${line}\n${stdout}${stderr}exit ${code}\n\n`);
    return ended;
  }
}
