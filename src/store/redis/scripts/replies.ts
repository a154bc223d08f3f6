/**
 * Turns the replies of scripts into outcomes of the domain. The heads of `scripts/*.lua` describe them under Returns.
 */
import { addDuration, type DurationMs, durationMs, epochMs, fencingToken } from "../../../base/units.ts";
import type { BeginCommand, BeginOutcome } from "../../../domain/begin.ts";
import type { CheckpointOutcome } from "../../../domain/checkpoint.ts";
import { type CompleteCommand, type CompleteOutcome, resultDiffers } from "../../../domain/complete.ts";
import type { ForgetOutcome } from "../../../domain/forget.ts";
import type { GetOutcome } from "../../../domain/get.ts";
import type { KeepOutcome } from "../../../domain/keep.ts";
import {
  type FinishedRecord,
  isFinished,
  type RecordAsOf,
  type RunningRecord,
  type StoredRecord,
} from "../../../domain/record.ts";
import type { ReleaseOutcome } from "../../../domain/release.ts";
import type { RenewOutcome } from "../../../domain/renew.ts";
import type { ResolveCommand, ResolveOutcome } from "../../../domain/resolve.ts";
import { withSmallBodyInline } from "../../../domain/result.ts";
import type { OutOfOrder } from "../../../domain/stream.ts";
import { dataViewOf } from "../../format/byte-writer.ts";
import { ByteReader, unpackFingerprint, unpackTrace } from "../../format/sections.ts";
import { damagedRecord } from "../../format/unpack-record.ts";
import {
  damagedReply,
  leaseLeftIn,
  nowIn,
  outcomeIn,
  type ReplyContext,
  readPresentRecord,
  readRecord,
  recordIn,
  requireTag,
  type StoreReply,
  storeReplyTag,
  type TaggedReply,
  uint64In,
} from "./reply-values.ts";

const INSTANT_BYTES = 6;
/** Length of the reply to a first attempt: its instant and its token. No other packed reply has this length. */
export const FIRST_START_BYTES = INSTANT_BYTES + 8;

const TWO_TO_32 = 2 ** 32;

/** Kinds of a packed reply to a Begin that starts nothing, by their first letter. */
const DUPLICATE_KINDS: Readonly<Record<string, string>> = {
  r: "replay",
  i: "in_progress",
  b: "backing_off",
  u: "unresolved",
  m: "mismatch",
};

/**
 * `first` is the record that was sent as that of a first attempt. It becomes part of the outcome if this one starts.
 */
export function beginOutcome(
  reply: StoreReply,
  context: ReplyContext,
  { retention }: BeginCommand,
  first: RunningRecord,
): BeginOutcome {
  if (Buffer.isBuffer(reply)) {
    if (reply.length === FIRST_START_BYTES) return readFirstStart(dataViewOf(reply), 0, retention.unresolved, first);
    const letter = reply.toString("latin1", 0, 1);
    return duplicateOutcome(DUPLICATE_KINDS[letter] ?? letter, readPacked(reply, context), context);
  }
  const kind = storeReplyTag(reply);
  if (kind === "started") {
    const { record, now } = readRecord(reply, context, 4);
    if (record.state !== "in_progress") throw damagedReply(context, `${kind} with a ${record.state} record`);
    return { kind, takeover: reply[2] === 1, resumed: reply[3] === 1, record, now };
  }
  if (isOutOfTurn(kind)) {
    const [, leaseLeftMs, expected, epoch] = reply;
    const numbers = { expectedSequence: uint64In(expected, context), streamEpoch: uint64In(epoch, context) };
    return { kind, ...numbers, leaseLeftMs: durationMs(Number(leaseLeftMs)) };
  }
  return duplicateOutcome(kind, readRecord(reply, context), context);
}

/** Reads a packed reply: the first letter of its kind, the instant, the record. */
function readPacked(reply: Buffer, context: ReplyContext): RecordAsOf {
  if (reply.length < 1 + INSTANT_BYTES) throw damagedReply(context, `a reply of ${reply.length} bytes`);
  const now = epochMs(reply.readUIntBE(1, INSTANT_BYTES));
  return { record: recordIn(reply.subarray(1 + INSTANT_BYTES), undefined, context), now };
}

