/** One connection of a copy. Unlike a sidecar's, it is never used again once it is lost: the server may be another. */
import { systemClock } from "../../../base/clock.ts";
import { OncewardError } from "../../../base/errors.ts";
import { CopyError, CopyInterrupted } from "../../copy/port.ts";
import { Connection, type ConnectionDeps, refusalIn } from "../../redis-client/connection.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { checkPermissions, type Permission } from "../../redis-client/permissions.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import type { Script } from "../../redis-client/script.ts";
import type { ShardKeys } from "../scripts/keys.ts";
import { readStoreScripts } from "../scripts/load.ts";
import { inspectNode, type NodeReport } from "../shards/inspect-node.ts";
import { runTrial } from "../shards/trial.ts";

/** Error codes that go away by themselves, or with new connections. */
const TRANSIENT = /^(|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|READONLY|MASTERDOWN|LOADING|BUSY|UNBLOCKED|E[A-Z]{4,})$/;

export type ServerDeps = Omit<ConnectionDeps, "onReady" | "onDown" | "name">;

export function redisError(address: string, { code, message }: Pick<Refusal, "code" | "message">): CopyError {
  return new (TRANSIENT.test(code) ? CopyInterrupted : CopyError)(`Redis at ${address}: ${message}`, {
    cause: { code },
  });
}

/** The error code of Redis in a {@link redisError}. */
export function refusalCode(error: unknown): string | undefined {
  return error instanceof CopyError ? (error.cause as Partial<Refusal> | undefined)?.code : undefined; // see above
}

export class Server {
  readonly address: string;
  readonly #endpoint: ServerDeps["endpoint"];
  readonly #connection: Connection;
  readonly #ready = Promise.withResolvers<void>();
  #lost: CopyError | undefined;

  /** @throws {CopyError} */
  static async connect(deps: ServerDeps): Promise<Server> {
    const server = new Server(deps);
    server.#connection.open();
    await server.#ready.promise;
    return server;
  }

  private constructor(deps: ServerDeps) {
    this.address = deps.endpoint.address;
    this.#endpoint = deps.endpoint;
    this.#connection = new Connection({
      ...deps,
      name: this.address,
      onReady: this.#ready.resolve,
      onDown: ({ code, message }) => {
        if (this.#lost !== undefined) return;
        this.#lost = this.#error(code, message);
        this.#ready.reject(this.#lost);
        // The driver schedules its next attempt after this callback, and closing cancels that.
        queueMicrotask(() => this.close());
      },
    });
  }

  send(name: string, ...args: readonly Argument[]): Promise<unknown> {
    return this.#call(() => this.#connection.send(name, ...args), name === "cluster" ? `cluster ${args[0]}` : name);
  }

  /** Undefined if the server does not have the command, or the user may not run it. */
  sendIfAllowed(name: string, ...args: readonly Argument[]): Promise<unknown> {
    return this.send(name, ...args).catch((error: unknown) => {
      if (!["ERR", "NOPERM"].includes(refusalCode(error) ?? "")) throw error;
    });
  }

  /** What a sidecar would report about the server. */
  inspect(): Promise<NodeReport> {
    const deps = { clock: systemClock, endpoint: this.#endpoint };
    return this.#call(() => inspectNode(this.#connection, deps), "time");
  }

  run(script: Script, keys: readonly string[], args: readonly Argument[]): Promise<unknown> {
    return this.#call(() => this.#connection.run(script, keys, args), "evalsha");
  }

  /** Empty if the key is missing. */
  async text(key: string): Promise<string> {
    return String((await this.send("get", key)) ?? "");
  }

  /** Reads fields of INFO. With `isOptional`, all are empty if the server rejects the command. */
  async info(section: string, isOptional = false): Promise<(field: string) => string> {
    const text = String(await (isOptional ? this.sendIfAllowed("info", section) : this.send("info", section)));
    return (field) => new RegExp(`^${field}:(.*?)\\r?$`, "m").exec(text)?.[1] ?? "";
  }

  async nowMs(): Promise<number> {
    const [seconds, micros] = (await this.send("time")) as [Buffer, Buffer]; // as TIME replies
    return Number(seconds) * 1000 + Math.floor(Number(micros) / 1000);
  }

  /** One step of SCAN. The cursor is "0" at the start and at the end. */
  async scan(cursor: string, pattern = "*"): Promise<{ readonly cursor: string; readonly keys: string[] }> {
    const [next, keys] = (await this.send("scan", cursor, "MATCH", pattern, "COUNT", 1000)) as [Buffer, Buffer[]];
    return { cursor: String(next), keys: keys.map(String) };
  }

  async *allKeys(): AsyncGenerator<string[]> {
    let cursor = "0";
    do {
      const step = await this.scan(cursor);
      cursor = step.cursor;
      yield step.keys;
    } while (cursor !== "0");
  }

  /** Redis does not say which command a script lacked, so they are checked before. @throws {CopyError} */
  require(permissions: readonly Permission[]): Promise<void> {
    return this.#call(async () => {
      const { denied } = await checkPermissions(this.#connection, permissions, Promise.resolve());
      if (denied !== undefined) throw denied;
    });
  }

  /** Runs a sidecar's readiness check. A temporary state such as OOM is left to the commands of the copy. */
  requireCalls(keys: ShardKeys): Promise<void> {
    return this.#call(async () => {
      const refusal = await runTrial(this.#connection, { keys, scripts: readStoreScripts() });
      if (refusal?.isUnsupported) throw new CopyError(`Redis at ${this.address}: ${refusal.message}`);
    });
  }

  close(): void {
    this.#lost ??= this.#error("", "the connection is closed");
    this.#connection.close();
  }

  async #call<Reply>(act: () => Promise<Reply>, command?: string): Promise<Reply> {
    if (this.#lost !== undefined) throw this.#lost;
    try {
      return await act();
    } catch (cause) {
      if (!(cause instanceof OncewardError)) throw cause;
      const { code = "", message = "it does not respond" } = refusalIn(cause) ?? {};
      if (code === "" && this.#lost !== undefined) throw this.#lost;
      const isNamed = command !== undefined && !TRANSIENT.test(code);
      throw this.#error(code, isNamed ? `${command.toUpperCase()} failed: ${message}` : message);
    }
  }

  #error(code: string, message: string): CopyError {
    return redisError(this.address, { code, message });
  }
}
