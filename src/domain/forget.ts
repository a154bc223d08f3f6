import { addDuration, type DurationMs, type EpochMs, type FencingToken } from "../base/units.ts";
import type { AuditWrite } from "./operator/audit.ts";
import {
  type Decision,
  type FinishedRecord,
  type ForgottenRecord,
  isFinished,
  isLive,
  isPresent,
  type RecordAsOf,
  type StoredRecord,
  type UnfinishedRecord,
} from "./record.ts";
import { releaseReservation } from "./stream.ts";
import { mintToken, recordNow, requireStream, type TransitionContext } from "./transition-context.ts";

export interface ForgetCommand {
  /**
   * How long the store remembers that the record was forgotten, ms. Meanwhile it rejects a late Complete of an old
   * attempt, which could otherwise create the record again.
   */
  readonly fenceMs: DurationMs;
  /** Forgets only if the record still has this token, which the operator saw; 0 or absent for any token. */
  readonly token?: FencingToken;
  /**
   * Does not forget a finished record. Its attempt may have finished, with the same token, after the operator read it.
   */
  readonly onlyUnfinished?: boolean;
  /** Does not forget a record with a live lease. A lapsed attempt may have renewed its lease, with the same token. */
  readonly unlessLive?: boolean;
  /** Forgets only if the record's last change still has this time, which the operator saw; absent for any time. */
  readonly seenUpdatedAt?: EpochMs | undefined;
  /** Adds `wasLive` to the outcome. */
  readonly reportWasLive?: boolean;
  /** The audit log entry, stored atomically with the change. With `reportWasLive`, only if an attempt was live. */
  readonly audit?: AuditWrite | undefined;
}

export type ForgetOutcome =
  /** `wasLive` is true if a running attempt lost its lease. */
  | { readonly kind: "forgotten"; readonly wasLive?: boolean }
  | { readonly kind: "not_found" }
  /** A condition of the command does not hold, so nothing was changed. */
  | ({ readonly kind: "fenced" } & RecordAsOf<UnfinishedRecord | FinishedRecord>);

/** Decides one Forget. The next Begin starts a first attempt, and the calls of a running attempt are rejected. */
export function decideForget(
  record: StoredRecord | undefined,
  command: ForgetCommand,
  context: TransitionContext,
): Decision<ForgetOutcome> {
  const now = recordNow(record, context);
  if (!isPresent(record, now)) return { outcome: { kind: "not_found" } };
  const { token: seenToken, seenUpdatedAt = record.updatedAt } = command;
  const hasChanged = (Boolean(seenToken) && seenToken !== record.token) || seenUpdatedAt !== record.updatedAt;
  const wasLive = record.state === "in_progress" && isLive(record, now);
  if (hasChanged || (command.onlyUnfinished && isFinished(record)) || (command.unlessLive && wasLive)) {
    return { outcome: { kind: "fenced", record, now } };
  }
  const token = mintToken(record, context);
  const write: ForgottenRecord = {
    state: "forgotten",
    address: record.address,
    token,
    attempts: 0,
    maybeExecuted: false,
    createdAt: record.createdAt,
    updatedAt: now,
    expiresAt: addDuration(now, command.fenceMs),
    duplicates: 0,
    fingerprint: undefined,
    traceparent: "",
    owner: "",
    retentionMs: record.retentionMs,
    lastError: "",
  };
  const live = command.reportWasLive ? { wasLive } : {};
  const ordering = "ordering" in record ? record.ordering : undefined;
  const released =
    ordering && releaseReservation(requireStream(context), { ordering, token: record.token }, false, now);
  return {
    outcome: { kind: "forgotten", ...live },
    write,
    lastToken: token,
    audit: command.reportWasLive && !wasLive ? undefined : command.audit,
    ...(released?.stream && { stream: released.stream }),
  };
}

/**
 * True if the command has a condition. Checking it needs a readable record, so a corrupt record can only be forgotten
 * by a command without conditions.
 */
export function isConditional({ token, onlyUnfinished, unlessLive, seenUpdatedAt }: ForgetCommand): boolean {
  return Boolean(token || onlyUnfinished || unlessLive) || seenUpdatedAt !== undefined;
}
