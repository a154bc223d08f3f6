import { addDuration, type FencingToken } from "../base/units.ts";
import { endedAttemptFields } from "./complete.ts";
import { type Decision, isPresent, type Retention, retryableRetention, type StoredRecord } from "./record.ts";
import { findHeldAttempt, type NotHeld } from "./renew.ts";
import { releaseReservation } from "./stream.ts";
import { recordNow, requireStream, type TransitionContext } from "./transition-context.ts";

export interface ReleaseCommand {
  readonly token: FencingToken;
  readonly retention: Retention;
}

export type ReleaseOutcome = { readonly kind: "released" } | NotHeld;

/** Decides one Release. The attempt ends without having run its effect, and does not count toward `attempts`. */
export function decideRelease(
  record: StoredRecord | undefined,
  command: ReleaseCommand,
  context: TransitionContext,
): Decision<ReleaseOutcome> {
  const now = recordNow(record, context);
  if (isPresent(record, now) && record.state === "retryable" && record.token === command.token) {
    return { outcome: { kind: record.endedBy === "released" ? "released" : "finished" } };
  }
  const held = findHeldAttempt(record, command.token, now);
  if (held.kind !== "held") return { outcome: held };
  const write = {
    ...endedAttemptFields(held.record),
    endedBy: "released",
    attempts: held.record.attempts - 1,
    retryAt: now,
    updatedAt: now,
    expiresAt: addDuration(now, retryableRetention(held.record, command.retention)),
  } as const;
  const { ordering, token } = held.record;
  const released = ordering && releaseReservation(requireStream(context), { ordering, token }, false, now);
  return { outcome: { kind: "released" }, write, ...(released?.stream && { stream: released.stream }) };
}
