/** Finds out whose data a shard holds, whether it is whole, and what the server says about itself. */
import type { Clock } from "../../../base/clock.ts";
import { OncewardError } from "../../../base/errors.ts";
import type { Random } from "../../../base/random.ts";
import { type EpochMs, epochMs } from "../../../base/units.ts";
import { type Connection, isTimeout, refusalIn } from "../../redis-client/connection.ts";
import { checkPermissions, type Permission } from "../../redis-client/permissions.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import {
  ACCEPT_LOSS_KEY,
  GENERATION_KEY,
  HEADER_KEY,
  HERE_KEY,
  LOSSES_KEY,
  RUN_KEY,
  TOKENS_KEY,
  UNUSED_KEY,
  UNUSED_RECORD_KEY,
  unfinishedKey,
} from "../scripts/keys.ts";
import type { StoreScripts } from "../scripts/load.ts";
import { type LastWrites, readLastWrites } from "./last-writes.ts";
import { type DataLoss, parseShardMarker, type ShardMarker } from "./marker.ts";
import {
  type Finding,
  findingsOf,
  parseServerRun,
  type ServerFacts,
  type ServerRun,
  serverFacts,
} from "./server-info.ts";
import type { ShardTable } from "./shard-table.ts";

/** Length of a header: the stamp, then the last token. */
const HEADER_BYTES = 24;

/** What the scripts need. PUBLISH and SUBSCRIBE are optional: without them, waiting calls poll. */
const STORE_PERMISSIONS: readonly Permission[] = [
  { pattern: "~{ow*", key: UNUSED_RECORD_KEY, commands: ["get", "mget", "set", "setrange", "pexpireat", "del"] },
  { pattern: "~onceward:*", key: UNUSED_KEY, commands: ["get", "getrange", "set", "setrange", "del"] },
  { pattern: "~onceward:*", key: unfinishedKey("default"), commands: ["zadd", "zrem", "zrange"] },
];

interface InspectDeps {
  readonly connection: Connection;
  readonly scripts: StoreScripts;
  readonly clock: Clock;
}

interface ProbeDeps extends InspectDeps {
  readonly table: ShardTable;
  /** Name of the shard. */
  readonly name: string;
  /** Index of this process; negative = it has none yet, and the probe picks one. */
  readonly sidecarIndex: number;
  readonly random: Random;
}

/** Whose data a shard holds, as far as this process has seen. */
export type ShardIdentity =
  /** The shard was never reached since this process started. */
  | { readonly kind: "unseen" }
  /** It has neither header nor marker. */
  | { readonly kind: "empty" }
  /** It is of this table, but header or marker is missing. */
  | { readonly kind: "partial"; readonly lacks: DataLoss; readonly tableWon: boolean }
  | ({ readonly kind: "ours" } & Pick<ShardMarker, "generation" | "accepted" | "lossTold" | "tableWon">)
  /** It belongs to another table, or is another shard of this one. `what` says whose it is. */
  | { readonly kind: "foreign"; readonly what: string };

export interface ServerReport {
  /** Undefined where INFO is forbidden. */
  readonly facts: ServerFacts | undefined;
  readonly findings: readonly Finding[];
  /** The marker's text as it is stored; empty = there is none. */
  readonly marker: string;
  /** An operator has accepted a loss. */
  readonly acceptLoss: boolean;
  /** The shard's list of losses as it is stored; empty = there is none. */
  readonly losses: Buffer;
  /** The server's run in which sidecars served the data last; undefined = none is recorded. */
  readonly lastRun: ServerRun | undefined;
  /** Why the server takes no writes; undefined = it takes them. */
  readonly refusal: Refusal | undefined;
  /** The server's clock. */
  readonly now: EpochMs;
}

export interface ShardProbe extends ServerReport {
  readonly identity: ShardIdentity;
  readonly writes: LastWrites;
}

/** Asks a server for its settings and the shard's marker: ten small commands, cheap enough for every minute. */
export async function inspectServer({ connection, scripts, clock }: InspectDeps): Promise<ServerReport> {
  const text = (reply: unknown) => (Buffer.isBuffer(reply) ? reply.toString() : "");
  const optional = (...command: [string, ...string[]]) => connection.send(...command).catch(() => undefined);
  const asked = clock.now();
  const clockRead = connection.send("time").then((time) => ({ time: time as [Buffer, Buffer], answered: clock.now() }));
  const [{ time, answered }, refusal, marker, run, losses, acceptLoss, info, ...settings] = await Promise.all([
    clockRead,
    connection.run(scripts.writable, [HEADER_KEY], []).then(() => undefined, requireRefusal),
    connection.send("get", GENERATION_KEY),
    connection.send("get", RUN_KEY),
    connection.send("get", LOSSES_KEY),
    connection.send("exists", ACCEPT_LOSS_KEY),
    optional("info"),
    optional("config", "GET", "*appendfsync*"), // no-appendfsync-on-rewrite too
    optional("config", "GET", "save"),
    optional("config", "GET", "timeout"),
  ]);
  const serverMs = Number(time[0]) * 1000 + Number(time[1]) / 1000;
  const skewMs = (asked + answered) / 2 - serverMs;
  const config = configOf(settings);
  connection.keepAwake((Number(config?.get("timeout")) || 0) * (1000 / 2));
  const facts = info === undefined ? undefined : serverFacts(text(info), config);
  const findings = facts === undefined ? [NOT_INSPECTED] : findingsOf(facts, skewMs, answered - asked);
  return {
    facts,
    findings,
    marker: text(marker),
    acceptLoss: acceptLoss === 1,
    losses: bytesOf(losses),
    lastRun: parseServerRun(text(run)),
    refusal,
    now: epochMs(Math.floor(serverMs)),
  };
}

