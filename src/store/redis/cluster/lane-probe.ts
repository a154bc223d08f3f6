/** Probes a lane with one MGET. What concerns the whole server is read once for all its lanes. */
import { refusalIn } from "../../redis-client/connection.ts";
import { GENERATION_KEY, type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import { copyIdentity } from "../shards/copy-mark.ts";
import { type LastWrites, ownLastWrite, readLastWrites } from "../shards/last-writes.ts";
import { hasKey, identifyShard, type ProbeDeps, type ServerReport, type ShardProbe } from "../shards/probe.ts";
import { parseServerRun } from "../shards/server-info.ts";
import { LANES, laneBeside } from "./lanes.ts";
import type { Master } from "./master.ts";

export interface LaneServer {
  readonly master: Master;
  /** True if a connected master of the cluster has this run id. */
  readonly isMasterRun: (runId: string) => boolean;
}

type Values = ReadonlyArray<Buffer | null>;

const NOTHING = Buffer.alloc(0);

const STANDALONE_DATA =
  "the database has the data of a standalone store: write redis:// in ONCEWARD_STORE, or move the data with " +
  "onceward copy";

/** The lane that looks for the marker of a standalone store. */
const CHECKING_LANE = LANES[laneBeside(GENERATION_KEY)]?.name;

/** Reads what is checked every minute, and the values of `moreKeys`. */
export async function inspectLane(
  { master, isMasterRun }: LaneServer,
  keys: ShardKeys,
  moreKeys: readonly string[] = [],
): Promise<ServerReport & { readonly more: Values }> {
  const all = [keys.generation, keys.run, keys.losses, keys.acceptLoss, keys.copying, ...moreKeys];
  const [server, values] = await Promise.all([master.check(keys), master.node.connection.send("mget", ...all)]);
  const [marker, run, losses, acceptLoss, copyMark, ...more] = values as Values; // one value per key
  const lastRun = parseServerRun(String(run ?? ""));
  const { runId, history, historyBefore } = server.facts ?? {};
  // A moved slot is no restart. A promoted replica continues the history of a master that may not know it is deposed.
  const isReplaced = [history, historyBefore].includes(lastRun?.history);
  const wasMoved = lastRun !== undefined && lastRun.id !== runId && !isReplaced && isMasterRun(lastRun.id);
  if (lastRun !== undefined && lastRun.id !== runId && !wasMoved) master.announce();
  return {
    ...server,
    marker: String(marker ?? ""),
    copyMark: String(copyMark ?? ""),
    losses: losses ?? NOTHING,
    acceptLoss: Buffer.isBuffer(acceptLoss),
    lastRun: wasMoved ? undefined : lastRun,
    more,
  };
}

/** Like `probeShard`. `lastWrite` is the number of this sidecar's last acknowledged write. */
export async function probeLane(server: LaneServer, deps: ProbeDeps, lastWrite: number): Promise<ShardProbe> {
  const [read] = await Promise.allSettled([readLane(server, deps, lastWrite)]);
  if (read.status === "rejected" && refusalIn(read.reason)?.code !== "NOPERM") throw read.reason;
  const hasTombstones = deps.compacts === true || (read.status === "fulfilled" && read.value.hasTombstones);
  const denied = await server.master.missingPermissions(deps.keys, hasTombstones);
  if (read.status === "rejected") throw denied ?? read.reason;
  if (denied !== undefined && read.value.identity.kind !== "ours") throw denied;
  return { ...read.value, refusal: refusalIn(denied) ?? read.value.refusal };
}

async function readLane(
  server: LaneServer,
  deps: ProbeDeps,
  lastWrite: number,
): Promise<ShardProbe & { readonly hasTombstones: boolean }> {
  const { keys, table, name, sidecarIndex } = deps;
  const { connection } = server.master.node;
  const offset = sidecarIndex * TOKEN_BYTES;
  const [{ more, ...report }, ownBytes] = await Promise.all([
    inspectLane(server, keys, [keys.header, keys.compact]),
    offset < 0 ? undefined : connection.send("getrange", keys.tokens, offset, offset + TOKEN_BYTES - 1),
  ]);
  const runId = report.facts?.runId ?? "";
  const own = Buffer.isBuffer(ownBytes) ? ownLastWrite(ownBytes) : -1;
  let writes: LastWrites = { sidecarIndex, own, latest: own, before: own, absent: 0 };
  // The writes of the other sidecars take up to 36 kB, and matter only at startup, in a new run, and after a loss.
  if (own < lastWrite || report.lastRun?.id !== runId) {
    const [numbers, present] = (await connection.send("mget", keys.tokens, keys.here)) as Values; // one value per key
    writes = readLastWrites(numbers ?? NOTHING, present ?? NOTHING, { ...deps, runId });
  }
  const header = more[0] ?? undefined;
  const identity = copyIdentity(header, report.copyMark) ?? identifyShard(header, report.marker, table, name);
  const found = { ...report, writes, hasTombstones: Buffer.isBuffer(more[1]) };
  if (identity.kind === "empty" && name === CHECKING_LANE && (await hasKey(connection, GENERATION_KEY))) {
    return { ...found, identity: { kind: "foreign", what: STANDALONE_DATA } };
  }
  return { ...found, identity };
}
