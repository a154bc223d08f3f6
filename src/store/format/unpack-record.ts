import { OncewardError } from "../../base/errors.ts";
import { durationMs, type EpochMs, epochMs, fencingToken } from "../../base/units.ts";
import type { RecordAddress } from "../../domain/address.ts";
import type { EndedBy, StoredRecord } from "../../domain/record.ts";
import type { StoredResult } from "../../domain/result.ts";
import { reducedResult } from "../../domain/tombstone.ts";
import { COMPACTION, COMPACTION_OFFSET, compactionOf } from "./compaction.ts";
import { NO_BLOCK, RequiredExtensionError, readExtensions } from "./extensions.ts";
import { omittedIn } from "./omitted-fields.ts";
import {
  CHECKSUM_OFFSET,
  checksumOf,
  DUPLICATES_OFFSET,
  ENDED_BY,
  EXTENDED_VERSION,
  FLAG,
  HEADER_BYTES,
  LAYOUT_VERSION,
  STATES,
  TOKEN_OFFSET,
} from "./record.ts";
import * as section from "./sections.ts";

/** A text that is only made when it is needed, such as a name for error messages. */
export interface LazyText {
  toString(): string;
}

export interface UnpackedRecord {
  readonly record: StoredRecord;
  /** True if the body is stored separately and was not given. */
  readonly bodyIsSeparate: boolean;
  readonly hasWaiters: boolean;
}

/** Where the bytes of a record came from. */
export interface RecordSource {
  /** The address that was looked up. The bytes of a finished record do not contain it. */
  readonly address?: RecordAddress;
  /** The id under which the record is stored. */
  readonly id: string;
  /** The separately stored body, if there is one. */
  readonly body?: Buffer | undefined;
  /** Names the place in error messages. */
  readonly name: LazyText;
}

/**
 * Reads a record from its bytes.
 * @throws {OncewardError} STORE_DAMAGED if the bytes are no record of this layout, or if the result is not the one that
 * was stored under that id. RECORD_TOO_NEW if it needs a newer version. The message contains `source.name`.
 */
export function unpackRecord(bytes: Buffer, source: RecordSource): UnpackedRecord {
  try {
    return unpack(bytes, source);
  } catch (cause) {
    throw cause instanceof RequiredExtensionError ? recordTooNew(source.name) : damagedRecord(source.name, cause);
  }
}

/** Unlike STORE_UNAVAILABLE, this never fails open: the record exists, so its effect may have run. */
export function recordTooNew(where: LazyText): OncewardError {
  const message = `a record in ${where} was written by a newer version of onceward: update this sidecar`;
  return new OncewardError("RECORD_TOO_NEW", message, { retryAfterMs: 1000 });
}

export function damagedRecord(where: LazyText, cause: unknown): OncewardError {
  return new OncewardError("STORE_DAMAGED", `unreadable record in ${where}`, { cause });
}

function unpack(bytes: Buffer, { address: requestedAddress, id, body }: RecordSource): UnpackedRecord {
  const version = bytes.readUInt8(0);
  if (version !== LAYOUT_VERSION && version !== EXTENDED_VERSION) throw new Error(`layout version ${version}`);
  const flags = bytes.readUInt8(2);
  const parts = new section.ByteReader(bytes, HEADER_BYTES);
  const { extensions } = version === EXTENDED_VERSION ? readExtensions(parts) : NO_BLOCK;
  const fingerprint = section.unpackFingerprint(parts.take(bytes.readUInt8(60)));
  const traceparent = section.unpackTrace(parts.take(bytes.readUInt8(61)));
  const packedAddress = parts.take(bytes.readUInt16BE(62));
  const ordering = section.unpackOrdering(parts.take(bytes.readUInt8(64)));
  const owner = parts.text(bytes.readUInt16BE(65));
  const attemptId = parts.text(bytes.readUInt8(67));
  const lastError = parts.text(bytes.readUInt16BE(68));
  const checkpoint = section.unpackCheckpoint(parts.take(bytes.readUInt32BE(70)));
  const result = parts.rest();
  const address = packedAddress.length > 0 ? section.unpackAddress(packedAddress) : requestedAddress;
  if (address === undefined) throw new Error("no address");
  const bodyIsSeparate = (flags & FLAG.bodyIsSeparate) !== 0;
  const state = STATES[bytes.readUInt8(1) - 1];
  if (result.length > 0 !== ((flags & FLAG.result) !== 0)) throw new Error("a result is missing or unexpected");
  if (bodyIsSeparate && result.length === 0) throw new Error("a separately stored body has no result");
  checkSections(state, bytes, result.length > 0);
  const deadline = instant(bytes, 16);
  const changedAt = instant(bytes, 40);
  const base = { address, fingerprint, traceparent, owner, lastError, extensions, ...unpackNumbers(bytes) };
  const found = (record: StoredRecord) => ({ record, bodyIsSeparate, hasWaiters: (flags & FLAG.hasWaiters) !== 0 });
  switch (state) {
    case "in_progress": {
      const lapsePolicy = (flags & FLAG.hold) !== 0 ? "hold" : "take_over";
      const lease = { startedAt: changedAt, leaseUntil: deadline, leaseMs: durationMs(bytes.readUInt32BE(46)) };
      return found({ ...base, state, ordering, attemptId, ...lease, lapsePolicy, checkpoint });
    }
    case "succeeded":
    case "failed": {
      const compaction = compactionOf(bytes);
      const isCompact = compaction === "done";
      if (!isCompact && bytes.readUInt32BE(CHECKSUM_OFFSET) !== checksumOf(id, state, bodyIsSeparate, result))
        throw new Error("the result does not match the record");
      const unpacked = isCompact
        ? compactResult(bytes)
        : section.unpackResult(result, { bodyIsSeparate, body, omitted: omittedIn(flags) });
      return found({ ...base, state, finishedAt: changedAt, resultUntil: deadline, result: unpacked, compaction });
    }
    case "retryable": {
      const endedBy = endedByOf(bytes);
      if (endedBy === "lapsed") throw new Error("a lapsed attempt is not retryable");
      return found({ ...base, state, endedBy, retryAt: deadline, ordering, checkpoint });
    }
    case "dead_lettered":
      return found({ ...base, state, endedBy: endedByOf(bytes), ordering, checkpoint });
    case "forgotten":
      return found({ ...base, state });
    default:
      throw new Error(`state ${bytes.readUInt8(1)}`);
  }
}

