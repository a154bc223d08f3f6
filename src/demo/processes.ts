/** The processes of the demo: workers, and a sidecar of its own. Each is onceward itself, started once more. */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import type { Count } from "./run-log.ts";
import type { Answer, Webhook } from "./webhooks.ts";
import type { FromWorker, Question, Setup, ToWorker } from "./worker.ts";

/** Arguments that make onceward a worker of the demo; its setup comes behind them, as JSON. */
const WORKER_ARGS = ["demo", "worker"] as const;

/** Longest until a started process is ready, ms; a busy machine takes its time. */
const READY_MS_MAX = 30_000;
/** Longest that a worker may be at one webhook, ms, pauses included; then it is killed. */
const WORK_MS_MAX = 20_000;

/** Starts from source, from the bundle and through a link alike. Compiled code is kept in `folder` for the next one. */
function start(args: readonly string[], folder: string, { env = process.env, ...options }: SpawnOptions): ChildProcess {
  const [, program = ""] = process.argv;
  const given = { ...options, env: { NODE_COMPILE_CACHE: join(folder, "code"), ...env } };
  return spawn(process.execPath, [...process.execArgv, program, ...args], given);
}

/** What the promise comes to within `ms`; undefined after that. */
export async function withTimeout<T>(promise: Promise<T>, ms: number): Promise<T | undefined> {
  const settled = new AbortController();
  const over = pause(ms, undefined, { signal: settled.signal }).catch(() => undefined);
  return Promise.race([promise, over]).finally(() => settled.abort());
}

/** `gone`: the worker died before it answered. */
export type Ending = Answer | { readonly kind: "gone" };

/** What a worker can ask for while it handles a delivery. */
export interface DeliveryContext {
  count(what: Count): void;
  /** The worker is told what this throws. */
  reply(question: Question): Promise<unknown>;
}

/** A worker as the sender sees it. It gets one webhook at a time. */
export class Worker {
  readonly #child: ChildProcess;
  readonly #ready = Promise.withResolvers<boolean>();
  readonly #exited = Promise.withResolvers<void>();
  #ending = Promise.withResolvers<Ending>();
  #context: DeliveryContext | undefined;
  #isGone = false;

  constructor(setup: Setup, folder: string) {
    // "advanced" sends tokens as the bigints that they are.
    const options: SpawnOptions = { stdio: ["ignore", "ignore", "inherit", "ipc"], serialization: "advanced" };
    this.#child = start([...WORKER_ARGS, JSON.stringify(setup)], folder, options);
    this.#child.on("message", (message: FromWorker) => this.#hear(message));
    for (const end of ["error", "exit"]) {
      this.#child.on(end, () => {
        this.#end();
        this.#exited.resolve();
      });
    }
  }

  /** @throws when the process is not ready in time. */
  async ready(): Promise<void> {
    if (!(await withTimeout(this.#ready.promise, READY_MS_MAX))) throw new Error("a worker did not start");
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get isGone(): boolean {
    return this.#isGone;
  }

  async handle(webhook: Webhook, context: DeliveryContext): Promise<Ending> {
    if (this.#isGone) return { kind: "gone" };
    this.#context = context;
    this.#ending = Promise.withResolvers();
    this.#tell({ kind: "webhook", webhook });
    const ending = await withTimeout(this.#ending.promise, WORK_MS_MAX);
    if (ending === undefined) this.kill();
    return ending ?? { kind: "gone" };
  }

  kill(): void {
    this.#child.kill("SIGKILL");
    this.#end();
  }

  /** Kills the process, and settles when nothing is left of it. */
  async close(): Promise<void> {
    this.kill();
    await this.#exited.promise;
  }

  /** Stops the process where it is, as a long garbage collection or a frozen machine does, until `over` settles. */
  async pause(over: Promise<unknown>): Promise<void> {
    this.#child.kill("SIGSTOP");
    await over;
    this.#child.kill("SIGCONT");
  }

  #hear(message: FromWorker): void {
    if (message.kind === "ready") this.#ready.resolve(true);
    if (message.kind === "count") this.#context?.count(message.what);
    if (message.kind === "answer") this.#ending.resolve(message.answer);
    if (message.kind !== "question") return;
    const { id, question } = message;
    this.#context?.reply(question).then(
      (value) => this.#tell({ kind: "reply", id, value }),
      (error: Error) => this.#tell({ kind: "no-reply", id, why: error.message }),
    );
  }

  #tell(message: ToWorker): void {
    // An error means that the process is going, which its exit says too.
    if (!this.#isGone) this.#child.send(message, () => undefined);
  }

  #end(): void {
    this.#isGone = true;
    this.#ready.resolve(false);
    this.#ending.resolve({ kind: "gone" });
  }
}

/** The demo's own sidecar, with its records in the demo's folder; or a running one, which is left alone. */
export class Sidecar {
  readonly #folder: string;
  readonly #isOwn: boolean;
  readonly #settings: Readonly<Record<string, string>>;
  /** `host:port`; the same after a crash. */
  #address: string;
  #child: ChildProcess | undefined;
  #isClosed = false;
  crashes = 0;

  constructor(folder: string, running?: string, settings: Readonly<Record<string, string>> = {}) {
    this.#settings = settings;
    this.#folder = folder;
    this.#isOwn = running === undefined;
    this.#address = running ?? "127.0.0.1:0";
  }

  get isOwn(): boolean {
    return this.#isOwn;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Starts it if need be, and returns its `host:port`. @throws when it is not ready in time. */
  async open(): Promise<string> {
    if (this.#isOwn && this.#child === undefined) await this.#start();
    return this.#address;
  }

  /** Kills the process, and starts another one on the same records and port. */
  async crash(): Promise<void> {
    this.crashes += 1;
    await this.#kill();
    await this.#start();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#kill();
  }

  async #kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = once(child, "exit");
    child.kill("SIGKILL");
    await gone;
  }

  async #start(): Promise<void> {
    if (this.#isClosed) throw new Error("the demo is over");
    // Settings in the environment are meant for another sidecar.
    const others = Object.entries(process.env).filter(([name]) => !name.startsWith("ONCEWARD_"));
    const env = {
      ...Object.fromEntries(others),
      ...this.#settings,
      ONCEWARD_LISTEN: this.#address,
      ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
      ONCEWARD_STORE: `embedded:${join(this.#folder, "records")}`,
    };
    const child = start(["serve"], this.#folder, { env, stdio: ["ignore", "pipe", "pipe"] });
    this.#child = child;
    const log = join(this.#folder, "sidecar.log");
    const address = await withTimeout(readyAddress(child, log), READY_MS_MAX);
    if (address === undefined) {
      // The folder is about to be removed.
      if (existsSync(log) && !this.#isClosed) process.stderr.write(readFileSync(log));
      throw new Error("the sidecar did not start; anything that it logged is above");
    }
    this.#address = address;
  }
}

/** The address that a sidecar logs when it is ready; undefined when it ends before. */
function readyAddress(child: ChildProcess, log: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      if (stream === null) continue;
      createInterface(stream).on("line", (line) => {
        appendFileSync(log, `${line}\n`);
        if (line.includes("onceward is ready")) resolve(JSON.parse(line).listen);
      });
    }
    for (const end of ["error", "close"]) child.once(end, () => resolve(undefined));
  });
}
