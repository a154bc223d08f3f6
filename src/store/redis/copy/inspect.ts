/** Checks of the servers of a copy. */
import { sleep } from "../../../base/wait.ts";
import { DEFAULT_DURABILITY } from "../../../config/redis/durability.ts";
import type { Strict } from "../../../config/safety.ts";
import { CopyError, CopyInterrupted } from "../../copy/port.ts";
import type { Finding } from "../shards/server-info.ts";
import { missingDurability, unsafeSettings } from "../shards/unsafe-server.ts";
import { refusalCode, type Server } from "./server.ts";
import { type Command, type CopyShard, evenIfFull, writeIf } from "./side.ts";

/** A sidecar with an inbox runs a script at least once in this many samples. */
const CLIENT_SAMPLES = 10;
const CLIENT_SAMPLE_MS = 150;

/** @throws {CopyError} if the Redis user lacks a command that writing needs. */
export function requireWritable({ server, keys }: CopyShard): Promise<void> {
  const commands = ["get", "mget", "set", "setrange", "del", "zadd", "zrem", "zrange"] as const;
  return server.require([
    { pattern: "~{ow*", key: keys.unusedRecord, commands },
    { pattern: keys.isLane ? "~{ow*" : "~onceward:*", key: keys.unused, commands },
  ]);
}

/** Changes when the server is restarted or replaced, or evicts a key. */
export async function runOf(server: Server): Promise<string> {
  return `${(await server.info("server"))("run_id")} ${(await server.info("stats"))("evicted_keys")}`;
}

/** Runs each command of a copy in a script, where it changes nothing. @param header as for `writeIf` */
export async function tryCommands(shard: CopyShard, header: Buffer): Promise<void> {
  const { unused, unusedRecord } = shard.keys;
  const commands: readonly Command[] = [
    ["DEL", unused],
    ["SET", unusedRecord, "", "XX", "PXAT", 1],
    ["ZADD", unused, "XX", 0, ""],
    ["ZREM", unused, ""],
  ];
  for (const command of commands) {
    await writeIf(shard, { header }, [evenIfFull(shard), command]).catch((cause: unknown) => {
      if (!(cause instanceof CopyError) || cause instanceof CopyInterrupted) throw cause;
      throw new CopyError(`${cause.message}; the script called TIME and ${command[0]}`, { cause });
    });
  }
}

/**
 * Applies what a sidecar would find to a server.
 * @throws {CopyError} if no sidecar could serve it, or if one with this `strict` would not.
 */
export async function warningsOf(server: Server, strict: Strict): Promise<string[]> {
  const report = await server.inspect();
  const { findings } = report;
  const describe = ({ message }: Finding) => `Redis at ${server.address}: ${message}`;
  if (findings.some(({ code }) => code === "NOT_MASTER")) {
    throw new CopyInterrupted(`Redis at ${server.address} is a replica: use its master as the target`);
  }
  const unsafe = unsafeSettings(report, strict) ?? findings.find(({ code }) => code === "OLD_VERSION")?.message;
  if (unsafe !== undefined) throw new CopyError(`Redis at ${server.address}: ${unsafe}`);
  const unchosen = missingDurability(report.facts, { strict, durability: DEFAULT_DURABILITY });
  const needs = `Redis at ${server.address}: its sidecars need ONCEWARD_DURABILITY, because it has a replica or no AOF`;
  return [...findings.map(describe), ...(unchosen === undefined ? [] : [needs])];
}

/** Infinity if the server has no limit. @param reserveOf the part of the limit that must stay free */
export async function freeBytesOf(server: Server, reserveOf = (_limit: number) => 0): Promise<number> {
  const info = await server.info("memory");
  const limit = Number(info("maxmemory"));
  const used = Number(info("used_memory")) - Number(info("mem_not_counted_for_evict"));
  return limit > 0 ? Math.max(0, limit - reserveOf(limit) - used) : Infinity;
}

/**
 * True if another connection to this database runs scripts, as a sidecar does, and false if there is no other
 * connection. Otherwise undefined, also if the user may not list the connections.
 */
export async function hasScriptClients(server: Server): Promise<boolean | undefined> {
  for (let sample = 0; sample < CLIENT_SAMPLES; sample++, await sleep(CLIENT_SAMPLE_MS)) {
    const [id, list] = await Promise.all(["id", "list"].map((name) => server.sendIfAllowed("client", name)));
    const lines = String(list ?? "").split("\n");
    const own = lines.find((line) => line.startsWith(`id=${id} `));
    const database = own?.match(/ db=\d+ /)?.[0];
    if (database === undefined) return undefined;
    const others = lines.filter((line) => line !== own && line.includes(database));
    if (others.length === 0) return false;
    if (others.some((line) => line.includes(" cmd=evalsha"))) return true;
  }
  return undefined;
}

/** True if the server rejects writes for lack of memory. */
export function isFull({ server, keys }: CopyShard): Promise<boolean> {
  return server.send("set", keys.unused, "", "XX").then(
    () => false,
    (error: unknown) => (refusalCode(error) === "OOM" ? true : Promise.reject(error)),
  );
}
