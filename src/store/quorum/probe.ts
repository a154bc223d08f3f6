/**
 * Reads a lease node's settings and marker, and finds the problems that an operator should know about. The marker is a
 * stored value that shows whether the node still has all its data (marker.ts). A generation is a random id of a node's
 * data; it is weakened if that node stopped syncing every write to disk.
 */

import { type Connection, refusalIn } from "../redis-client/connection.ts";
import type { Permission } from "../redis-client/permissions.ts";
import { type NodeMarker, parseMarker } from "./marker.ts";
import { MARKER_KEY, NEW_KEY, WEAKENED_KEY } from "./scripts/keys.ts";

/**
 * The permissions that the scripts need. The test keys belong to no lock, because they lack a namespace and resource.
 */
export const NODE_PERMISSIONS: readonly Permission[] = [
  {
    pattern: "~onceward:lease:*",
    key: "onceward:lease:lock:",
    commands: ["get", "set", "del", "pexpire", "pttl", "hget", "hgetall", "hmget", "hset"],
  },
  {
    pattern: "~onceward:lease:*",
    key: "onceward:lease:index:",
    commands: ["zadd", "zrem", "zrangebylex", "zrangebyscore"],
  },
];

interface Finding {
  readonly code: "MAXMEMORY_POLICY" | "NOT_MASTER" | "NOT_AOF_ALWAYS" | "NOT_INSPECTED";
  readonly message: string;
}

export interface NodeProbe {
  readonly runId: string;
  readonly isMaster: boolean;
  /** True if every write is known to be on disk before the server responds. */
  readonly keepsAll: boolean;
  /** A lower bound of the server's uptime, ms. */
  readonly ranForMs: number;
  /** True if an operator has confirmed that no lease of this node can still be held. */
  readonly isNew: boolean;
  /** Generations of nodes that no longer sync every write, as stored in this one. */
  readonly weakened: readonly string[];
  /** The stored marker; empty if there is none. */
  readonly text: string;
  readonly marker: NodeMarker | undefined;
  readonly findings: readonly Finding[];
}

/** @throws STORE_UNAVAILABLE if the node does not respond, or does not allow INFO. */
export async function inspectNode(connection: Connection): Promise<NodeProbe> {
  const [info, marker, isNew, weakened, sync] = await Promise.all([
    connection.send("info"),
    connection.send("get", MARKER_KEY),
    connection.send("exists", NEW_KEY),
    connection.send("smembers", WEAKENED_KEY),
    connection.send("config", "GET", "*appendfsync*").catch(unlessForbidden), // managed Redis often forbids it
  ]);
  const text = marker === null ? "" : String(marker);
  return {
    ...serverOf(String(info), sync),
    text,
    marker: parseMarker(text),
    isNew: isNew === 1,
    weakened: Array.isArray(weakened) ? weakened.map(String) : [],
  };
}

/** Treats a forbidden command as an empty reply. Any other error is thrown, because the setting may be readable. */
function unlessForbidden(fault: unknown): readonly string[] {
  if (refusalIn(fault) !== undefined) return [];
  throw fault;
}

/**
 * `sync` is the reply of CONFIG GET. A role or eviction policy that the server does not report is not assumed to be
 * wrong.
 */
export function serverOf(info: string, sync: unknown): Omit<NodeProbe, "text" | "marker" | "isNew" | "weakened"> {
  const field = (name: string) => new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(info)?.[1] ?? "";
  const settings = new Map(Array.isArray(sync) ? pairs(sync.map(String)) : []);
  const policy = field("maxmemory_policy");
  const role = field("role");
  const keepsAll =
    field("aof_enabled") === "1" &&
    settings.get("appendfsync") === "always" &&
    settings.get("no-appendfsync-on-rewrite") === "no";
  const findings: Finding[] = [];
  if (policy === "") {
    const message =
      "INFO does not report maxmemory_policy: cannot check whether a full Redis evicts locks and the fence";
    findings.push({ code: "NOT_INSPECTED", message });
  } else if (policy !== "noeviction") {
    const message = `maxmemory-policy is ${policy}: a full Redis may drop locks and the fence; set noeviction`;
    findings.push({ code: "MAXMEMORY_POLICY", message });
  }
  const isMaster = role === "" || role === "master"; // a replica would reject every vote anyway
  if (!isMaster) {
    findings.push({ code: "NOT_MASTER", message: `its role is ${role}: lease nodes are independent masters` });
  }
  if (!keepsAll) {
    const message = "it is not known to sync every write (AOF, appendfsync always): after a restart it waits to vote";
    findings.push({ code: "NOT_AOF_ALWAYS", message });
  }
  const runId = field("run_id");
  // Redis subtracts two timestamps of whole seconds, so its uptime can be almost a second too high.
  const ranForMs = Math.max(0, Number(field("uptime_in_seconds")) - 1) * 1000;
  return { runId, isMaster, keepsAll, ranForMs, findings };
}

/** Turns a flat list of names and values into pairs. */
export function pairs(flat: readonly string[]): [name: string, value: string][] {
  return Array.from({ length: Math.floor(flat.length / 2) }, (_, n) => [flat[2 * n] ?? "", flat[2 * n + 1] ?? ""]);
}
