/**
 * Recognizes a retry as a duplicate even if an upgrade has changed its record's address. The old address is only read.
 * Other services or tenants may still write there, so only records without the owner mark count.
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

/** Stored in records, so it must never change. Earlier builds wrote the bare host name, which has no slash. */
const OWNER_MARK = "/proxy";

/** The `owner` of every record that the proxy writes, whether or not its address has changed. */
export const MARKED_OWNER = hostname().slice(0, 64) + OWNER_MARK;

/** A record without an owner cannot be attributed to an earlier build, so it counts as marked. */
export function isMarked(owner: string): boolean {
  return owner === "" || owner.endsWith(OWNER_MARK);
}

/** Wraps the store's `begin` so that it also checks what an earlier build stored at `oldAddress`. */
export function withOldAddress(store: IdempotencyStore, oldAddress: RecordAddress): Pick<IdempotencyStore, "begin"> {
  return {
    async begin(at, command, options) {
      const mode = oldAddress.stream === "" ? undefined : command.ordering?.mode;
      // Read the stream first: if another service has moved it with this event, its marked record is then visible.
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

/** The outcome of a Begin on a finished, running or held record; undefined if another attempt may start. */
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

/** Starts an unknown stream at the old stream's position. Returns an outcome while that position may still change. */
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
  // Neither call moves a stream back if another sidecar was faster. Only Advance keeps the tiebreak.
  if (mode === "last_write_wins") {
    await sequences.advance(at, { mode, sequence: last, expected: 0n, epoch, tiebreak, attemptId: "" });
  } else await sequences.reset(at, { expectedLast: undefined, to: last, epoch, onlyKnown: false });
  return undefined;
}
