/**
 * One record as bytes, the same in every store: a fixed header, then sections whose lengths are in the header. Numbers
 * are big-endian. The Lua scripts copy whole sections without looking inside, so each section is canonical: equal
 * values are equal bytes. `scripts/lib/record.lua` describes the same layout.
 *
 * | offset | size | field | | offset | size | field |
 * |---|---|---|---|---|---|---|
 * | 0 | 1 | version, 1 or 2 | | 40 | 6 | start of the attempt, or finish, ms |
 * | 1 | 1 | state, see STATES | | 46 | 4 | lease length, ms; for a finished record its checksum |
 * | 2 | 1 | flags, see FLAG | | 50 | 6 | retention asked for at Begin, ms |
 * | 3 | 1 | how the attempt ended, or compaction.ts | | 56 | 4 | duplicates |
 * | 4 | 4 | attempts | | 60 | 1 | length of fingerprint |
 * | 8 | 8 | token | | 61 | 1 | length of trace |
 * | 16 | 6 | lease end, back-off end, or body's end, ms | | 62 | 2 | length of address |
 * | 22 | 6 | updated at, ms | | 64 | 1 | length of ordering |
 * | 28 | 6 | expires at, ms | | 65 | 2 | length of owner |
 * | 34 | 6 | created at, ms | | 67 | 1 | length of attempt id |
 * | | | | | 68 | 2 | length of last error |
 * | | | | | 70 | 4 | length of checkpoint |
 * | | | | | 74 | | the sections, in that order, then the result |
 *
 * Version 2 has an extension block (extensions.ts) between the header and the sections. A record without extensions is
 * written as version 1 in every store format.
 */
import { crc32 } from "node:zlib";
import type { Slot } from "../../base/units.ts";
import { checksumSeedOf } from "../../domain/address.ts";
import { type FinishedRecord, isFinished, type StoredRecord } from "../../domain/record.ts";
import type { StoredResult } from "../../domain/result.ts";
import { ByteWriter } from "./byte-writer.ts";
import { compactionByte } from "./compaction.ts";
import { writeExtensions } from "./extensions.ts";
import { omittedFlags } from "./omitted-fields.ts";
import * as section from "./sections.ts";

export const LAYOUT_VERSION = 1;
export const EXTENDED_VERSION = 2;
export const HEADER_BYTES = 74;
export const TOKEN_OFFSET = 8;
export const CREATED_OFFSET = 34;
/** Offset of a finished record's checksum. An unfinished record has its lease length there. */
export const CHECKSUM_OFFSET = 46;
/** Offset of the number of duplicates, which stores update separately. */
export const DUPLICATES_OFFSET = 56;
/** The offsets that the Lua scripts use too: see lua-constants.ts. */
export const RECORD_OFFSETS = {
  state: 1,
  flags: 2,
  token: TOKEN_OFFSET,
  deadline: 16,
  expiry: 28,
  started: 40,
  leaseLength: CHECKSUM_OFFSET,
  duplicates: DUPLICATES_OFFSET,
  lengths: 60,
} as const;

/** States in the order of their numbers on disk, which start at 1. */
export const STATES = ["in_progress", "succeeded", "failed", "retryable", "dead_lettered", "forgotten"] as const;
/** Ways for an attempt to end, in the order of their numbers on disk; 0 means that it has not ended. */
export const ENDED_BY = [undefined, "retryable", "released", "resolved", "lapsed"] as const;

export const FLAG = {
  maybeExecuted: 1,
  hold: 2,
  /** Someone waits for the end of the attempt. Only the stores use this flag; it is not part of the record. */
  hasWaiters: 4,
  /** The result's body is stored separately, and kept as long as the result. */
  bodyIsSeparate: 8,
  /** There is a result section. It is the last one and has no length of its own. */
  result: 16,
  // The flags 32, 64 and 128 are in omitted-fields.ts.
} as const;

export interface PackedRecord {
  readonly record: Buffer;
  /** The body to store separately until the record's `resultUntil`; undefined if there is none. */
  readonly body: Uint8Array | undefined;
}

/** True if a body is stored separately, so that it can be deleted before its record. */
export function hasSeparateBody(result: StoredResult | undefined): boolean {
  return result?.body !== undefined && result.bodySha256 !== undefined;
}

/**
 * CRC-32 of a stored result and its record's id, so that a damaged or misplaced result is never replayed. It covers the
 * result section, the state, where the body is stored, and the id. Redis has no checksum in memory or in its
 * append-only file, and LevelDB checks its own only on request; neither would notice a record in the place of another.
 */
export function checksumOf(
  id: string,
  state: FinishedRecord["state"],
  bodyIsSeparate: boolean,
  result: Uint8Array,
): number {
  const contextBits = (state === "succeeded" ? 1 : 0) + (bodyIsSeparate ? 2 : 0);
  return crc32(result, ((checksumSeedOf(id) << 2) | contextBits) >>> 0);
}

