/**
 * Finds out which data a shard holds, whether it is intact, and what its server reports about itself. A shard's marker
 * is a JSON value with a random id of its data, the generation, which changes after a loss. A run is the time from one
 * start of a Redis server to the next.
 */

import { OncewardError } from "../../../base/errors.ts";
import type { Random } from "../../../base/random.ts";
import { epochMs } from "../../../base/units.ts";
import { ALL_FORMATS } from "../../../domain/store-format.ts";
import { type Connection, isTimeout, refusalIn } from "../../redis-client/connection.ts";
import { checkPermissions, type Permission } from "../../redis-client/permissions.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import { FIRST_LANE_TAG, ShardKeys } from "../scripts/keys.ts";
import type { StoreScripts } from "../scripts/load.ts";
import { copyIdentity } from "./copy-mark.ts";
import { formatOfStamp } from "./format/stamps.ts";
import type { NodeReport } from "./inspect-node.ts";
import { type LastWrites, readLastWrites } from "./last-writes.ts";
import { parseShardMarker, type ShardIdentity, type ShardMarker } from "./marker.ts";
import type { RedisNode } from "./node.ts";
import { parseServerRun, type ServerRun } from "./server-info.ts";
import type { ShardTable } from "./shard-table.ts";
import { runTrial } from "./trial.ts";

/** The length of a shard's header: the digest of the shard table (its stamp), then the last fencing token. */
const HEADER_BYTES = 24;

/** What the scripts need. PUBLISH and SUBSCRIBE are optional: without them, waiting calls poll. */
export function storePermissions(keys: ShardKeys): readonly Permission[] {
  const pattern = keys.isLane ? "~{ow*" : "~onceward:*";
  return [
    { pattern: "~{ow*", key: keys.unusedRecord, commands: ["get", "mget", "set", "setrange", "pexpireat", "del"] },
    { pattern, key: keys.unused, commands: ["get", "getrange", "set", "setrange", "del"] },
    { pattern, key: keys.unfinished("default"), commands: ["zadd", "zrem", "zrange"] },
  ];
}

/**
 * The permissions needed once a shard has compact tombstones. GET is included to tell a denied key from a denied
 * command.
 */
export function tombstonePermissions({ unusedRecord: key }: ShardKeys): Permission {
  return { pattern: "~{ow*", key, commands: ["hget", "hset", "hdel", "hrandfield", "pttl", "get"] };
}

interface InspectDeps {
  readonly node: RedisNode;
  readonly keys: ShardKeys;
  readonly scripts: StoreScripts;
}

export interface ProbeDeps extends InspectDeps {
  readonly table: ShardTable;
  /** The name of the shard. */
  readonly name: string;
  /** The index of this process; negative if it has none yet, so that the probe picks one. */
  readonly sidecarIndex: number;
  readonly random: Random;
  /** True if any namespace is configured for compact tombstones. */
  readonly compacts?: boolean;
}

export interface ServerReport extends NodeReport {
  /** The shard's marker (see marker.ts) as it is stored; empty if there is none. */
  readonly marker: string;
  /** The mark of an unfinished copy as it is stored; empty if there is none. */
  readonly copyMark: string;
  /** True if an operator has accepted a loss. */
  readonly acceptLoss: boolean;
  /** The shard's list of losses as it is stored; empty if there is none. */
  readonly losses: Buffer;
  /** The run of the server in which sidecars last served the data; undefined if none is recorded. */
  readonly lastRun: ServerRun | undefined;
  /** Why the server would reject a call that writes; undefined if it would not. */
  readonly refusal: Refusal | undefined;
}

export interface ShardProbe extends ServerReport {
  readonly identity: ShardIdentity;
  readonly writes: LastWrites;
}

