/** A Redis store as the target of a merge. Its sidecars keep serving, so every write first compares. */
import { type EpochMs, epochMs, epochUs, type Slot } from "../../../base/units.ts";
import { slotOf } from "../../../domain/address.ts";
import type { InboxQueue } from "../../../domain/inbox/entry.ts";
import { type Loss, withLoss } from "../../../domain/loss.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import { HAS_FORMAT_1 } from "../../advice.ts";
import { redisBytesOf } from "../../copy/check.ts";
import { type KeyedItem, NO_BYTES, PAGE_BYTES, type RowItem } from "../../copy/items.ts";
import {
  CopyError,
  CopyInterrupted,
  formatChanged,
  type MergeTarget,
  type Swap,
  type TargetRoom,
  type WholeEvent,
} from "../../copy/port.ts";
import { packHead } from "../../format/event-head.ts";
import { slotOfRow } from "../../indexes/port.ts";
import { readLosses, writeLosses } from "../../losses.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import type { Script } from "../../redis-client/script.ts";
import { inboxSlot, SourceKeys } from "../inbox/keys.ts";
import { copyIdentity, parseCopyMark } from "../shards/copy-mark.ts";
import { formatMembers, stampOfFormat } from "../shards/format/stamps.ts";
import { changeMarker, type DataLoss, parseShardMarker, reservedMarker } from "../shards/marker.ts";
import { identifyShard } from "../shards/probe.ts";
import { ANY_TARGET, commandsOf, removalCommands } from "./commands.ts";
import { freeBytesOf, requireWritable, runOf, warningsOf } from "./inspect.ts";
import { waitForReplicas } from "./replicas.ts";
import type { Server } from "./server.ts";
import { type Command, type CopyShard, type RedisPlace, RedisSide, readShardState, SCRIPTS } from "./side.ts";
import { fieldOf, requireTombstoneCommands, tombstonesOrRemovals } from "./tombstones.ts";

/** Redis serves nobody else while a script writes this many records, which takes about a millisecond. */
const GROUPS_PER_SCRIPT = 100;

/** The memory that a merge leaves for the sidecars' calls, and for the buffers of its own commands. */
const reserveOf = (maxmemory: number): number => Math.max(0.05 * maxmemory, 4 * PAGE_BYTES);

/** Commands that run only if `key` is missing or still has the value `before`. */
interface Group {
  readonly key: string;
  readonly before: Buffer | undefined;
  /** Where a compact tombstone would stand in for the missing key. */
  readonly tombstone?: readonly [bucket: string, field: Buffer];
  readonly commands: readonly Command[];
}

/** What was found before the first write. */
interface Found {
  readonly format: StoreFormat | undefined;
  /** Undefined for a shard that no sidecar has stamped. */
  readonly generations: ReadonlyMap<CopyShard, string | undefined>;
  readonly runs: ReadonlyMap<Server, string>;
  readonly warnings: readonly string[];
}

/** @throws {CopyError} */
export async function openRedisMergeTarget(place: RedisPlace): Promise<MergeTarget> {
  const side = await RedisSide.connect(place);
  try {
    const warnings: string[] = [];
    const runs = [...side.byServer].map(async ([server, [shard]]) => {
      await requireWritable(shard);
      warnings.push(...(await warningsOf(server, false)));
      await server.requireCalls(shard.keys);
      await waitForReplicas(server);
      return [server, await runOf(server)] as const;
    });
    const servers = new Map(await Promise.all(runs));
    const shards = await Promise.all(side.shards.map((shard) => identify(side, shard)));
    const [format] = shards.flatMap((shard) => shard.format ?? []).sort();
    const generations = new Map(shards.map(({ shard, generation }) => [shard, generation]));
    return new RedisMergeTarget(side, { format, generations, runs: servers, warnings });
  } catch (cause) {
    side.close();
    throw cause;
  }
}

