import { randomBytes } from "node:crypto";
import { invariant } from "../../../base/assert.ts";
import { epochUs, type Slot } from "../../../base/units.ts";
import { withLoss } from "../../../domain/loss.ts";
import { DEFAULT_FORMAT, highestFormat, type StoreFormat } from "../../../domain/store-format.ts";
import { type Item, NO_BYTES, noCounts } from "../../copy/items.ts";
import {
  type Closing,
  CopyError,
  CopyTakenOver,
  type CopyTarget,
  type TargetMark,
  type TargetRoom,
  type TargetState,
} from "../../copy/port.ts";
import { writeLosses } from "../../losses.ts";
import { TOKEN_BYTES } from "../scripts/keys.ts";
import { IMPORTING_STAMP, MOVED_STAMP, parseCopyMark } from "../shards/copy-mark.ts";
import { stampOfFormat } from "../shards/format/stamps.ts";
import { formatOfMarker, newShardMarker, parseShardMarker } from "../shards/marker.ts";
import { identifyShard } from "../shards/probe.ts";
import { commandsOf, removalCommands, slotsOf } from "./commands.ts";
import { freeBytesOf, requireWritable, runOf, tryCommands, warningsOf } from "./inspect.ts";
import { isStoreKey, kindOf } from "./key-kinds.ts";
import { waitForReplicas } from "./replicas.ts";
import type { Server } from "./server.ts";
import {
  type Command,
  type CopyShard,
  evenIfFull,
  type RedisPlace,
  RedisSide,
  readShardState,
  writeIf,
} from "./side.ts";
import { requireTombstoneCommands, tombstoneRemoval } from "./tombstones.ts";

/** Most commands of one script. */
const COMMANDS_MAX = 1000;

/** `holder` changes if the shard may have lost what was written to it. */
type StoredMark = TargetMark & { readonly holder: string };

/** @throws {CopyError} */
export async function openRedisTarget(
  place: RedisPlace & { readonly strict: boolean | undefined },
): Promise<CopyTarget> {
  const side = await RedisSide.connect(place);
  try {
    const runs = [...side.byServer.values()].map(async ([shard]) => {
      await requireWritable(shard);
      return [shard.server, await runOf(shard.server)] as const;
    });
    const { strict } = place;
    return new RedisTarget(side, {
      runs: new Map(await Promise.all(runs)),
      now: await side.first.server.nowMs(),
      strict,
    });
  } catch (cause) {
    side.close();
    throw cause;
  }
}

/** Adds the time in which an earlier opening of the target may have served. @param now ms */
function withLossUntil(closing: Closing, now: number): Closing {
  const token = Math.max(closing.token, now * 1000);
  const what = "it was filled again after a copy, and lacks whatever was written since that copy opened it";
  const loss = { from: epochUs(closing.token), to: epochUs(token), what };
  return { ...closing, token, losses: withLoss(closing.losses, loss) };
}

class RedisTarget implements CopyTarget {
  readonly name: string;
  readonly needsSlots = true;
  readonly #side: RedisSide;
  readonly #runs: ReadonlyMap<Server, string>;
  readonly #now: number;
  readonly #strict: boolean | undefined;
  /** The header while this process writes. Its random end shuts out an earlier process that still runs. */
  readonly #header = Buffer.concat([IMPORTING_STAMP, randomBytes(TOKEN_BYTES)]);
  /** The shards that are not open, each with the start of its header when it was inspected. */
  readonly #closed = new Map<CopyShard, Buffer>();
  #mark: TargetMark | undefined;

  constructor(
    side: RedisSide,
    { runs, now, strict }: { runs: ReadonlyMap<Server, string>; now: number; strict: boolean | undefined },
  ) {
    this.#strict = strict;
    this.#side = side;
    this.#runs = runs;
    this.#now = now;
    this.name = side.name;
  }