function compactResult(bytes: Buffer): StoredResult | undefined {
  const flags = bytes.readUInt8(2);
  const had = bytes.readUInt8(COMPACTION_OFFSET);
  const hasResult = (flags & FLAG.result) !== 0 || bytes.readUInt32BE(CHECKSUM_OFFSET) !== 0;
  if (hasResult) throw new Error("a compact tombstone has a result");
  return (had & COMPACTION.hadResult) === 0
    ? undefined
    : reducedResult((had & COMPACTION.hadBody) !== 0, omittedIn(flags));
}

/**
 * Checks that a record has only the sections of its state, so that a damaged state is noticed, above all one that says
 * finished. A record with an address is not finished; one with a checksum is not forgotten; one without the end of a
 * lease or back-off neither runs nor waits for a retry.
 */
function checkSections(state: (typeof STATES)[number] | undefined, bytes: Buffer, hasResult: boolean): void {
  const isFinishedState = state === "succeeded" || state === "failed";
  const hasEnded = isFinishedState || state === "forgotten";
  const hasAddress = bytes.readUInt16BE(62) > 0;
  const hasProgress = bytes.readUInt8(64) > 0 || bytes.readUInt32BE(70) > 0;
  const hasAttempt = bytes.readUInt8(67) > 0;
  const hasChecksum = state === "forgotten" && bytes.readUInt32BE(CHECKSUM_OFFSET) > 0;
  const timed = state === "in_progress" || state === "retryable";
  const untimed = timed && instant(bytes, 16) === 0;
  const isMixed =
    hasAddress === hasEnded || (hasEnded && hasProgress) || (hasResult && !isFinishedState) || hasChecksum || untimed;
  if (isMixed || (hasAttempt && state !== "in_progress")) {
    throw new Error(`sections of another state than ${state}`);
  }
}

/** Reads the numbers in the header that every record has. */
function unpackNumbers(bytes: Buffer) {
  return {
    token: fencingToken(bytes.readBigUInt64BE(TOKEN_OFFSET)),
    attempts: bytes.readUInt32BE(4),
    maybeExecuted: (bytes.readUInt8(2) & FLAG.maybeExecuted) !== 0,
    createdAt: instant(bytes, 34),
    updatedAt: instant(bytes, 22),
    expiresAt: instant(bytes, 28),
    duplicates: bytes.readUInt32BE(DUPLICATES_OFFSET),
    retentionMs: durationMs(bytes.readUIntBE(50, 6)),
  };
}

function endedByOf(bytes: Buffer): EndedBy {
  const endedBy = ENDED_BY[bytes.readUInt8(3)];
  if (endedBy === undefined) throw new Error(`ended by ${bytes.readUInt8(3)}`);
  return endedBy;
}

function instant(bytes: Buffer, offset: number): EpochMs {
  return epochMs(bytes.readUIntBE(offset, 6));
}

/** Stands for the unknown address of a finished record that was found by its id. */
export const NO_ADDRESS: RecordAddress = { namespace: "", operation: "", stream: "", key: "" };