async function identify(side: RedisSide, shard: CopyShard) {
  const { header, marker, mark } = await readShardState(shard);
  const identity =
    copyIdentity(header, mark) ?? identifyShard(header.length > 0 ? header : undefined, marker, side.table, shard.name);
  const cannot = `nothing can be merged into ${side.describe(shard)}`;
  if (identity.kind === "foreign") throw new CopyError(`${cannot}: ${identity.what}`);
  if (mark !== "") {
    throw new CopyError(`${cannot}: it is being copied to ${parseCopyMark(mark)?.to}. Finish or abort that copy first`);
  }
  const marked = "format" in identity ? identity.format : undefined;
  if (header.length > 0 && marked === 1) throw new CopyError(`${side.describe(shard)} ${HAS_FORMAT_1}`);
  // No sidecar serves or can upgrade a shard without a header, so a merge may raise it to format 3.
  const format = marked === 1 || (header.length === 0 && marked === 2) ? undefined : marked;
  return { shard, format, generation: generationIn(marker) };
}

/** Undefined for a shard that no sidecar has stamped. */
function generationIn(marker: string): string | undefined {
  return parseShardMarker(marker)?.generation || undefined;
}

const slotOfItem = (item: KeyedItem): Slot => (item.kind === "record" ? item.slot : slotOf(item.id));
const slotOfRowItem = ({ index, row }: RowItem): Slot => slotOfRow(index, row);
const slotOfEvent = ({ namespace }: WholeEvent): Slot => inboxSlot(namespace);

function keyOf(item: KeyedItem, { keys }: CopyShard): string {
  return item.kind === "record" ? keys.record(item) : keys.stream({ slot: slotOf(item.id), id: item.id });
}

class RedisMergeTarget implements MergeTarget {
  readonly name: string;
  readonly needsSlots = true;
  readonly format: StoreFormat | undefined;
  readonly #side: RedisSide;
  readonly #found: Found;
  /** Those of the formats into which the data may be written. */
  #stamps: Buffer;

  constructor(side: RedisSide, found: Found) {
    this.#side = side;
    this.#found = found;
    this.#stamps = Buffer.concat(([2, 3] as const).map((format) => stampOfFormat(side.table, format)));
    this.name = side.name;
    this.format = found.format;
  }

  async requireFormat3(): Promise<void> {
    const { table, shards } = this.#side;
    const reservations = shards.map(async (shard) => {
      const { generation: key } = shard.keys;
      const { header, marker } = await readShardState(shard);
      if (header.length > 0) return;
      const isMarked = parseShardMarker(marker) !== undefined;
      const next = isMarked ? changeMarker(marker, formatMembers(table, 3)) : reservedMarker(table, shard.name);
      await this.#swap(shard, [{ key, before: Buffer.from(marker), commands: [["SET", key, next]] }]);
    });
    await Promise.all(reservations);
    this.#stamps = stampOfFormat(table, 3);
    await this.raiseToken(0); // checks every shard, because a sidecar may have been faster
    await Promise.all([...this.#side.byServer.keys()].map(waitForReplicas));
  }

  async room(): Promise<TargetRoom> {
    const free = await Promise.all([...this.#side.byServer.keys()].map((server) => freeBytesOf(server, reserveOf)));
    return { freeBytes: free.reduce((sum, bytes) => sum + bytes, 0), warnings: this.#found.warnings };
  }

  /** The earliest of the servers' clocks, so that nothing counts as expired too early. */
  async now(): Promise<EpochMs> {
    return epochMs(Math.min(...(await Promise.all([...this.#side.byServer.keys()].map((server) => server.nowMs())))));
  }

  async raiseToken(token: number): Promise<void> {
    await Promise.all(this.#side.shards.map((shard) => this.#run(shard, SCRIPTS.raiseToken, [], [token])));
  }

  read(items: readonly KeyedItem[]): Promise<(Buffer | undefined)[]> {
    return this.#byShard(items, slotOfItem, async (shard, own) => {
      const reply = await shard.server.send("mget", ...own.map((item) => keyOf(item, shard)));
      const values = reply as ReadonlyArray<Buffer | null>; // one value per key
      const missing = own.flatMap((item, n) => {
        return item.kind === "record" && !values[n]
          ? [{ kind: "removal", id: item.id, slots: [item.slot] } as const]
          : [];
      });
      const found = (await tombstonesOrRemovals(shard, missing)).filter((item) => item.kind === "record");
      const tombstones = new Map(found.map(({ id, bytes }) => [id, bytes]));
      return own.map((item, n) => values[n] ?? (item.kind === "record" ? tombstones.get(item.id) : undefined));
    });
  }

  async swap(swaps: readonly Swap[]): Promise<boolean[]> {
    const items = swaps.map(({ item }) => item);
    await this.#requireRoom(items, slotOfItem);
    const now = await this.now();
    return this.#byShard(
      swaps,
      ({ item }) => slotOfItem(item),
      async (shard, own) => {
        const groups = own.map((swap) => groupOf(swap, shard, now));
        const hasTombstones = groups.some(({ commands }) => commands.some(([name]) => name === "HSET"));
        if (hasTombstones) {
          await requireTombstoneCommands(shard);
          await this.#write(shard, [["SET", shard.keys.compact, "1"]]);
        }
        return this.#swap(shard, groups);
      },
    );
  }

  async addRows(rows: readonly RowItem[]): Promise<void> {
    await this.#requireRoom(rows, slotOfRowItem);
    await this.#byShard(rows, slotOfRowItem, (shard, own) =>
      this.#write(
        shard,
        own.map(({ index, row }) => ["ZADD", shard.keys.index(index), 0, row]),
      ),
    );
  }

  hasEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    return this.#byShard(events, slotOfEvent, ({ server, keys }, own) => {
      const heads = own.map((event) => new SourceKeys(event, keys).head(event.head.position.eventId));
      return Promise.all(heads.map(async (head) => (await server.send("exists", head)) === 1));
    });
  }

  async isPaused(queue: InboxQueue): Promise<boolean> {
    const { server, keys } = this.#side.shardOf(inboxSlot(queue.namespace));
    return (await server.send("exists", new SourceKeys(queue, keys).pause(queue.target))) === 1;
  }

  /** The first call loads the script, after which the others are sent together and run in order. */
  async addEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    await this.#requireRoom(events, slotOfEvent);
    return this.#byShard(events, slotOfEvent, async (shard, [first, ...others]) => {
      const add = (event: WholeEvent) => this.#addEvent(shard, event);
      return first === undefined ? [] : [await add(first), ...(await Promise.all(others.map(add)))];
    });
  }

