/**
 * A record as this store keeps it, and the writes that each change of it needs. These functions have no side effects.
 */

import { invariant } from "../../base/assert.ts";
import { addDuration, type EpochMs, earliestOf, type FencingToken, longestOf, type Slot } from "../../base/units.ts";
import type { RecordAddress } from "../../domain/address.ts";
import {
  type FinishedRecord,
  isFinished,
  type Retention,
  type StoredRecord,
  type UnfinishedRecord,
} from "../../domain/record.ts";
import { dueTime, reduced } from "../../domain/tombstone.ts";
import { packBody } from "../format/body.ts";
import { DUPLICATES_OFFSET, packRecord } from "../format/record.ts";
import { storedSlot } from "../format/record-slot.ts";
import { NO_ADDRESS, type RecordSource, unpackRecord } from "../format/unpack-record.ts";
import { placeholderForDamaged } from "../transitions.ts";
import * as keys from "./keys.ts";
import type { Write } from "./leveldb/database.ts";
import type { DiskEntry } from "./lookup.ts";

/** A record, and where it lies in the database. */
export interface StoredEntry {
  readonly record: StoredRecord;
  /** The second under which the record is stored. The sweep looks at it then. */
  readonly sweepAtS: number;
  /** True if the result's body is stored separately. A record read from disk then comes without its body. */
  readonly bodyIsSeparate: boolean;
}

/** How long an expired record may stay on disk because moving it is not worth two more writes, s. */
const LATE_SWEEP_S_MAX = 60;
const DUPLICATES_MAX = 2 ** 32 - 1;
const NO_BYTES = Buffer.alloc(0);

/**
 * Reads an entry.
 * @throws {OncewardError} STORE_DAMAGED if the bytes are no record. The message contains `source.name`.
 */
export function unpack({ second, bytes }: DiskEntry, source: RecordSource): StoredEntry {
  const { record, bodyIsSeparate } = unpackRecord(bytes, source);
  return { record, sweepAtS: second, bodyIsSeparate };
}

/**
 * Reads an entry without knowing its address, which a finished record does not contain. Returns undefined if the bytes
 * are no record.
 */
export function tryUnpack(found: DiskEntry | undefined, id: string): StoredEntry | undefined {
  if (found === undefined) return undefined;
  try {
    return unpack(found, { address: NO_ADDRESS, id, name: "" });
  } catch {
    return undefined;
  }
}

/** The sweep will find the damaged bytes wherever they are, and remove them as outdated. */
export function entryForDamaged(address: RecordAddress): StoredEntry {
  return { record: placeholderForDamaged(address), sweepAtS: keys.SECOND_MAX, bodyIsSeparate: false };
}

/** A change of a stored record. */
export interface EntryChange {
  readonly id: string;
  readonly before: StoredEntry | undefined;
  readonly next: StoredRecord;
  /** The best time for the sweep to look at the record. If the record expires earlier, that time is used. */
  readonly sweepAt: EpochMs;
  /** The slot of the record's stream; undefined if it has none. */
  readonly slot: Slot | undefined;
}

/** Adds to `writes` what makes `next` the record of `id`, and returns the new entry. */
export function writeChange({ id, before, next, sweepAt, slot }: EntryChange, writes: Write[]): StoredEntry {
  const { record, body } = packRecord(next, id, slot);
  const sweepAtS = chooseSecond(before, earliestOf(sweepAt, dueTime(next)));
  const moves = before !== undefined && before.sweepAtS !== sweepAtS;
  if (moves) writes.push({ key: keys.recordKey(before.sweepAtS, id), value: undefined });
  if (moves || before === undefined) writes.push({ key: keys.sweepSecondKey(id), value: keys.encodeSecond(sweepAtS) });
  writes.push({ key: keys.recordKey(sweepAtS, id), value: record });
  const oldIndexed = asUnfinished(before?.record);
  const newIndexed = asUnfinished(next);
  if (oldIndexed?.createdAt !== newIndexed?.createdAt) {
    if (oldIndexed !== undefined) writes.push({ key: indexKey(oldIndexed, id), value: undefined });
    if (newIndexed !== undefined) writes.push({ key: indexKey(newIndexed, id), value: NO_BYTES });
  }
  removeBody(id, before, writes);
  if (body !== undefined) {
    const at = bodyLocationOf(next, id);
    writes.push(
      { key: keys.bodyKey(...at), value: packBody(body) },
      { key: keys.bodyExpiryKey(...at), value: NO_BYTES },
    );
  }
  return { record: next, sweepAtS, bodyIsSeparate: body !== undefined };
}

