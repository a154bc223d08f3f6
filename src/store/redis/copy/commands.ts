/** The commands that store items in a shard. */
import { assertNever } from "../../../base/assert.ts";
import type { Slot } from "../../../base/units.ts";
import { slotOf } from "../../../domain/address.ts";
import { arrivalOf } from "../../../domain/inbox/entry.ts";
import { isFinished } from "../../../domain/record.ts";
import { dueTime, isCompact } from "../../../domain/tombstone.ts";
import { headIn } from "../../copy/inbox.ts";
import type { InboxItem, Item, RecordItem } from "../../copy/items.ts";
import { bodyExpiry, bytesToStore, hasEnded, readRecord } from "../../copy/records.ts";
import { slotOfRow } from "../../indexes/port.ts";
import { inboxSlot, SourceKeys } from "../inbox/keys.ts";
import type { ShardKeys } from "../scripts/keys.ts";
import type { Command } from "./side.ts";
import { tombstoneCommands } from "./tombstones.ts";

/** A source is listed by its queues, so one without entries needs some target. Empty queues are not shown. */
export const ANY_TARGET = "upstream";

export interface WriteContext {
  readonly keys: ShardKeys;
  /** By the target's clock, ms. */
  readonly now: number;
}

export function slotsOf(item: Item): readonly Slot[] {
  switch (item.kind) {
    case "record":
      return [item.slot];
    case "removal":
      return item.slots;
    case "stream":
      return [slotOf(item.id)];
    case "row":
      return [slotOfRow(item.index, item.row)];
    default:
      return [inboxSlot(item.namespace)];
  }
}

/** Removes what an earlier page wrote for a record. */
export function removalCommands(before: Pick<RecordItem, "slot" | "id" | "bytes">, keys: ShardKeys): Command[] {
  const record = readRecord(before)?.record;
  const key = keys.record(before);
  const removal: Command[] = [
    ["DEL", key],
    ["DEL", keys.body(before)],
  ];
  if (record !== undefined && !hasEnded(record)) removal.push(["ZREM", keys.unfinished(record.address.namespace), key]);
  return removal;
}

export function commandsOf(item: Item, context: WriteContext): Command[] {
  const { keys } = context;
  switch (item.kind) {
    case "record":
      return recordCommands(item, context);
    case "removal":
      return [];
    case "stream":
      return [["SET", keys.stream({ slot: slotOf(item.id), id: item.id }), item.bytes]];
    case "row":
      return [["ZADD", keys.index(item.index), 0, item.row]];
    default:
      return inboxCommands(item, new SourceKeys(item, keys));
  }
}

function recordCommands(item: RecordItem, { keys, now }: WriteContext): Command[] {
  const key = keys.record(item);
  const found = readRecord(item);
  if (found === undefined) return [["SET", key, item.bytes]];
  const { record } = found;
  if (record.expiresAt <= now) return [];
  const commands = isFinished(record) && record.compaction !== undefined ? tombstoneCommands(item, record, keys) : [];
  // The key of a record with a compact tombstone expires with the result.
  const keyUntil = dueTime(record);
  if (isCompact(record) || keyUntil <= now) return commands;
  const bodyUntil = bodyExpiry(item, found, now);
  if (bodyUntil !== undefined) commands.push(["SET", keys.body(item), item.body, "PXAT", bodyUntil]);
  commands.push(["SET", key, bytesToStore(item), "PXAT", keyUntil]);
  if (!hasEnded(record)) commands.push(["ZADD", keys.unfinished(record.address.namespace), record.createdAt, key]);
  return commands;
}

function inboxCommands(item: InboxItem, keys: SourceKeys): Command[] {
  switch (item.kind) {
    case "source": {
      const numbers = [
        item.arrival,
        item.backlogBytes,
        item.backlogEntries,
        item.keptBytes,
        item.keepMs,
        item.keepBytes,
      ];
      const counts = Buffer.alloc(8 * numbers.length);
      for (const [n, number] of numbers.entries()) counts.writeBigUInt64BE(BigInt(number), 8 * n);
      const targets = item.targets.length > 0 ? item.targets : [ANY_TARGET];
      const queues = targets.map((target): Command => ["ZADD", keys.queues, 0, `${target} ${item.source}`]);
      return [
        ["SET", keys.counts, counts],
        ...queues,
        ...targets.map((target): Command => ["DEL", keys.pause(target)]),
      ];
    }
    case "pause":
      return item.paused.map((target) => ["SET", keys.pause(target), 1]);
    case "event": {
      const { position, entry, openEntries, acceptedAt } = headIn(item);
      const kept: Command[] = openEntries === 0 ? [["ZADD", keys.kept, acceptedAt, entry]] : [];
      return [["SET", keys.head(position.eventId), item.head], ["ZADD", keys.events, 0, entry], ...kept];
    }
    case "chunk":
      return [["SET", keys.chunk(item.uploadId, item.index), item.bytes]];
    case "entry": {
      const { line, dead, due } = keys.queue(item.target);
      const scheduled: Command[] = item.state === "due" ? [["ZADD", due, arrivalOf(item.entry), item.entry]] : [];
      return [["ZADD", item.state === "dead" ? dead : line, 0, item.entry], ...scheduled];
    }
    default:
      return assertNever(item);
  }
}
