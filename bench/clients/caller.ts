import { once } from "node:events";
import { createInterface, type Interface } from "node:readline";
import type { Role } from "../support/pin.ts";
import type { Started, Workspace } from "../support/workspace.ts";
import type { Command, Language } from "./languages.ts";

/** Every program can use its client. The Go program can also send unary pairs, only Begins, or guarded requests. */
type Way = "client" | "unary" | "begins" | "guard";

/** How long a program may take to start, and how much longer than its burst an answer may take, ms. */
const ANSWER_MS_MAX = 60_000;

/** How long a program warms up before it is asked how far it has come, and in all, ms. */
const WARM_UP_MS = 500;
const WARM_UP_MS_MAX = 15_000;

export interface CallerOptions {
  readonly language: Language;
  readonly way: Way;
  readonly command: Command;
  /** The sidecar's address. */
  readonly address: string;
  /** Undefined = it runs on any core. */
  readonly role?: Role | undefined;
}

/** A process that makes pairs in one way. */
export class Caller {
  readonly #started: Started;
  readonly #lines: Interface;
  readonly #ended = new AbortController();

  private constructor(started: Started) {
    this.#started = started;
    if (started.process.stdout === null) throw new Error(`${started.name} has no stdout`);
    this.#lines = createInterface(started.process.stdout);
    started.process.once("close", () => this.#ended.abort());
  }

  static async start(workspace: Workspace, options: CallerOptions): Promise<Caller> {
    const { language, way, address, command, role } = options;
    const args = [...command.args, way, address];
    const settings = { env: command.env, input: true, ...(role !== undefined && { role }) };
    const started = await workspace.start(`${language}, ${way}`, command.file, args, settings);
    const caller = new Caller(started);
    await caller.#answer(ANSWER_MS_MAX);
    return caller;
  }

  /** Makes so many pairs, or as many as there is time for. */
  async warmUp(callers: number, pairs: number): Promise<void> {
    const until = performance.now() + WARM_UP_MS_MAX;
    let made = 0;
    while (made < pairs && performance.now() < until) made += (await this.burst(callers, WARM_UP_MS)).pairs;
  }

  /** Lets so many callers make pairs for a while. Resolves to how many. */
  async burst(callers: number, milliseconds: number): Promise<{ readonly pairs: number }> {
    const [pairs = 0] = await this.request([callers, milliseconds], milliseconds);
    return { pairs };
  }

  /** Sends a line of numbers, and returns those of the response. */
  async request(numbers: readonly number[], expectedMs: number): Promise<number[]> {
    const answer = this.#answer(Math.ceil(expectedMs) + ANSWER_MS_MAX);
    this.send(numbers.join(" "));
    return (await answer).trim().split(" ").map(Number);
  }

  send(line: string): void {
    this.#started.process.stdin?.write(`${line}\n`);
  }

  get pid(): number {
    return this.#started.pid;
  }

  end(): Promise<void> {
    return this.#started.end();
  }

  async #answer(msMax: number): Promise<string> {
    const signal = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(msMax)]);
    try {
      const [line] = await once(this.#lines, "line", { signal });
      return line;
    } catch {
      throw new Error(`${this.#started.name} did not answer\n${this.#started.stderr()}`.trimEnd());
    }
  }
}
