/** One process of a checkout, which is restarted after each signal as an orchestrator would. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** A restart can fail because the sidecar or the database is being restarted too. */
const FAILED_RESTARTS_MAX = 3;
const LOG_LINES_SHOWN = 30;

interface Parts {
  readonly start: string;
  readonly port: number;
  readonly env: NodeJS.ProcessEnv;
  readonly log: string;
  /** Called if the process exits without a signal, or cannot be restarted. */
  readonly onFailure: (error: unknown) => void;
}

export class Replica {
  readonly url: string;
  /** True while a new process is starting. */
  isStarting = true;
  /** False from a signal until the next process listens. */
  isServing = false;
  readonly #parts: Parts;
  readonly #onExit = () => void this.#child?.kill("SIGKILL");
  #child: ChildProcess | undefined;
  #exited: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.url = `http://127.0.0.1:${parts.port}`;
    process.once("exit", this.#onExit);
  }

  /** Resolves when it listens, which can take minutes if it has to be built. */
  async start(): Promise<void> {
    if (!(await this.#launch())) throw this.#failure("did not start");
    this.#supervise().catch(this.#parts.onFailure);
  }

  /** Resolves when the process has exited. A process that is still starting gets no signal. */
  async signal(name: "SIGKILL" | "SIGTERM"): Promise<void> {
    if (this.isStarting) return;
    this.isServing = false;
    this.#child?.kill(name);
    await this.#exited;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    process.off("exit", this.#onExit);
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  async #supervise(): Promise<void> {
    for (await this.#exited; !this.#isStopped; await this.#exited) {
      if (this.isServing) throw this.#failure("exited without a signal");
      for (let failed = 1; !this.#isStopped && !(await this.#launch()); failed++) {
        if (failed === FAILED_RESTARTS_MAX) throw this.#failure("did not restart");
      }
    }
  }

  /** Returns false if the process exits before it listens. */
  async #launch(): Promise<boolean> {
    const { start, port, env, log } = this.#parts;
    this.isStarting = true;
    const output = openSync(log, "a");
    const child = spawn(start, { env: { ...env, PORT: String(port) }, stdio: ["ignore", output, output] });
    closeSync(output);
    await once(child, "spawn");
    this.#child = child;
    this.#exited = once(child, "exit");
    while (!(await isListening(port))) {
      if (this.#isStopped) child.kill("SIGKILL");
      if (child.exitCode !== null || child.signalCode !== null) return false;
      await sleep(100);
    }
    this.isStarting = false;
    this.isServing = true;
    return true;
  }

  #failure(what: string): Error {
    const lines = readFileSync(this.#parts.log, "utf8").trimEnd().split("\n").slice(-LOG_LINES_SHOWN);
    return new Error(`${this.#parts.start} ${what}:\n${lines.join("\n")}`);
  }
}

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  const connected = await once(socket, "connect").catch(() => undefined);
  socket.destroy();
  return connected !== undefined;
}