  async finish(change: (losses: readonly Loss[]) => readonly Loss[]): Promise<void> {
    const { runs, generations } = this.#found;
    const confirm = () => Promise.all([...runs.keys()].map(waitForReplicas));
    await confirm();
    for (const [server, run] of runs) {
      if ((await runOf(server)) === run) continue;
      throw new CopyError(
        `Redis at ${server.address} has evicted keys: raise its maxmemory, and run this command again`,
      );
    }
    const now = await this.now();
    const beginning = { from: epochUs(0), to: epochUs(now * 1000), what: "" };
    const changes = [...generations].map(async ([shard, generation]) => {
      for (let isWritten = false; !isWritten;) {
        const { marker, losses } = await readShardState(shard);
        if (generationIn(marker) !== generation) {
          throw new CopyInterrupted(`${this.#side.describe(shard)} was stamped anew during the merge`);
        }
        const { losses: key } = shard.keys;
        // The data of a shard without a stamp begins now.
        let known = generation === undefined ? withLoss(readLosses(losses), beginning) : readLosses(losses);
        // The marker of a stopped shard has a loss that is not in the list yet. The merge narrows that one too.
        const { lacks } = parseShardMarker(marker) ?? {};
        if (lacks !== undefined)
          known = withLoss(known, { ...beginning, what: lacks.what, from: epochUs(lacks.from * 1000) });
        const changed = change(known);
        const commands: Command[] = [["SET", key, writeLosses(changed)]];
        [isWritten = false] = await this.#swap(shard, [{ key, before: Buffer.from(losses), commands }]);
        if (isWritten && lacks !== undefined) {
          await this.#setLacks(shard, marker, { what: changed.at(-1)?.what ?? lacks.what, from: now });
        }
      }
    });
    await Promise.all(changes);
    await confirm();
  }

  async close(): Promise<void> {
    this.#side.close();
  }

