/** What a copy needs to know about a packed record. */
import type { Slot } from "../../base/units.ts";
import { locationOf, slotOf } from "../../domain/address.ts";
import { needsKeeping } from "../../domain/keep.ts";
import { isFinished, KEPT_LATER, type StoredRecord } from "../../domain/record.ts";
import type { Stream } from "../../domain/stream.ts";
import { SUCCEEDED } from "../format/compaction.ts";
import { RECORD_OFFSETS } from "../format/record.ts";
import { storedSlot, withSlot } from "../format/record-slot.ts";
import { unpackStream } from "../format/stream.ts";
import { NO_ADDRESS, type UnpackedRecord, unpackRecord } from "../format/unpack-record.ts";
import type { Item, RecordItem } from "./items.ts";
import type { Survey } from "./port.ts";

/** Undefined if the record is damaged. */
export function readRecord({ id, bytes }: Pick<RecordItem, "id" | "bytes">): UnpackedRecord | undefined {
  try {
    return unpackRecord(bytes, { address: NO_ADDRESS, id, name: "" });
  } catch {
    return undefined;
  }
}

/** Undefined if the stream is damaged. */
export function readStream(bytes: Buffer): Stream | undefined {
  try {
    return unpackStream(bytes, "");
  } catch {
    return undefined;
  }
}

export function hasEnded(record: StoredRecord): boolean {
  return isFinished(record) || record.state === "forgotten";
}

/** When the item's body expires, ms; undefined if it has none that is still kept. */
export function bodyExpiry({ body }: RecordItem, found: UnpackedRecord | undefined, now: number): number | undefined {
  if (body.length === 0 || !found?.bodyIsSeparate || !isFinished(found.record)) return undefined;
  return found.record.resultUntil > now ? found.record.resultUntil : undefined;
}

/** The slot that the record itself gives; otherwise that of a record without a stream. */
export function slotIn(item: Pick<RecordItem, "id" | "bytes">, unpacked = readRecord(item)): Slot {
  const record = unpacked?.record;
  if (record === undefined) return slotOf(item.id);
  return hasEnded(record) ? (storedSlot(item.bytes) ?? slotOf(item.id)) : locationOf(record.address).slot;
}

/**
 * Removes the expiry that an earlier release gave an unresolved record. The target would otherwise skip the holds of a
 * backup that is restored over 30 days later.
 */
export function withHoldsKept(items: readonly Item[], { expiresHolds }: HoldPolicy): Item[] {
  return items.map((item) => {
    // Nearly all records have succeeded, and need not be unpacked.
    if (item.kind !== "record" || item.bytes[RECORD_OFFSETS.state] === SUCCEEDED) return item;
    const record = readRecord(item)?.record;
    if (record === undefined || !needsKeeping(record) || expiresHolds?.(record.address.namespace)) return item;
    const bytes = Buffer.from(item.bytes);
    bytes.writeUIntBE(record.updatedAt + KEPT_LATER, RECORD_OFFSETS.expiry, 6);
    return { ...item, bytes };
  });
}

export interface HoldPolicy {
  /** True if the namespace has an `unfinished_retention`. Absent if none has. */
  readonly expiresHolds?: (namespace: string) => boolean;
}

/** The bytes to store. A record keeps its slot, because a cluster's or an embedded key does not. */
export function bytesToStore({ slot, id, bytes }: RecordItem): Buffer {
  const needsSlot = slot !== slotOf(id) && readRecord({ id, bytes }) !== undefined;
  return needsSlot && storedSlot(bytes) === undefined ? withSlot(bytes, slot) : bytes;
}

/** Counts the record if its slot is only a guess. */
export function noteUnplaced(
  { unplaced }: Survey,
  item: Pick<RecordItem, "id" | "bytes">,
  { slotsKnownSince, now }: { readonly slotsKnownSince: number; readonly now: number },
): void {
  const record = slotsKnownSince === 0 ? undefined : readRecord(item)?.record;
  if (record === undefined || !hasEnded(record) || record.expiresAt <= now) return;
  if (record.updatedAt > slotsKnownSince || storedSlot(item.bytes) !== undefined) return;
  unplaced.count += 1;
  unplaced.lastExpiry = Math.max(unplaced.lastExpiry, record.expiresAt);
}