/** @throws any fault that is not a refusal by the server. */
function requireRefusal(fault: unknown): Refusal {
  const refusal = refusalIn(fault);
  if (refusal === undefined) throw fault;
  return refusal;
}

const NOTHING = Buffer.alloc(0);

function bytesOf(reply: unknown): Buffer {
  return Buffer.isBuffer(reply) ? reply : NOTHING;
}

const NOT_INSPECTED: Finding = {
  code: "NOT_INSPECTED",
  message: "the Redis user may not run INFO: cannot check eviction, persistence or the server's role",
};

function configOf(replies: readonly unknown[]): ReadonlyMap<string, string> | undefined {
  if (replies.includes(undefined)) return undefined;
  const flat = replies.flatMap((reply) => (reply as readonly Buffer[]).map(String)); // CONFIG GET answers name, value
  return new Map(flat.flatMap((name, at) => (at % 2 === 0 ? [[name, flat[at + 1] ?? ""] as const] : [])));
}

/**
 * Probes a shard at every connection: what {@link inspectServer} reads, the header, and the last writes of all
 * sidecars. Header and marker are written in one step, and the marker is read first. So a header that is missing beside
 * a marker is truly gone; a marker that comes after it was read is noticed when the shard is stamped.
 */
export async function probeShard(deps: ProbeDeps): Promise<ShardProbe> {
  const { probe, denied } = await checkPermissions(deps.connection, STORE_PERMISSIONS, readShard(deps));
  // A shard that is already in use keeps serving the calls that the ACL allows, but the sidecar is not ready.
  if (denied !== undefined && probe.identity.kind !== "ours") throw denied;
  return { ...probe, refusal: refusalIn(denied) ?? probe.refusal };
}

async function readShard(deps: ProbeDeps): Promise<ShardProbe> {
  const { connection, table, name, sidecarIndex, random } = deps;
  const [server, header, numbers, present] = await Promise.all([
    inspectServer(deps),
    connection.send("get", HEADER_KEY),
    connection.send("getrange", TOKENS_KEY, 0, -1),
    connection.send("get", HERE_KEY),
  ]);
  const identity = identifyShard(Buffer.isBuffer(header) ? header : undefined, server.marker, table, name);
  const writes = readLastWrites(bytesOf(numbers), bytesOf(present), {
    sidecarIndex,
    random,
    runId: server.facts?.runId ?? "",
  });
  return { ...server, identity, writes };
}

/** `header` is undefined if there is none, and `markerText` empty. */
export function identifyShard(
  header: Buffer | undefined,
  markerText: string,
  table: ShardTable,
  name: string,
): ShardIdentity {
  const marker = parseShardMarker(markerText);
  const whose = marker === undefined ? "an unknown table" : `the table of ${marker.table.join(", ")}`;
  if (marker !== undefined && marker.stamp !== table.stamp.toString("hex") && hasSameNames(marker, table)) {
    return { kind: "foreign", what: OTHER_VERSION };
  }
  const ours = `this sidecar's table is ${table.names.join(", ")} (stamp ${table.stamp.toString("hex")})`;
  const stamp = header?.subarray(0, table.stamp.length);
  if (stamp !== undefined && (header?.length !== HEADER_BYTES || !stamp.equals(table.stamp))) {
    return { kind: "foreign", what: `it is stamped for ${whose} (stamp ${stamp.toString("hex")}); ${ours}` };
  }
  if (marker !== undefined && marker.stamp !== table.stamp.toString("hex")) {
    return { kind: "foreign", what: `it is marked for ${whose} (stamp ${marker.stamp}); ${ours}` };
  }
  if (marker !== undefined && marker.shard !== name) {
    return {
      kind: "foreign",
      what: `it holds shard ${marker.shard} of this table: two addresses are swapped or equal`,
    };
  }
  if (header === undefined && markerText === "") return { kind: "empty" };
  const tableWon = marker?.tableWon === true;
  const without = (what: string): ShardIdentity => ({ kind: "partial", lacks: { what, from: epochMs(0) }, tableWon });
  if (marker === undefined) return without("its generation marker is missing");
  if (header === undefined && marker.lacks !== undefined) return { kind: "partial", lacks: marker.lacks, tableWon };
  if (header === undefined) return without("its header is missing");
  const { generation, accepted, lossTold = false } = marker;
  return { kind: "ours", generation, accepted, lossTold, tableWon };
}

const OTHER_VERSION =
  "it holds data in the format of another version of onceward: use another database, or flush this one after " +
  "stopping every sidecar of that version";

function hasSameNames(marker: ShardMarker, { names }: ShardTable): boolean {
  return marker.table.length === names.length && names.every((name, at) => name === marker.table[at]);
}

/** True if the shard's marker says that every shard of its table was seen stamped once. */
export function isTableComplete(identity: ShardIdentity): boolean {
  return (identity.kind === "ours" || identity.kind === "partial") && identity.tableWon;
}

/** True of a server that takes no writes because it is a replica. */
export function isReplica({ refusal, facts }: Pick<ServerReport, "refusal" | "facts">): boolean {
  return refusal?.code === "READONLY" || facts?.role === "slave";
}

/** Why a probe failed, for an operator. An empty reason = its connection has ended, and `onDown` has the reason. */
export function probeFailure(fault: unknown): { readonly reason: string; readonly code: string } {
  const { message: reason, code } = refusalIn(fault) ?? { code: "", message: "" };
  if (code !== "") return { reason, code };
  if (isTimeout(fault)) return { reason: "it is connected but not responding: check whether it hangs", code };
  if (fault instanceof OncewardError) return { reason: "", code };
  return { reason: "its response cannot be parsed: check that it is a Redis server", code };
}