  /** Does nothing if the marker has changed, because an operator has then accepted the loss. */
  async #setLacks(shard: CopyShard, marker: string, lacks: DataLoss): Promise<void> {
    const { generation: key } = shard.keys;
    const commands: Command[] = [["SET", key, changeMarker(marker, { lacks })]];
    await this.#swap(shard, [{ key, before: Buffer.from(marker), commands }]);
  }

  /** The first check is not enough: sidecars use memory meanwhile, and one server can be fuller than the others. */
  async #requireRoom<Value extends KeyedItem | RowItem | WholeEvent>(
    values: readonly Value[],
    slotOfValue: (value: Value) => Slot,
  ): Promise<void> {
    const byServer = Map.groupBy(values, (value) => this.#side.shardOf(slotOfValue(value)).server);
    const checks = [...byServer].map(async ([server, own]) => {
      const freeBytes = await freeBytesOf(server, reserveOf);
      if (freeBytes === Infinity || own.reduce((sum, value) => sum + redisBytesOf(value), 0) <= freeBytes) return;
      throw new CopyError(
        `the merge has stopped before it fills Redis at ${server.address}: ` +
          "raise its maxmemory, and run this command again",
      );
    });
    await Promise.all(checks);
  }

  async #addEvent(shard: CopyShard, event: WholeEvent): Promise<boolean> {
    const { head, chunks, entries, retention, source } = event;
    const own = new SourceKeys(event, shard.keys);
    const keys = [
      own.queues,
      own.counts,
      own.events,
      own.kept,
      own.head(head.position.eventId),
      ...chunks.map((_, index) => own.chunk(head.uploadId, index)),
      ...entries.flatMap(({ target }) => [...own.queueForScript(target).slice(0, 3), own.pause(target)]),
    ];
    const args = [
      packHead(head),
      retention.keepMs,
      retention.keepBytes,
      `${ANY_TARGET} ${source}`,
      chunks.length,
      ...chunks,
      ...entries.flatMap((one) => [`${one.target} ${source}`, one.run, Number(one.isDead), Number(one.isPaused)]),
    ];
    return String(await this.#run(shard, SCRIPTS.addEvent, keys, args)) === "added";
  }

  /** Runs commands without a condition of their own. */
  #write(shard: CopyShard, commands: readonly Command[]): Promise<boolean[]> {
    const groups = commands.map((command) => ({ key: shard.keys.unused, before: undefined, commands: [command] }));
    return this.#swap(shard, groups);
  }

  async #swap(shard: CopyShard, groups: readonly Group[]): Promise<boolean[]> {
    let written = "";
    for (let at = 0; at < groups.length; at += GROUPS_PER_SCRIPT) {
      const keys: string[] = [shard.keys.compact];
      const args: Argument[] = [];
      for (const { key, before, tombstone, commands } of groups.slice(at, at + GROUPS_PER_SCRIPT)) {
        keys.push(key, tombstone?.[0] ?? key, ...commands.map((command) => command[1]));
        args.push(Number(before !== undefined), before ?? NO_BYTES, tombstone?.[1] ?? NO_BYTES, commands.length);
        for (const [name, , ...rest] of commands) args.push(name, rest.length, ...rest);
      }
      written += String(await this.#run(shard, SCRIPTS.swap, keys, args));
    }
    return Array.from(written, (digit) => digit === "1");
  }

  async #run(shard: CopyShard, script: Script, keys: readonly string[], args: readonly Argument[]): Promise<unknown> {
    const { header, copying, generation } = shard.keys;
    const reply = await shard.server.run(script, [header, copying, ...keys, generation], [this.#stamps, ...args]);
    if (reply === -1) throw formatChanged(this.name);
    if (reply !== 0) return reply;
    throw new CopyError(`${this.#side.describe(shard)} was taken over by a copy or another store during the merge`);
  }

  /** Divides values among their shards, and returns the results in the order of the values. */
  async #byShard<Value, Result>(
    values: readonly Value[],
    slotOfValue: (value: Value) => Slot,
    act: (shard: CopyShard, own: readonly Value[]) => Promise<readonly Result[]>,
  ): Promise<Result[]> {
    const results = new Array<Result>(values.length);
    const byShard = Map.groupBy(values.entries(), ([, value]) => this.#side.shardOf(slotOfValue(value)));
    const acts = [...byShard].map(async ([shard, own]) => {
      const replies = await act(
        shard,
        own.map(([, value]) => value),
      );
      for (const [n, [at]] of own.entries()) results[at] = replies[n] as Result; // one result per value
    });
    await Promise.all(acts);
    return results;
  }
}

function groupOf({ item, before }: Swap, shard: CopyShard, now: number): Group {
  const { keys } = shard;
  const commands = commandsOf(item, { keys, now });
  const key = keyOf(item, shard);
  if (item.kind === "stream") return { key, before, commands };
  const removal = before === undefined ? [] : removalCommands({ ...item, bytes: before }, keys);
  return { key, before, tombstone: [keys.bucket(item), fieldOf(item.id)], commands: [...removal, ...commands] };
}