/** Reads a server's settings and the shard's marker with small commands, which is cheap enough to do every minute. */
export async function inspectServer({ node, keys, scripts }: InspectDeps): Promise<ServerReport> {
  const { connection } = node;
  const text = (reply: unknown) => (Buffer.isBuffer(reply) ? reply.toString() : "");
  const [server, refusal, marker, run, losses, acceptLoss, copyMark] = await Promise.all([
    node.inspect(),
    runTrial(connection, { keys, scripts }),
    // The marker is stored under `keys.generation`.
    connection.send("get", keys.generation),
    connection.send("get", keys.run),
    connection.send("get", keys.losses),
    connection.send("exists", keys.acceptLoss),
    connection.send("get", keys.copying),
  ]);
  const unconfirmed = await unconfirmedWrite(node, keys, refusal); // after the other commands, which WAIT would delay
  return {
    ...server,
    marker: text(marker),
    copyMark: text(copyMark),
    acceptLoss: acceptLoss === 1,
    losses: bytesOf(losses),
    lastRun: parseServerRun(text(run)),
    refusal: unconfirmed ?? refusal,
  };
}

/** Why a write does not reach ONCEWARD_DURABILITY; undefined if it does, or if `refusal` already rules it out. */
export async function unconfirmedWrite(node: RedisNode, keys: ShardKeys, refusal: Refusal | undefined) {
  return refusal === undefined || refusal.code === "OOM" ? node.flusher.barrier?.confirm(keys) : undefined;
}

/** Also false if the server forbids EXISTS, or the key belongs to another cluster node. */
export async function hasKey(connection: Connection, key: string): Promise<boolean> {
  return (await connection.send("exists", key).catch(requireRefusal)) === 1;
}

/** @throws any error that is not a rejection by the server. */
function requireRefusal(fault: unknown): Refusal {
  const refusal = refusalIn(fault);
  if (refusal === undefined) throw fault;
  return refusal;
}

const NOTHING = Buffer.alloc(0);

function bytesOf(reply: unknown): Buffer {
  return Buffer.isBuffer(reply) ? reply : NOTHING;
}

/**
 * Probes a shard after each connection: what {@link inspectServer} reads, the header, and the last writes of all
 * sidecars. The header and marker are written atomically, and the marker is read first. So a header that is missing
 * beside a marker is really gone. A marker that is written after the read is detected when the shard is stamped.
 */
export async function probeShard(deps: ProbeDeps): Promise<ShardProbe> {
  const { keys, node } = deps;
  let checked = await checkPermissions(node.connection, storePermissions(keys), readShard(deps));
  if (checked.denied === undefined && (deps.compacts || (await hasKey(node.connection, keys.compact)))) {
    checked = await checkPermissions(node.connection, [tombstonePermissions(keys)], Promise.resolve(checked.probe));
  }
  const { probe, denied } = checked;
  // A shard that is already in use keeps serving the calls that the ACL allows, but the sidecar is not ready.
  if (denied !== undefined && probe.identity.kind !== "ours") throw denied;
  return { ...probe, refusal: refusalIn(denied) ?? probe.refusal };
}

async function readShard(deps: ProbeDeps): Promise<ShardProbe> {
  const { keys, table, name, sidecarIndex, random } = deps;
  const { connection } = deps.node;
  const [server, header, numbers, present] = await Promise.all([
    inspectServer(deps),
    connection.send("get", keys.header),
    connection.send("getrange", keys.tokens, 0, -1),
    connection.send("get", keys.here),
  ]);
  const found = Buffer.isBuffer(header) ? header : undefined;
  const identity = copyIdentity(found, server.copyMark) ?? identifyShard(found, server.marker, table, name);
  const writes = readLastWrites(bytesOf(numbers), bytesOf(present), {
    sidecarIndex,
    random,
    runId: server.facts?.runId ?? "",
  });
  if (identity.kind === "empty" && (await hasKey(connection, new ShardKeys(FIRST_LANE_TAG).generation))) {
    return { ...server, identity: { kind: "foreign", what: CLUSTER_DATA }, writes };
  }
  return { ...server, identity, writes };
}

const CLUSTER_DATA =
  "the database has the data of a cluster store: write redis-cluster:// in ONCEWARD_STORE, or move the data with " +
  "onceward copy";

