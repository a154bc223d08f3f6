/** A private Redis: its own directory, its own Unix socket, stopped by its pid. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type RedisVersion, redisProgram, toRedisVersion } from "../../scripts/support/redis-versions.ts";
import { afterRunning } from "../../src/base/wait.ts";
import { reservePort } from "./ports.ts";

/** Where `npm test` puts a link to redis-server, where the machine has none of its own. */
const TOOLS = fileURLToPath(new URL("../../node_modules/.bin", import.meta.url));
/** Longest start on a busy machine, ms; loading a large file included. */
const START_MS_MAX = 30_000;
/** How much a Redis may say before it is ready. */
const OUTPUT_LENGTH_MAX = 100_000;
const CONFIG_FILE = "redis.conf";

/** The server that tests start by default, as in `TEST_REDIS=redis-8.8`; undefined = `redis-server` on the PATH. */
export const TESTED_VERSION = process.env.TEST_REDIS ? toRedisVersion(process.env.TEST_REDIS) : undefined;

export interface RedisServerOptions {
  /** Further arguments, which override the default, {@link AOF_UNSYNCED}. */
  readonly args?: readonly string[];
  /** Also listens on a reserved port of 127.0.0.1. */
  readonly tcp?: boolean;
  /** Listens on this port of 127.0.0.1. */
  readonly port?: number;
  /** Lines of a configuration file, which the server may rewrite and reads again at a restart. */
  readonly config?: readonly string[];
  /** {@link port} speaks TLS only; `config` names the certificate. */
  readonly tls?: boolean;
  /** Overrides {@link TESTED_VERSION}. */
  readonly version?: RedisVersion | undefined;
}

/** Everything a Redis needs to keep what it acknowledged over kill -9. */
export const AOF_ALWAYS: readonly string[] = ["--appendonly", "yes", "--appendfsync", "always"];
/**
 * The default: a log that is never synced, but survives kill -9. With `everysec`, Redis postpones writing its log while
 * the disk is busy, so a kill sometimes loses acknowledged writes.
 */
const AOF_UNSYNCED: readonly string[] = ["appendonly yes", "appendfsync no"];
/** With this, a restart loses everything. A store on such a server needs ONCEWARD_DURABILITY. */
export const NO_PERSISTENCE: readonly string[] = ["--appendonly", "no"];

const running = new Set<ChildProcess>();
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export class RedisServer {
  readonly directory: string;
  /** Undefined without `tcp`. */
  readonly port: number | undefined;
  readonly #args: readonly string[];
  readonly #program: string;
  readonly #isTls: boolean;
  #child: ChildProcess | undefined;
  #held = false;

  private constructor(directory: string, port: number | undefined, options: RedisServerOptions) {
    const { args = [], version = TESTED_VERSION } = options;
    this.#program = version === undefined ? "redis-server" : redisProgram(version);
    this.directory = directory;
    this.port = port;
    this.#args = args;
    this.#isTls = options.tls === true;
  }

  /** Starts one, and resolves once it accepts connections. */
  static async start(options: RedisServerOptions = {}): Promise<RedisServer> {
    const directory = await mkdtemp(join(tmpdir(), "onceward-redis-"));
    const port = options.tcp === true ? await reservePort() : options.port;
    const server = new RedisServer(directory, port, options);
    const defaults = options.args?.includes("--sentinel") ? [] : AOF_UNSYNCED;
    await writeFile(join(directory, CONFIG_FILE), `${[...defaults, ...(options.config ?? [])].join("\n")}\n`);
    await server.restart().catch(async (error: unknown) => {
      await server.remove();
      throw error;
    });
    return server;
  }

  get socket(): string {
    return join(this.directory, "redis.sock");
  }

  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error("the server does not run");
    return pid;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** True between {@link hold} and {@link letGo}. */
  get isHeld(): boolean {
    return this.#held;
  }

  /** URL of its socket, for the options of a store. */
  url(db = 0): string {
    return `redis+unix://${this.socket}?db=${db}`;
  }

  tcpUrl(db = 0): string {
    return `redis://127.0.0.1:${this.port}/${db}`;
  }

  /** Starts it on the same directory, socket and port, with other arguments if they are given. */
  async restart(args = this.#args): Promise<void> {
    await this.kill();
    const ports = this.#isTls ? ["--port", "0", "--tls-port", String(this.port)] : ["--port", String(this.port ?? 0)];
    const where = [...ports, "--bind", "127.0.0.1", "--unixsocket", this.socket];
    const config = join(this.directory, CONFIG_FILE);
    const child = spawn(this.#program, [config, ...where, "--dir", this.directory, "--save", "", ...args], {
      stdio: ["ignore", "pipe", "inherit"],
      env: { ...process.env, PATH: [process.env.PATH ?? "", TOOLS].join(delimiter) },
    });
    this.#child = child;
    running.add(child);
    child.once("exit", () => running.delete(child));
    await ready(child);
  }

  /** Kills it, and starts it again without its data. */
  async restartEmpty(): Promise<void> {
    await this.kill();
    for (const name of ["appendonlydir", "appendonly.aof", "dump.rdb"]) {
      await rm(join(this.directory, name), { recursive: true, force: true });
    }
    await this.restart();
  }

  /** Asks it to stop, and waits until it has. */
  async stop(): Promise<void> {
    await this.#end("SIGTERM");
  }

  /** kill -9, and waits until it is gone. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  /** Holds it: it answers nothing until it is let go, but its connections stay. */
  hold(): void {
    process.kill(this.pid, "SIGSTOP");
    this.#held = true;
  }

  letGo(): void {
    process.kill(this.pid, "SIGCONT");
    this.#held = false;
  }

  /** Stops it and removes its directory. */
  async remove(): Promise<void> {
    await this.kill();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    this.#held = false;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = once(child, "exit");
    child.kill(signal);
    await gone;
  }
}

async function ready(child: ChildProcess): Promise<void> {
  let output = "";
  await new Promise<void>((resolve, reject) => {
    const cancelLimit = afterRunning(START_MS_MAX, () => fail("was not ready in time"));
    const fail = (why: string) => {
      cancelLimit();
      reject(new Error(`redis-server ${why}\n${output}`));
    };
    child.once("error", (error) => fail(`could not be started: ${error.message}; npm test installs it`));
    child.once("exit", (code) => fail(`ended with ${code}`));
    child.stdout?.on("data", (data: Buffer) => {
      if (output.length < OUTPUT_LENGTH_MAX) output += data;
      if (!/ready to accept connections|Sentinel ID is/i.test(output)) return;
      cancelLimit();
      resolve();
    });
  });
}