/** One writer is enough, because packing is synchronous. */
const out = new ByteWriter();

/** Packs a record. `id` is that of its address. `slot` is given for a record with a stream. */
export function packRecord(record: StoredRecord, id: string, slot?: Slot): PackedRecord {
  const packed = packInPlace(record, id, slot).finish();
  const result = "result" in record ? record.result : undefined;
  return { record: packed, body: hasSeparateBody(result) ? result?.body : undefined };
}

/**
 * Packs a record like {@link packRecord}, but returns the writer that holds it. Copy the bytes before the next record
 * is packed.
 */
export function packInPlace(record: StoredRecord, id: string, slot?: Slot): ByteWriter {
  const result = "result" in record ? record.result : undefined;
  const { extensions } = record;
  out.restart(HEADER_BYTES);
  if (extensions !== undefined || slot !== undefined) writeExtensions(out, { extensions, slot });
  const fingerprintAt = out.end;
  section.writeFingerprint(out, record.fingerprint);
  const traceAt = out.end;
  section.writeTrace(out, record.traceparent);
  const addressAt = out.end;
  if (record.state !== "forgotten" && !("result" in record)) section.writeAddress(out, record.address);
  const orderingAt = out.end;
  if ("ordering" in record) section.writeOrdering(out, record.ordering);
  const ownerAt = out.end;
  out.text(record.owner);
  const attemptIdAt = out.end;
  if (record.state === "in_progress") out.text(record.attemptId);
  const lastErrorAt = out.end;
  out.text(record.lastError);
  const checkpointAt = out.end;
  if ("checkpoint" in record) section.writeCheckpoint(out, record.checkpoint);
  const resultAt = out.end;
  const hasChecksum = isFinished(record) && record.compaction !== "done";
  if (hasChecksum) section.writeResult(out, result);
  packHeader(record, (hasSeparateBody(result) ? FLAG.bodyIsSeparate : 0) | omittedFlags(result), out.end > resultAt);
  if (hasChecksum) {
    const checksum = checksumOf(id, record.state, hasSeparateBody(result), out.buffer.subarray(resultAt, out.end));
    out.uint32At(CHECKSUM_OFFSET, checksum);
  }
  out.uint8At(0, fingerprintAt === HEADER_BYTES ? LAYOUT_VERSION : EXTENDED_VERSION);
  out.uint8At(60, traceAt - fingerprintAt);
  out.uint8At(61, addressAt - traceAt);
  out.uint16At(62, orderingAt - addressAt);
  out.uint8At(64, ownerAt - orderingAt);
  out.uint16At(65, attemptIdAt - ownerAt);
  out.uint8At(67, lastErrorAt - attemptIdAt);
  out.uint16At(68, checkpointAt - lastErrorAt);
  out.uint32At(70, resultAt - checkpointAt);
  return out;
}

/** Writes the header but for the version and the lengths of the sections. */
function packHeader(record: StoredRecord, resultFlags: number, hasResult: boolean): void {
  const running = record.state === "in_progress" ? record : undefined;
  const hold = running?.lapsePolicy === "hold";
  const recordFlags = (record.maybeExecuted ? FLAG.maybeExecuted : 0) | (hold ? FLAG.hold : 0);
  out.uint8At(RECORD_OFFSETS.state, STATES.indexOf(record.state) + 1);
  out.uint8At(RECORD_OFFSETS.flags, recordFlags | resultFlags | (hasResult ? FLAG.result : 0));
  out.uint8At(
    3,
    "endedBy" in record ? ENDED_BY.indexOf(record.endedBy) : isFinished(record) ? compactionByte(record) : 0,
  );
  out.uint32At(4, record.attempts);
  out.uint64At(TOKEN_OFFSET, record.token);
  out.uint48At(RECORD_OFFSETS.deadline, deadlineOf(record));
  out.uint48At(22, record.updatedAt);
  out.uint48At(RECORD_OFFSETS.expiry, record.expiresAt);
  out.uint48At(CREATED_OFFSET, record.createdAt);
  out.uint48At(RECORD_OFFSETS.started, "finishedAt" in record ? record.finishedAt : (running?.startedAt ?? 0));
  out.uint32At(RECORD_OFFSETS.leaseLength, running?.leaseMs ?? 0);
  out.uint48At(50, record.retentionMs);
  out.uint32At(DUPLICATES_OFFSET, Math.min(record.duplicates, 0xffffffff));
}

/** The instant that a record waits for: the end of its lease, its back-off, or its result's retention. */
function deadlineOf(record: StoredRecord): number {
  switch (record.state) {
    case "in_progress":
      return record.leaseUntil;
    case "retryable":
      return record.retryAt;
    case "succeeded":
    case "failed":
      return record.resultUntil;
    default:
      return 0;
  }
}
