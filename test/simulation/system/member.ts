/** A sidecar, worker or service process that can be killed, restarted and frozen. */
import { appendFileSync } from "node:fs";
import { waitFor } from "../../support/redis-group.ts";
import { type SidecarProcess, spawnSidecar } from "../../support/sidecar.ts";
import { Link } from "./link.ts";

export interface Program {
  readonly command: readonly [string, ...string[]];
  readonly env?: Readonly<Record<string, string>>;
}

const HTTP_PORT = /(?:^listening |"http":"127\.0\.0\.1:)(\d+)\D/m;
const GRPC_PORT = /"listen":"127\.0\.0\.1:(\d+)"/;

export class Member {
  readonly http = new Link();
  /** Only a sidecar's is open. */
  readonly grpc = new Link();
  /** One line for each time that the process exited without being killed. */
  readonly crashes: string[] = [];
  readonly #program: Program;
  readonly #logFile: string;
  #process: SidecarProcess | undefined;

  constructor(program: Program, logFile: string) {
    this.#program = program;
    this.#logFile = logFile;
  }

  async start(): Promise<this> {
    const started = spawnSidecar(this.#program.env ?? {}, this.#program.command);
    this.#process = started;
    void started.exited.then(({ code, signal }) => {
      appendFileSync(this.#logFile, `${started.stdout()}${started.stderr()}exited with ${code ?? signal}\n`);
      if (this.#process !== started) return;
      this.crashes.push(`crash: exit with ${code ?? signal}, see ${this.#logFile}`);
      void this.kill(); // closes the links
    });
    const http = await waitFor(`the start of ${this.#logFile}`, () => HTTP_PORT.exec(started.stdout())?.[1]);
    const grpc = GRPC_PORT.exec(started.stdout())?.[1];
    await this.http.open(Number(http));
    if (grpc !== undefined) await this.grpc.open(Number(grpc));
    return this;
  }

  async kill(): Promise<void> {
    const killed = this.#process;
    this.#process = undefined;
    killed?.signal("SIGKILL");
    this.http.close();
    this.grpc.close();
    await killed?.exited;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#process?.signal(name);
  }
}