/** Adds to `writes` what moves an unchanged record to another second. */
export function writeMove(id: string, { second, bytes }: DiskEntry, sweepAtS: number, writes: Write[]): void {
  writes.push({ key: keys.recordKey(second, id), value: undefined });
  writes.push({ key: keys.recordKey(sweepAtS, id), value: bytes });
  writes.push({ key: keys.sweepSecondKey(id), value: keys.encodeSecond(sweepAtS) });
}

/** Adds to `writes` what sets a record's number of duplicates, and nothing else. */
export function writeDuplicates(id: string, duplicates: number, { second, bytes }: DiskEntry, writes: Write[]): void {
  bytes.writeUInt32BE(Math.min(duplicates, DUPLICATES_MAX), DUPLICATES_OFFSET);
  writes.push({ key: keys.recordKey(second, id), value: bytes });
}

/** Adds to `writes` what removes a record completely. */
export function writeRemoval(id: string, before: StoredEntry, writes: Write[]): void {
  const indexed = asUnfinished(before.record);
  writes.push(
    { key: keys.sweepSecondKey(id), value: undefined },
    { key: keys.recordKey(before.sweepAtS, id), value: undefined },
  );
  if (indexed !== undefined) writes.push({ key: indexKey(indexed, id), value: undefined });
  removeBody(id, before, writes);
}

/**
 * The best time for the sweep to look at an attempt that begins now: the expiry of its record if it finishes by the end
 * of its lease, as nearly all do. The record is then stored in the right place when it finishes, and need not move.
 */
export function firstSweepTime(record: StoredRecord, retention: Retention): EpochMs {
  if (record.state !== "in_progress") return record.expiresAt;
  const resultMs = record.retentionMs || retention.result;
  return addDuration(record.leaseUntil, retention.compact ? resultMs : longestOf(retention.tombstone, resultMs));
}

/** Adds to `writes` what reduces a record to its compact tombstone, and returns the new entry. */
export function writeCompaction(id: string, found: DiskEntry, record: FinishedRecord, writes: Write[]): StoredEntry {
  const tombstone = reduced(record);
  const sweepAtS = keys.sweepSecondOf(record.expiresAt);
  const { record: bytes } = packRecord(tombstone, id, storedSlot(found.bytes));
  writeMove(id, { second: found.second, bytes }, sweepAtS, writes);
  return { record: tombstone, sweepAtS, bodyIsSeparate: false }; // a separate body has a sweep entry of its own
}

/**
 * Chooses the second under which a record is stored. It keeps its present one if that is earlier, or only a little
 * later.
 */
function chooseSecond(before: StoredEntry | undefined, sweepAt: EpochMs): number {
  const wanted = keys.sweepSecondOf(sweepAt);
  return before !== undefined && before.sweepAtS <= wanted + LATE_SWEEP_S_MAX ? before.sweepAtS : wanted;
}

function removeBody(id: string, before: StoredEntry | undefined, writes: Write[]): void {
  if (before === undefined || !before.bodyIsSeparate) return;
  const at = bodyLocationOf(before.record, id);
  writes.push({ key: keys.bodyKey(...at), value: undefined }, { key: keys.bodyExpiryKey(...at), value: undefined });
}

/** Where the separate body of a record is stored. */
export function bodyLocationOf(record: StoredRecord, id: string): [second: number, id: string, token: FencingToken] {
  invariant(isFinished(record), "only a finished record has a body kept apart");
  return [keys.sweepSecondOf(record.resultUntil), id, record.token];
}

/** Returns the record if it belongs in the index of unfinished records. */
function asUnfinished(record: StoredRecord | undefined): UnfinishedRecord | undefined {
  return record === undefined || isFinished(record) || record.state === "forgotten" ? undefined : record;
}

function indexKey(record: UnfinishedRecord, id: string): Buffer {
  return keys.unfinishedKey(record.address.namespace, record.createdAt, id);
}
