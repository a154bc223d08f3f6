/** Reads the items that some keys of a shard stand for. */
import { slot as toSlot } from "../../../base/units.ts";
import { eventIdIn } from "../../../domain/inbox/entry.ts";
import { readInboxSource, type StoredSource } from "../../copy/inbox.ts";
import { type Item, NO_BYTES, PAGE_BYTES, type RemovalItem } from "../../copy/items.ts";
import type { Page } from "../../copy/port.ts";
import { slotIn } from "../../copy/records.ts";
import { type IndexName, JOURNAL_SETTINGS, SIDECAR_INDEX } from "../../indexes/port.ts";
import { inboxSlot, queuesKey, SourceKeys } from "../inbox/keys.ts";
import { tagOf } from "./key-kinds.ts";
import { type CopyShard, type RedisSide, SCRIPTS } from "./side.ts";
import { tombstonesOrRemovals } from "./tombstones.ts";

/** Redis serves nobody else while a script reads this many values, which takes about a millisecond. */
const KEYS_PER_SCRIPT = 500;
const ROWS_PER_PAGE = 1000;

export interface FoundKey {
  readonly key: string;
  /** The id or name in the key. */
  readonly name: string;
}

/** Yields groups of values, each with its entry in `found`. A key and its companions are read at one instant. */
async function* readGroups(
  { server, keys }: CopyShard,
  found: readonly FoundKey[],
  keysOf: (one: FoundKey) => readonly string[],
): AsyncGenerator<(FoundKey & { readonly values: ReadonlyArray<Buffer | null> })[]> {
  for (let at = 0; at < found.length;) {
    const size = keysOf(found[at] as FoundKey).length; // `at` is in range
    const asked = found.slice(at, at + Math.floor(KEYS_PER_SCRIPT / size));
    const reply = await server.run(SCRIPTS.read, [keys.header, ...asked.flatMap(keysOf)], [size, PAGE_BYTES]);
    const values = reply as ReadonlyArray<Buffer | null>; // see read.lua
    const read = asked.slice(0, values.length / size);
    yield read.map((one, n) => ({ ...one, values: values.slice(n * size, (n + 1) * size) }));
    at += read.length;
  }
}

/** @param isChange true if a missing record may have been copied before */
export async function* readRecordKeys(
  side: RedisSide,
  shard: CopyShard,
  { found, isChange }: { readonly found: readonly FoundKey[]; readonly isChange: boolean },
): AsyncGenerator<Page> {
  const tagSlot = (key: string) => toSlot(tagOf(key) ?? 0);
  const keysOf = ({ key, name: id }: FoundKey) => [key, shard.keys.body({ slot: tagSlot(key), id })];
  for await (const groups of readGroups(shard, found, keysOf)) {
    const items: Item[] = [];
    const missing: RemovalItem[] = [];
    for (const { key, name: id, values } of groups) {
      const [bytes, body] = values;
      // A lane's tag does not say which of its slots a record has.
      if (bytes) {
        const slot = side.isCluster ? slotIn({ id, bytes }) : tagSlot(key);
        items.push({ kind: "record", slot, id, bytes, body: body ?? NO_BYTES });
      } else if (isChange) {
        missing.push({ kind: "removal", id, slots: side.isCluster ? side.table.slotsOf(shard.name) : [tagSlot(key)] });
      }
    }
    yield { items: [...items, ...(await tombstonesOrRemovals(shard, missing))] };
  }
}

/** Streams are never deleted. A missing one was only looked up. */
export async function* readStreamKeys(shard: CopyShard, found: readonly FoundKey[]): AsyncGenerator<Page> {
  for await (const groups of readGroups(shard, found, ({ key }) => [key])) {
    yield { items: groups.flatMap(({ name: id, values: [bytes] }) => (bytes ? [{ kind: "stream", id, bytes }] : [])) };
  }
}

export async function* readIndex(shard: CopyShard, { key, name }: FoundKey): AsyncGenerator<Page> {
  if (name === SIDECAR_INDEX || name === JOURNAL_SETTINGS) return;
  for (let from = "-"; ;) {
    const rows = await range(shard, key, from, "+", "BYLEX", "LIMIT", 0, ROWS_PER_PAGE);
    yield { items: rows.map((row) => ({ kind: "row", index: name as IndexName, row })) }; // key-kinds.ts checks it
    if (rows.length < ROWS_PER_PAGE) return;
    from = `(${rows.at(-1)}`;
  }
}

export async function* readInbox(side: RedisSide, namespace: string): AsyncGenerator<Page> {
  const shard = side.shardOf(inboxSlot(namespace));
  const queues = await range(shard, queuesKey(namespace, shard.keys), 0, -1);
  for (const [source, names] of Map.groupBy(queues, (name) => name.slice(name.indexOf(" ") + 1))) {
    const targets = names.map((name) => name.slice(0, name.indexOf(" ")));
    yield* readInboxSource(await storedSource(shard, new SourceKeys({ namespace, source }, shard.keys), targets));
  }
}

/** The six numbers of `inbox/lib/counts.lua`. */
export function unpackCounts(bytes: unknown) {
  const counts = Buffer.isBuffer(bytes) && bytes.length >= 48 ? bytes : Buffer.alloc(48);
  const at = (index: number) => Number(counts.readBigUInt64BE(index * 8));
  return { arrival: at(0), backlogBytes: at(1), keptBytes: at(3), keepMs: at(4), keepBytes: at(5) };
}

async function storedSource(shard: CopyShard, keys: SourceKeys, targets: readonly string[]): Promise<StoredSource> {
  const { server } = shard;
  const pauses = await Promise.all(targets.map((target) => server.send("get", keys.pause(target))));
  return {
    ...keys.at,
    paused: targets.filter((_, n) => pauses[n] !== null),
    ...unpackCounts(await server.send("get", keys.counts)),
    targets,
    positions: (from, limit) => range(shard, keys.events, `[${from}`, "+", "BYLEX", "LIMIT", 0, limit),
    entries(target, set, { from, before }) {
      const { line, dead } = keys.queue(target);
      return range(shard, set === "line" ? line : dead, `[${from}`, `(${before}`, "BYLEX");
    },
    async heads(positions) {
      const heads = await server.send("mget", ...positions.map((position) => keys.head(eventIdIn(position))));
      return heads as ReadonlyArray<Buffer | null>; // one value per key
    },
    chunk: async ({ uploadId }, index) => (await server.send("get", keys.chunk(uploadId, index))) as Buffer | null,
  };
}

export async function range({ server }: CopyShard, key: string, ...args: readonly (string | number)[]) {
  return ((await server.send("zrange", key, ...args)) as readonly Buffer[]).map(String); // a list of members
}