  async inspect(): Promise<TargetState> {
    const { shards } = this.#side;
    const found = await Promise.all(shards.map(async (shard) => ({ shard, ...(await readShardState(shard)) })));
    const marks: [CopyShard, StoredMark][] = [];
    const copyIds: (string | undefined)[] = [];
    let openFormat: StoreFormat = DEFAULT_FORMAT;
    let isForeign = false;
    const blank = new Set<CopyShard>();
    for (const { shard, header, marker, mark } of found) {
      const isImporting = header.subarray(0, IMPORTING_STAMP.length).equals(IMPORTING_STAMP);
      if (!isImporting && (header.length > 0 || marker !== "")) {
        copyIds.push(parseShardMarker(marker)?.copyId);
        isForeign ||= identifyShard(undefined, marker, this.#side.table, shard.name).kind === "foreign";
        openFormat = highestFormat(formatOfMarker(this.#side.table, marker));
        continue;
      }
      this.#closed.set(shard, isImporting ? IMPORTING_STAMP : NO_BYTES);
      const stored = isImporting ? (parseCopyMark(mark) as StoredMark | undefined) : undefined; // see #markOf
      if (stored === undefined) blank.add(shard);
      else marks.push([shard, stored]);
    }
    // A shard that was emptied beside open ones has no mark, and is refilled like a closed one.
    const [id] = blank.size > 0 ? copyIds : [];
    const lostMark = { from: "", format: openFormat, position: "", counts: noCounts(), isAborted: true };
    const mark = marks[0]?.[1] ?? (id === undefined ? undefined : { ...lostMark, id });
    const moved = found.find(({ header }) => header.subarray(0, MOVED_STAMP.length).equals(MOVED_STAMP));
    const movedTo = moved && (parseCopyMark(moved.mark)?.to ?? "another store");
    if (mark === undefined && copyIds.length > 0) return { kind: "in_use", copyId: copyIds[0], movedTo, isForeign };
    if (copyIds.some((id) => id !== mark?.id) || (await this.#hasData(blank))) {
      return { kind: "in_use", copyId: undefined, isForeign };
    }
    if (mark === undefined) return { kind: "empty" };
    const isWhole = marks.every(([shard, { id, holder }]) => id === mark.id && holder === this.#holderOf(shard));
    return { kind: "importing", mark, isIntact: isWhole && blank.size === 0, isOpening: copyIds.length > 0 };
  }

  async verify(): Promise<TargetRoom> {
    const checks = [...this.#side.byServer].map(async ([server, shards]) => {
      const warnings = await warningsOf(server, this.#strict);
      const closed = shards.find((shard) => this.#closed.has(shard));
      if (closed !== undefined)
        await tryCommands(closed, this.#mark ? this.#header : (this.#closed.get(closed) ?? NO_BYTES));
      await server.requireCalls(shards[0].keys);
      await waitForReplicas(server);
      return { warnings, freeBytes: await freeBytesOf(server) };
    });
    const all = await Promise.all(checks);
    const freeBytes = all.reduce((sum, one) => sum + one.freeBytes, 0);
    return { warnings: [...new Set(all.flatMap(({ warnings }) => warnings))], freeBytes };
  }

  /** The first shard goes first, as in `open`, so that of two processes only one gets on. */
  async claim(mark: TargetMark): Promise<void> {
    this.#mark = mark;
    await this.#firstThenOthers(async (shard) => {
      const commands: Command[] = [evenIfFull(shard), ["SET", shard.keys.header, this.#header], this.#markOf(shard)];
      if (!(await writeIf(shard, { header: this.#closed.get(shard) ?? NO_BYTES }, commands))) throw this.#takenOver();
    });
  }

  async clear(): Promise<void> {
    for (const server of this.#side.byServer.keys()) {
      for await (const keys of server.allKeys()) {
        const byShard = Map.groupBy(keys.filter(isStoreKey), (key) => this.#side.shardOfKey(key, server));
        const deletions = [...byShard].map(async ([shard, own]) => {
          if (shard === undefined || !this.#closed.has(shard)) return;
          const data = own.filter((key) => key !== shard.keys.header && key !== shard.keys.copying);
          await this.#run(
            shard,
            data.map((key) => ["DEL", key]),
          );
        });
        await Promise.all(deletions);
      }
    }
  }

  async write(items: readonly Item[]): Promise<void> {
    const placed = items.flatMap((item) => slotsOf(item).map((slot) => ({ item, slot })));
    const byShard = Map.groupBy(placed, ({ slot }) => this.#side.shardOf(slot));
    const closed = [...byShard].filter(([shard]) => this.#closed.has(shard));
    await Promise.all(closed.map(([shard, own]) => this.#writeShard(shard, own)));
  }

  async saveMark(mark: TargetMark): Promise<void> {
    // The position is only read from the first shard, but sidecars show on each whether the copy is aborted.
    const shards = [...this.#closed.keys()].slice(0, mark.isAborted === this.#mark?.isAborted ? 1 : undefined);
    this.#mark = mark;
    await Promise.all(shards.map((shard) => this.#run(shard, [this.#markOf(shard)])));
  }

  async open(closing: Closing): Promise<void> {
    const { id: copyId, format, mayHaveServed } = this.#claimed();
    const { token, losses, mayHaveLeases } = mayHaveServed ? withLossUntil(closing, this.#now) : closing;
    // Sidecars that served earlier data here would otherwise report all of it as lost.
    const lossTold = losses.some(({ what, to }) => what !== "" && to >= token);
    const { table } = this.#side;
    for (const [server, run] of this.#runs) {
      if ((await runOf(server)) === run) continue;
      throw new CopyError(
        `Redis at ${server.address} has evicted keys: raise its maxmemory, and run this command again`,
      );
    }
    await Promise.all([...this.#runs.keys()].map(waitForReplicas));
    const header = Buffer.concat([stampOfFormat(table, format), Buffer.alloc(TOKEN_BYTES)]);
    header.writeBigUInt64BE(BigInt(token), header.length - TOKEN_BYTES);
    await this.#firstThenOthers((shard) => {
      const { name, keys } = shard;
      const marker = newShardMarker(
        { table, name },
        { facts: undefined, acceptLoss: false },
        { tableWon: true, isFirst: true, format },
      );
      return this.#run(shard, [
        ["SET", keys.losses, writeLosses(losses)],
        ["SET", keys.generation, JSON.stringify({ ...marker, tellsLeases: !mayHaveLeases, lossTold, copyId })],
        ["SET", keys.header, header],
        ["DEL", keys.copying],
        ["DEL", keys.acceptLoss],
      ]);
    });
  }

  async close(): Promise<void> {
    this.#side.close();
  }

  async #writeShard(shard: CopyShard, placed: readonly { readonly item: Item; readonly slot: Slot }[]): Promise<void> {
    const { server, keys } = shard;
    const records = placed.flatMap(({ item, slot }) =>
      item.kind === "record" || item.kind === "removal" ? [{ slot, id: item.id }] : [],
    );
    const reply = await server.send("mget", keys.compact, ...records.map((at) => keys.record(at)));
    const [hasTombstones, ...before] = reply as ReadonlyArray<Buffer | null>; // one value per key
    const removals = records.flatMap((at, n) => [
      ...(before[n] ? removalCommands({ ...at, bytes: before[n] }, keys) : []),
      ...(hasTombstones ? [tombstoneRemoval(at, keys)] : []),
    ]);
    const context = { keys, now: this.#now };
    const commands = placed.flatMap(({ item }) => commandsOf(item, context));
    if (!hasTombstones && commands.some(([name]) => name === "HSET")) {
      await requireTombstoneCommands(shard);
      commands.unshift(["SET", keys.compact, "1"]);
    }
    await this.#run(shard, [...removals, ...commands]);
  }

  async #run(shard: CopyShard, commands: readonly Command[]): Promise<void> {
    for (let at = 0; at < commands.length; at += COMMANDS_MAX) {
      if (!(await writeIf(shard, { header: this.#header }, commands.slice(at, at + COMMANDS_MAX))))
        throw this.#takenOver();
    }
  }

  async #firstThenOthers(act: (shard: CopyShard) => Promise<void>): Promise<void> {
    const [first, ...others] = this.#closed.keys();
    if (first !== undefined) await act(first);
    await Promise.all(others.map(act));
  }

  /** True if any of these shards has keys of a store, or a cluster has some outside its lanes. */
  async #hasData(shards: ReadonlySet<CopyShard>): Promise<boolean> {
    for (const server of new Set([...shards].map((shard) => shard.server))) {
      const isData = (key: string) => {
        const shard = this.#side.shardOfKey(key, server);
        return shard === undefined || (shards.has(shard) && kindOf(key, this.#side.isCluster)?.kind !== "transient");
      };
      for await (const keys of server.allKeys()) if (keys.filter(isStoreKey).some(isData)) return true;
    }
    return false;
  }

  #markOf(shard: CopyShard): Command {
    const stored: StoredMark = { ...this.#claimed(), holder: this.#holderOf(shard) };
    return ["SET", shard.keys.copying, JSON.stringify(stored)];
  }

  #holderOf({ name, server }: CopyShard): string {
    return `${this.#runs.get(server)} ${name} ${this.#side.table.stamp.toString("hex")}`;
  }

  #claimed(): TargetMark {
    invariant(this.#mark !== undefined, "the target is claimed first");
    return this.#mark;
  }

  #takenOver(): CopyError {
    return new CopyTakenOver(`${this.name} was emptied, or taken over by a sidecar or another "onceward copy"`);
  }
}