function duplicateOutcome(kind: string, { record, now }: RecordAsOf, context: ReplyContext): BeginOutcome {
  if (record.state === "forgotten") throw damagedReply(context, `${kind} with a forgotten record`);
  switch (kind) {
    case "mismatch":
      return { kind, record, now };
    case "replay":
      if (isFinished(record)) return { kind, record, now };
      break;
    case "in_progress":
      if (record.state === "in_progress") return { kind, record, now };
      break;
    case "backing_off":
      if (record.state === "retryable") return { kind, record, now };
      break;
    case "unresolved":
      if (!isFinished(record)) return { kind, record, now };
      break;
  }
  throw damagedReply(context, `${kind} with a ${record.state} record`);
}

/** Reads the {@link FIRST_START_BYTES} at `at`, and completes `record` with them: 6 bytes of time and 8 of token. */
export function readFirstStart(
  replies: DataView,
  at: number,
  unresolved: DurationMs,
  record: { -readonly [Name in keyof RunningRecord]: RunningRecord[Name] },
): BeginOutcome & { readonly kind: "started" } {
  const now = epochMs(replies.getUint16(at) * TWO_TO_32 + replies.getUint32(at + 2));
  record.token = fencingToken(replies.getBigUint64(at + INSTANT_BYTES));
  record.createdAt = now;
  record.updatedAt = now;
  record.startedAt = now;
  record.leaseUntil = addDuration(now, record.leaseMs);
  record.expiresAt = addDuration(record.leaseUntil, unresolved);
  return { kind: "started", takeover: false, resumed: false, record, now };
}

function isOutOfTurn(kind: string): kind is OutOfOrder["kind"] {
  return kind === "stale" || kind === "gap" || kind === "conflict" || kind === "stream_busy";
}

export function completeOutcome(reply: StoreReply, context: ReplyContext, command: CompleteCommand): CompleteOutcome {
  if (Buffer.isBuffer(reply)) {
    const record = readFinishedRecord(reply, context, command);
    return { kind: "stored", late: false, restored: false, record, now: record.updatedAt };
  }
  const kind = storeReplyTag(reply);
  switch (kind) {
    case "stored":
    case "superseded": {
      const record = readEndedRecord(reply[4], context, command);
      if (kind === "superseded") return { kind, record, now: nowIn(reply) };
      return { kind, late: reply[2] === 1, restored: reply[3] === 1, record, now: nowIn(reply) };
    }
    case "already_stored": {
      const { record, now } = readPresentRecord(reply, context);
      return { kind, differs: differs(record, command), record, now };
    }
    case "fenced":
      return { kind, ...readRecord(reply, context) };
    case "not_found":
      return { kind };
    default:
      throw damagedReply(context, `complete returned ${kind}`);
  }
}

/** Flags in the packed reply to a Complete. */
const MAYBE_EXECUTED = 1;
const COMPACTS = 2;

/**
 * Puts a finished record together from the command and from a packed reply, which has what the caller does not know.
 */
function readFinishedRecord(
  reply: Buffer,
  { address, source }: ReplyContext,
  command: CompleteCommand,
): FinishedRecord {
  const { kind: state, token, result } = command;
  if (state === "retryable") throw damagedReply({ source }, "a retryable attempt that is finished");
  try {
    const parts = new ByteReader(reply, 0);
    const now = epochMs(parts.number(6));
    const resultUntil = epochMs(parts.number(6));
    const expiresAt = epochMs(parts.number(6));
    const createdAt = epochMs(parts.number(6));
    const retentionMs = durationMs(parts.number(6));
    const attempts = parts.number(4);
    const duplicates = parts.number(4);
    const marks = parts.number(1);
    const compaction = (marks & COMPACTS) === 0 ? undefined : "pending";
    const fingerprintBytes = parts.number(1);
    const traceBytes = parts.number(1);
    const ownerBytes = parts.number(2);
    const fingerprint = unpackFingerprint(parts.take(fingerprintBytes));
    const traceparent = unpackTrace(parts.take(traceBytes));
    const owner = parts.text(ownerBytes);
    const lastError = parts.rest().toString();
    return {
      state,
      address,
      token,
      attempts,
      maybeExecuted: (marks & MAYBE_EXECUTED) !== 0,
      createdAt,
      updatedAt: now,
      expiresAt,
      duplicates,
      fingerprint,
      traceparent,
      owner,
      retentionMs,
      lastError,
      finishedAt: now,
      resultUntil,
      result: result && (compaction || resultUntil === expiresAt) ? withSmallBodyInline(result) : result,
      compaction,
    };
  } catch (cause) {
    throw damagedRecord(source, cause);
  }
}

