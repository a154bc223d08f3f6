/**
 * A compact tombstone as Redis stores it: a field of a hash, named by the 24 bytes of the record's id. The scripts in
 * `redis/scripts/record/` write and read it; this file converts it for moving records between stores.
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 6 | expires at, ms |
 * | 6 | 1 | 1 = maybe executed; 4 = had a result; 8 = had a body; 32, 64, 128 = the record's flags of omitted fields |
 * | 7 | 7 | token |
 * | 14 | 6 | finished at, ms |
 * | 20 | 4 | attempts |
 * | 24 | 16 | hash of the fingerprint; absent if the record had none |
 */
import { durationMs, type EpochMs, epochMs, fencingToken, type Slot } from "../../base/units.ts";
import { HASHED_ALGORITHM } from "../../domain/fingerprint.ts";
import type { FinishedRecord } from "../../domain/record.ts";
import { isCompact, reduced, reducedResult } from "../../domain/tombstone.ts";
import { COMPACTION, compactionByte } from "./compaction.ts";
import { omittedFlags, omittedIn } from "./omitted-fields.ts";
import { FLAG, packRecord } from "./record.ts";

const FIXED_BYTES = 24;
const HASH_BYTES = 16;
const TOKEN_BITS = 56;

/** The field's value for a succeeded record, whether or not that is reduced yet. */
export function packTombstone(succeeded: FinishedRecord): Buffer {
  const record = isCompact(succeeded) ? succeeded : reduced(succeeded);
  const value = Buffer.alloc(FIXED_BYTES);
  value.writeUIntBE(record.expiresAt, 0, 6);
  value.writeBigUInt64BE(record.token, 6); // a time in µs, so its first byte is free
  const result = (compactionByte(record) & ~COMPACTION.done) | omittedFlags(record.result);
  value.writeUInt8(result | (record.maybeExecuted ? FLAG.maybeExecuted : 0), 6);
  value.writeUIntBE(record.finishedAt, 14, 6);
  value.writeUInt32BE(record.attempts, 20);
  return record.fingerprint === undefined ? value : Buffer.concat([value, record.fingerprint.digest]);
}

export function tombstoneExpiry(value: Buffer): EpochMs {
  return epochMs(value.readUIntBE(0, 6));
}

/**
 * The packed record for a field's value. `slot` is stored in it if given.
 * @throws if the value is corrupt
 */
export function tombstoneRecord(value: Buffer, slot?: Slot): Buffer {
  const hasHash = value.length === FIXED_BYTES + HASH_BYTES;
  if (!hasHash && value.length !== FIXED_BYTES) throw new Error(`a tombstone of ${value.length} bytes`);
  const flags = value.readUInt8(6);
  const finishedAt = epochMs(value.readUIntBE(14, 6));
  const result = reducedResult((flags & COMPACTION.hadBody) !== 0, omittedIn(flags));
  const record: FinishedRecord = {
    finishedAt,
    createdAt: finishedAt,
    updatedAt: finishedAt,
    resultUntil: finishedAt,
    duplicates: 0,
    traceparent: "",
    owner: "",
    retentionMs: durationMs(0),
    lastError: "",
    state: "succeeded",
    compaction: "done",
    address: { namespace: "", operation: "", stream: "", key: "" }, // a finished record does not store it
    expiresAt: tombstoneExpiry(value),
    token: fencingToken(BigInt.asUintN(TOKEN_BITS, value.readBigUInt64BE(6))),
    attempts: value.readUInt32BE(20),
    maybeExecuted: (flags & FLAG.maybeExecuted) !== 0,
    fingerprint: hasHash ? { algorithm: HASHED_ALGORITHM, digest: value.subarray(FIXED_BYTES) } : undefined,
    result: (flags & COMPACTION.hadResult) === 0 ? undefined : result,
  };
  return packRecord(record, "", slot).record;
}
