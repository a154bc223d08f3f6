/**
 * Reads the records and streams of the guard and webhooks that the two early builds of 0.1.0 stored at other addresses,
 * so that a retry is still a duplicate. They cannot be migrated, because a finished record does not store its address.
 * The old address is only read, never written. A new store needs the read too: a merge can add such records at any
 * time, and a running sidecar would learn of that too late.
 *
 * The old address may now be the current address of another service or tenant, whose records must be ignored. To
 * distinguish them, every later build adds a mark to a record's `owner`.
 */
import { hostname } from "node:os";
import type { RecordAddress } from "../domain/address.ts";
import type { BeginCommand, BeginOutcome } from "../domain/begin.ts";
import { sameFingerprint } from "../domain/fingerprint.ts";
import type { GetOutcome } from "../domain/get.ts";
import { isFinished, isLive } from "../domain/record.ts";
import type { OrderingMode, OutOfOrder } from "../domain/stream.ts";
import type { StreamStatus } from "../domain/stream-status.ts";
import type { IdempotencyStore, SequenceStore } from "../store/port.ts";

/**
 * The suffix that marks an `owner`. It is stored in records, so it must never change. Earlier versions wrote the bare
 * host name, which has no slash.
 */
const OWNER_MARK = "/proxy";

/** The `owner` of every record that the proxy writes, whether or not its address has changed. */
export const MARKED_OWNER = hostname().slice(0, 64) + OWNER_MARK;

/** A record without an owner cannot be attributed to an earlier version, so it counts as marked. */
export function isMarked(owner: string): boolean {
  return owner === "" || owner.endsWith(OWNER_MARK);
}

/** Wraps the store's `begin` so that it also checks what an earlier version stored at `oldAddress`. */
export function withOldAddress(store: IdempotencyStore, oldAddress: RecordAddress): Pick<IdempotencyStore, "begin"> {
  return {
    async begin(at, command, options) {
      const mode = oldAddress.stream === "" ? undefined : command.ordering?.mode;
      // Read the old stream before the old record. Another service may use the old address, and may have advanced the
      // old stream with this same event. If the first read sees that advance, the second read is sure to find that
      // service's marked record. The old stream's position is then not copied to the new stream.
      const oldStream = mode && (await store.sequences.read(oldAddress));
      const found = await store.get(oldAddress);
      if (found.kind === "found" && isMarked(found.record.owner)) return store.begin(at, command, options);
      const matches = found.kind === "found" && sameFingerprint(found.record.fingerprint, command.fingerprints);
      const duplicate = matches ? duplicateOutcome(found, command) : undefined;
      if (duplicate !== undefined) return duplicate;
      const busy = mode && oldStream && (await inheritPosition(store.sequences, at, oldStream, mode));
      if (busy !== undefined) return busy;
      const outcome = await store.begin(at, command, options);
      if (!matches || outcome.kind !== "started") return outcome;
      return { ...outcome, record: { ...outcome.record, attempts: outcome.record.attempts + found.record.attempts } };
    },
  };
}

/** The outcome of a Begin on the record at the old address; undefined if another attempt may start. */
function duplicateOutcome(
  { record, now }: Extract<GetOutcome, { kind: "found" }>,
  command: BeginCommand,
): BeginOutcome | undefined {
  if (isFinished(record)) return { kind: "replay", record, now };
  if (record.state === "retryable") return undefined;
  if (record.state === "in_progress") {
    if (isLive(record, now)) return { kind: "in_progress", record, now };
    if (record.lapsePolicy === "take_over" && command.lapsePolicy === "take_over") return undefined;
  }
  return { kind: "unresolved", record, now };
}

/**
 * If the new stream is not stored yet, starts it at the old stream's position. Returns `stream_busy` instead while an
 * attempt is running in the old stream, because the position may still change.
 */
async function inheritPosition(
  sequences: SequenceStore,
  at: RecordAddress,
  { last, epoch, tiebreak, reservation }: StreamStatus,
  mode: OrderingMode,
): Promise<OutOfOrder | undefined> {
  if ((await sequences.read(at)) !== undefined) return undefined;
  if (reservation !== undefined && reservation.leaseLeftMs > 0) {
    const { leaseLeftMs } = reservation;
    return { kind: "stream_busy", expectedSequence: last + 1n, streamEpoch: epoch, leaseLeftMs };
  }
  if (last < 0n) return undefined;
  // Neither call moves the new stream back if another sidecar has created it meanwhile. `last_write_wins` needs
  // Advance, because Reset cannot set the tiebreak.
  if (mode === "last_write_wins") {
    await sequences.advance(at, { mode, sequence: last, expected: 0n, epoch, tiebreak, attemptId: "" });
  } else await sequences.reset(at, { expectedLast: undefined, to: last, epoch, onlyKnown: false });
  return undefined;
}
