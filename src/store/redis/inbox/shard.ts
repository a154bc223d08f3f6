import { monotonicMs } from "../../../base/clock.ts";
import { OncewardError } from "../../../base/errors.ts";
import { type Entry, eventIdIn } from "../../../domain/inbox/entry.ts";
import type { EventHead } from "../../../domain/inbox/event.ts";
import { unpackHead } from "../../format/event-head.ts";
import { RETRY_AFTER_MS } from "../../redis-client/connection.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { checkPermissions, type Permission } from "../../redis-client/permissions.ts";
import type { Script } from "../../redis-client/script.ts";
import { type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import { isWrongStamp, WRITE_MISSING } from "../scripts/reply-values.ts";
import type { RedisNode } from "../shards/node.ts";
import type { Shard } from "../shards/shard.ts";
import { TurnBatches } from "./batches.ts";
import type { SourceKeys } from "./keys.ts";

/** The share of `maxmemory` that the inbox may fill. The rest is left to records. */
const MEMORY_SHARE = 0.8;
const MEMORY_READ_EVERY_MS = 1000;
/** The commands that only the inbox uses. With GET among them, a user without any is not told to grant the pattern. */
function permissions(keys: ShardKeys): readonly Permission[] {
  return [{ pattern: "~{ow*", key: keys.unusedRecord, commands: ["get", "persist", "zcard", "zscore"] }];
}

export type InboxScripts = Readonly<Record<"add" | "step" | "status" | "trim" | "erase" | "pause", Script>>;

/** What the inbox knows about a server. The lanes of a cluster node share it. */
interface ServerState {
  permissionProblem: string;
  memory?: Promise<{ roomBytes: number }>;
  memoryReadAt: number;
}

const SERVERS = new WeakMap<RedisNode, ServerState>();

/** The inbox's access to one shard. Every call rejects with STORE_UNAVAILABLE while the shard is not served. */
export class InboxShard {
  readonly shard: Shard;
  readonly #scripts: InboxScripts;
  readonly #stamp: Buffer;
  readonly #reads = new TurnBatches<string, Buffer | null>((keys) => this.#getMany(keys));

  constructor(shard: Shard, { scripts, stamp }: { readonly scripts: InboxScripts; readonly stamp: Buffer }) {
    this.shard = shard;
    this.#scripts = scripts;
    this.#stamp = stamp;
  }

  /** For messages about the whole server: the shard's name, or the address of a lane's master. */
  get serverName(): string {
    return this.shard.keys.isLane ? this.shard.monitor.node.address : this.shard.name;
  }

  /** Names the permissions that the last check found missing; empty if there are none. */
  get permissionProblem(): string {
    return this.#server().permissionProblem;
  }

  async checkPermissions(): Promise<void> {
    const server = this.#server();
    const { denied } = await checkPermissions(this.#connection(), permissions(this.shard.keys), Promise.resolve());
    server.permissionProblem = denied ? `shard ${this.serverName}: the inbox cannot be used: ${denied.message}` : "";
  }

  /**
   * Runs a script that begins with `start.lua`, and returns its reply. If the script finds this sidecar's last write
   * missing, it has done nothing, and is sent once more after the shard has been probed.
   */
  async run(name: keyof InboxScripts, keys: readonly string[], args: readonly Argument[]) {
    const { monitor } = this.shard;
    for (let isFirst = true; ; isFirst = false) {
      if (monitor.recheck !== undefined) await monitor.recheck;
      // The script gets the number of the last write, which a loss in the failover resets.
      if (monitor.pause.waitFor() !== undefined) await monitor.pause.waitFor();
      const result = await this.#send(name, keys, args);
      if (result !== WRITE_MISSING) return result.reply;
      monitor.noteMissingWrite();
      if (!isFirst) throw monitor.notRechecked();
    }
  }

  async #send(name: keyof InboxScripts, keys: readonly string[], args: readonly Argument[]) {
    const { monitor, keys: shardKeys } = this.shard;
    if (this.#server().permissionProblem !== "") throw this.unavailable(this.permissionProblem);
    const state = Buffer.concat([this.#stamp], this.#stamp.length + 2 * TOKEN_BYTES);
    monitor.lastServed.writeNumbers(state, this.#stamp.length);
    const allArgs = [state, monitor.sidecarIndex * TOKEN_BYTES, ...args];
    // With a key that never exists, a cluster rejects the whole script while the lane is being moved.
    const allKeys = [
      shardKeys.header,
      shardKeys.tokens,
      ...keys,
      shardKeys.unused,
      shardKeys.copying,
      shardKeys.changed,
    ];
    try {
      const call = [this.#scripts[name], allKeys, allArgs] as const;
      const result = await (name === "status"
        ? this.shard.use(({ connection }) => connection.run(...call))
        : this.shard.runDurably(...call));
      if (isWrongStamp(result)) throw monitor.noteWrongStamp(result);
      if (result === WRITE_MISSING) return WRITE_MISSING;
      const [writeNumber, reply] = result as [number, unknown]; // as `finish` returns it
      monitor.lastServed.noteWrite(writeNumber);
      return { reply };
    } catch (error) {
      if (!shardKeys.isLane && error instanceof OncewardError && error.refusal !== undefined)
        monitor.noteRefusal(error);
      throw error;
    }
  }

  /** Reads a value with the other reads of this turn. `bytes` is its expected size. */
  get(key: string, bytes = 0): Promise<Buffer | null> {
    return this.#reads.add(key, { bytes });
  }

  async heads(keys: SourceKeys, entries: readonly Entry[]): Promise<ReadonlyArray<EventHead | undefined>> {
    if (entries.length === 0) return [];
    const values = await this.#getMany(entries.map((entry) => keys.head(eventIdIn(entry))));
    return entries.map((entry, n) => unpackHead(values[n], entry));
  }

  /** Runs ZRANGE, and returns the members as text. */
  async range(key: string, ...args: readonly Argument[]): Promise<string[]> {
    return ((await this.shard.send("zrange", key, ...args)) as readonly Buffer[]).map(String); // a list of members
  }

  /** The memory that the inbox may still use. Callers subtract what they store until it is read again. */
  memory(): Promise<{ roomBytes: number }> {
    const server = this.#server();
    if (server.memory === undefined || monotonicMs() - server.memoryReadAt >= MEMORY_READ_EVERY_MS) {
      server.memoryReadAt = monotonicMs();
      // Some servers do not allow INFO. If the shard is down, the next command says so.
      const info = this.shard.send("info", "memory").catch(() => "");
      server.memory = info.then((text) => ({ roomBytes: roomBytesIn(String(text)) }));
    }
    return server.memory;
  }

  unavailable(message: string): OncewardError {
    return new OncewardError("STORE_UNAVAILABLE", message, { shard: this.shard.name, retryAfterMs: RETRY_AFTER_MS });
  }

  async #getMany(keys: readonly string[]) {
    return (await this.shard.send("mget", ...keys)) as ReadonlyArray<Buffer | null>; // one value per key
  }

  #server(): ServerState {
    const { node } = this.shard.monitor;
    const state = SERVERS.get(node) ?? { permissionProblem: "", memoryReadAt: 0 };
    SERVERS.set(node, state);
    return state;
  }

  #connection() {
    const { monitor } = this.shard;
    if (!monitor.isServed) throw monitor.notServed();
    return monitor.connection;
  }
}

function roomBytesIn(info: string): number {
  const field = (name: string) => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)?.[1] ?? 0);
  const maxmemory = field("maxmemory");
  return maxmemory === 0
    ? Infinity
    : MEMORY_SHARE * maxmemory - field("used_memory") + field("mem_not_counted_for_evict");
}