/** `header` is undefined if there is none, and `markerText` empty. */
export function identifyShard(
  header: Buffer | undefined,
  markerText: string,
  table: ShardTable,
  name: string,
): ShardIdentity {
  const marker = parseShardMarker(markerText);
  const whose = marker === undefined ? "an unknown table" : `the table of ${namesIn(marker).join(", ")}`;
  const markedFormat = marker && formatOfStamp(table, Buffer.from(marker.stamp, "hex"));
  if (Number(marker?.format) > ALL_FORMATS.max) {
    return { kind: "foreign", what: `it was upgraded to format ${marker?.format}: update onceward` };
  }
  if (marker !== undefined && markedFormat === undefined && hasSameNames(marker, table)) {
    return { kind: "foreign", what: OTHER_VERSION };
  }
  const fix = "restore the shard names, or move the store to empty databases with onceward copy";
  const ours = `this sidecar's table is ${table.names.join(", ")} (stamp ${table.stamp.toString("hex")}): ${fix}`;
  const stamp = header?.subarray(0, table.stamp.length);
  // An upgrade may happen between reading the marker and the header, so their formats may differ.
  const format = stamp === undefined ? markedFormat : formatOfStamp(table, stamp);
  if (stamp !== undefined && (header?.length !== HEADER_BYTES || format === undefined)) {
    return { kind: "foreign", what: `it is stamped for ${whose} (stamp ${stamp.toString("hex")}); ${ours}` };
  }
  if (marker !== undefined && markedFormat === undefined) {
    return { kind: "foreign", what: `it is marked for ${whose} (stamp ${marker.stamp}); ${ours}` };
  }
  if (marker !== undefined && marker.shard !== name) {
    return {
      kind: "foreign",
      what: `it holds shard ${marker.shard} of this table: two addresses are swapped or equal`,
    };
  }
  if (header === undefined && markerText === "") return { kind: "empty" };
  if (header === undefined && marker?.generation === "") return { kind: "empty", format };
  const tableWon = marker?.tableWon === true;
  const partial = { kind: "partial", tableWon, format } as const;
  const without = (what: string): ShardIdentity => ({ ...partial, lacks: { what, from: epochMs(0) } });
  if (marker === undefined) return without("its generation marker is missing");
  if (header === undefined && marker.lacks !== undefined) return { ...partial, lacks: marker.lacks };
  if (header === undefined) return without("its header is missing");
  const { generation, accepted, lossTold = false } = marker;
  return { kind: "ours", generation, accepted, lossTold, tableWon, format };
}

const OTHER_VERSION =
  "it holds data in the format of another version of onceward: use another database, or flush this one after " +
  "stopping every sidecar of that version";

function hasSameNames(marker: ShardMarker, { names }: ShardTable): boolean {
  return JSON.stringify(namesIn(marker)) === JSON.stringify(names);
}

function namesIn({ shards, table }: ShardMarker): readonly string[] {
  return Array.isArray(shards) ? shards : table;
}

/** True if the shard's marker records that every shard of its table was once seen stamped. */
export function isTableComplete(identity: ShardIdentity): boolean {
  return (identity.kind === "ours" || identity.kind === "partial") && identity.tableWon;
}

/** True if the server accepts no writes because it is a replica. */
export function isReplica({ refusal, facts }: Pick<ServerReport, "refusal" | "facts">): boolean {
  return refusal?.code === "READONLY" || facts?.role === "slave";
}

/** Why a probe failed, for an operator. The reason is empty if the connection closed, because `onDown` reports that. */
export function probeFailure(fault: unknown): { readonly reason: string; readonly code: string } {
  const { message: reason, code } = refusalIn(fault) ?? { code: "", message: "" };
  if (code !== "") return { reason, code };
  if (isTimeout(fault)) return { reason: "it is connected but not responding: check whether it hangs", code };
  if (fault instanceof OncewardError) return { reason: "", code };
  return { reason: "its response cannot be parsed: check that it is a Redis server", code };
}
