import { type DurationMs, timeLeft } from "../base/units.ts";
import { CAUSE_PREFIX } from "./cause.ts";
import type { Checkpoint, Decision, StoredRecord } from "./record.ts";
import {
  attemptNow,
  extendLease,
  findHeldAttempt,
  type NotHeld,
  type RenewCommand,
  renewReservation,
} from "./renew.ts";
import { recordNow, type TransitionContext } from "./transition-context.ts";

/** Saves an attempt's progress, and renews its lease. */
export interface CheckpointCommand extends Omit<RenewCommand, "endLease"> {
  readonly name: string;
  /** Increases with each checkpoint of a record. A step of 0 skips that order check. */
  readonly step: bigint;
  readonly data: Uint8Array;
}

export type CheckpointOutcome = { readonly kind: "saved" | "stale"; readonly leaseLeftMs: DurationMs } | NotHeld;

/** Decides one Checkpoint. A step below the saved one is `stale` and changes nothing; an equal step is saved. */
export function decideCheckpoint(
  record: StoredRecord | undefined,
  command: CheckpointCommand,
  context: TransitionContext,
): Decision<CheckpointOutcome> {
  // The clock can step back. `asOf` is never before the record's last change, and `now` also not before its stream's.
  const asOf = recordNow(record, context);
  const held = findHeldAttempt(record, command.token, asOf);
  if (held.kind !== "held") return { outcome: held };
  const before = held.record;
  const now = attemptNow(before, context, asOf);
  const renewal = extendLease(before, command, now);
  // An ordered attempt also renews the reservation of its sequence number, and is fenced if it has lost that.
  const reservation = renewReservation(renewal, context, now);
  if (reservation === "gone") return { outcome: { kind: "fenced" } };
  if (before.checkpoint !== undefined && isStale(command, before.checkpoint)) {
    return { outcome: { kind: "stale", leaseLeftMs: timeLeft(before.leaseUntil, now) } };
  }
  const checkpoint: Checkpoint = { name: command.name, step: command.step, data: command.data, savedAt: now };
  const write = { ...renewal, checkpoint };
  return { outcome: { kind: "saved", leaseLeftMs: timeLeft(write.leaseUntil, now) }, write, ...reservation };
}

/**
 * True if the new checkpoint must not replace the saved one. A checkpoint named with `CAUSE_PREFIX` only explains a
 * failure. If it replaced saved progress, the next attempt would repeat finished steps.
 */
function isStale({ name, step }: CheckpointCommand, saved: Checkpoint): boolean {
  if (name.startsWith(CAUSE_PREFIX) && !saved.name.startsWith(CAUSE_PREFIX)) return true;
  return step > 0n && step < saved.step;
}