/** Reads the record that a completion has left. Its separate body is the caller's own, which is not sent back. */
function readEndedRecord(packed: TaggedReply[number] | undefined, context: ReplyContext, command: CompleteCommand) {
  const record = recordIn(packed, command.result?.body, context);
  if (!isFinished(record) && record.state !== "retryable") throw damagedReply(context, `stored as ${record.state}`);
  return record;
}

/**
 * True if a repeated completion has another result than the stored one. The domain compares them, not the script: equal
 * results can differ byte by byte if they were packed with different inline limits.
 */
function differs(record: Exclude<StoredRecord, { state: "forgotten" }>, command: CompleteCommand): boolean {
  if (isFinished(record)) return resultDiffers(record, command);
  return record.state === "in_progress" || record.endedBy !== "retryable";
}

export function renewOutcome(reply: StoreReply, context: ReplyContext): RenewOutcome {
  const tagged = requireTag(reply, context);
  const { kind } = outcomeIn(tagged, context, ["renewed", "fenced", "finished", "not_found"]);
  return kind === "renewed" ? { kind, leaseLeftMs: leaseLeftIn(tagged) } : { kind };
}

export function keepOutcome(reply: StoreReply, context: ReplyContext): KeepOutcome {
  return { kind: outcomeIn(requireTag(reply, context), context, ["kept", "skipped"]).kind };
}

export function checkpointOutcome(reply: StoreReply, context: ReplyContext): CheckpointOutcome {
  const tagged = requireTag(reply, context);
  const { kind } = outcomeIn(tagged, context, ["saved", "stale", "fenced", "finished", "not_found"]);
  return kind === "saved" || kind === "stale" ? { kind, leaseLeftMs: leaseLeftIn(tagged) } : { kind };
}

export function releaseOutcome(reply: StoreReply, context: ReplyContext): ReleaseOutcome {
  return outcomeIn(requireTag(reply, context), context, ["released", "fenced", "finished", "not_found"]);
}

export function resolveOutcome(reply: StoreReply, context: ReplyContext, command: ResolveCommand): ResolveOutcome {
  const tagged = requireTag(reply, context);
  const { kind } = outcomeIn(tagged, context, ["resolved", "in_progress", "finished", "fenced", "not_found"]);
  if (kind === "not_found") return { kind };
  if (kind !== "resolved") return { kind, ...readRecord(tagged, context) };
  return { kind, record: recordIn(tagged[2], command.result?.body, context), now: nowIn(tagged) };
}

export function forgetOutcome(reply: StoreReply, context: ReplyContext): ForgetOutcome {
  const tagged = requireTag(reply, context);
  const { kind } = outcomeIn(tagged, context, ["forgotten", "fenced", "not_found"]);
  if (kind === "fenced") return { kind, ...readPresentRecord(tagged, context) };
  return kind === "forgotten" && tagged.length > 1 ? { kind, wasLive: tagged[1] === 1 } : { kind };
}

export function wasErased(reply: StoreReply, context: ReplyContext): boolean {
  return outcomeIn(requireTag(reply, context), context, ["erased", "changed"]).kind === "erased";
}

export function getOutcome(reply: StoreReply, context: ReplyContext): GetOutcome {
  const tagged = requireTag(reply, context);
  const kind = storeReplyTag(tagged);
  if (kind === "not_found") return { kind };
  if (kind !== "found") throw damagedReply(context, `get returned ${kind}`);
  return { kind, ...readPresentRecord(tagged, context) };
}
