/** A sidecar, worker or service process that can be killed, restarted, frozen and replaced. */

import { appendFileSync } from "node:fs";
import { eventually } from "../../support/eventually.ts";
import { type SidecarProcess, spawnSidecar } from "../../support/sidecar.ts";
import { Link } from "./link.ts";

export interface Program {
  readonly command: readonly [string, ...string[]];
  readonly env?: Readonly<Record<string, string>>;
}

/** A process that listens, but gets no traffic yet. */
export interface Successor {
  readonly grpcAddress: string;
  /** Sends new connections to it, and shuts its predecessor down gracefully. */
  takeOver(): Promise<void>;
}

const HTTP_PORT = /(?:^listening |"http":"127\.0\.0\.1:)(\d+)\D/m;
const GRPC_PORT = /"listen":"127\.0\.0\.1:(\d+)"/;
/** Other work on the machine can delay a start by minutes. */
const START = { timeout: 300_000 };

export class Member {
  readonly http = new Link();
  /** Only a sidecar's is open. */
  readonly grpc = new Link();
  /** One line for each time that a process exited without being stopped, or failed to shut down. */
  readonly crashes: string[] = [];
  readonly #logFile: string;
  /** The processes that should be running. */
  readonly #running = new Set<SidecarProcess>();
  #program: Program;
  /** The one that the links lead to. */
  #process: SidecarProcess | undefined;

  constructor(program: Program, logFile: string) {
    this.#program = program;
    this.#logFile = logFile;
  }

  /** What its current process has logged. */
  get output(): string {
    return this.#process?.stdout() ?? "";
  }

  async start(): Promise<this> {
    const { started, http, grpc } = await this.#spawn(this.#program);
    this.#process = started;
    await this.http.open(http);
    if (grpc !== undefined) await this.grpc.open(grpc);
    return this;
  }

  /** Starts a second sidecar beside the running one, as a rolling update does. */
  async startSuccessor(program: Program): Promise<Successor> {
    const { started, http, grpc = 0 } = await this.#spawn(program);
    const takeOver = async () => {
      const previous = this.#process;
      [this.#program, this.#process, this.http.target, this.grpc.target] = [program, started, http, grpc];
      if (previous === undefined) return;
      this.#running.delete(previous);
      previous.signal("SIGTERM");
      const { code, signal } = await previous.exited;
      if (code !== 0) this.crashes.push(`crash: shutdown with ${code ?? signal}, see ${this.#logFile}`);
    };
    return { grpcAddress: `127.0.0.1:${grpc}`, takeOver };
  }

  async kill(): Promise<void> {
    const killed = [...this.#running];
    this.#running.clear();
    this.#process = undefined;
    for (const one of killed) one.signal("SIGKILL");
    this.http.close();
    this.grpc.close();
    await Promise.all(killed.map(({ exited }) => exited));
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#process?.signal(name);
  }

  async #spawn({ env = {}, command }: Program) {
    const started = spawnSidecar(env, command);
    this.#running.add(started);
    void started.exited.then(({ code, signal }) => {
      appendFileSync(this.#logFile, `${started.stdout()}${started.stderr()}exited with ${code ?? signal}\n`);
      if (!this.#running.has(started)) return;
      this.crashes.push(`crash: exit with ${code ?? signal}, see ${this.#logFile}`);
      void this.kill(); // closes the links
    });
    const portOf = (pattern: RegExp) => pattern.exec(started.stdout())?.[1];
    await eventually(() => portOf(HTTP_PORT) ?? !this.#running.has(started), {
      what: `the start of ${this.#logFile}`,
      ...START,
    });
    const [http, grpc] = [portOf(HTTP_PORT), portOf(GRPC_PORT)];
    if (http === undefined) throw new Error(`a process exited while it started, see ${this.#logFile}`);
    return { started, http: Number(http), grpc: grpc === undefined ? undefined : Number(grpc) };
  }
}
