/** Callers in processes of their own, led step by step, and killed where a test wants them dead. */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import { COMPILE_CACHE } from "../support/program.ts";
import type { Charge, Step } from "./charge.ts";

const PROGRAM = fileURLToPath(new URL("charge.ts", import.meta.url));

export class Caller {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  readonly #exited: Promise<unknown>;

  constructor(charge: Charge) {
    // In a group of its own: the database's client dies with it, as a driver would.
    this.#child = spawn(process.execPath, [PROGRAM, JSON.stringify(charge)], {
      detached: true,
      env: { ...process.env, ...COMPILE_CACHE },
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#child.stdin.on("error", () => {});
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#exited = new Promise((resolve) => this.#child.once("close", resolve));
  }

  /** Lets it do whatever comes before that step. */
  async until(step: Step): Promise<void> {
    for (;;) {
      const said = await this.#next();
      if (said === step) return;
      this.goOn();
    }
  }

  /** Lets it do the step that it stands before, and waits for nothing. */
  goOn(): void {
    this.#child.stdin.write("\n");
  }

  /** Lets it do all that is left; what it says in the end. */
  async finish(): Promise<string> {
    let last = "";
    for (;;) {
      this.goOn();
      const { done, value } = await this.#lines.next();
      if (done) return last;
      last = value;
    }
  }

  async kill(): Promise<void> {
    if (this.#child.pid !== undefined) process.kill(-this.#child.pid, "SIGKILL");
    await this.#exited;
  }

  async #next(): Promise<string> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error("the caller has ended before it came to that step");
    return value;
  }
}
