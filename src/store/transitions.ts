/** The record and stream calls of every store that decides their outcomes in TypeScript. Redis decides in Lua. */
import { type DurationMs, durationMs, type EpochMs, epochMs, fencingToken } from "../base/units.ts";
import type { RecordAddress, StreamAddress } from "../domain/address.ts";
import { decideAdvance, type StreamDecision } from "../domain/advance.ts";
import { type BeginCommand, decideBegin } from "../domain/begin.ts";
import { type CheckpointCommand, decideCheckpoint } from "../domain/checkpoint.ts";
import { type CompleteCommand, decideComplete } from "../domain/complete.ts";
import { decideErase } from "../domain/erase.ts";
import { decideForget, type ForgetCommand, isConditional } from "../domain/forget.ts";
import { decideGet } from "../domain/get.ts";
import { decideKeep } from "../domain/keep.ts";
import { decideKeepResult } from "../domain/keep-result.ts";
import { type Decision, isFinished, type Retention, type StoredRecord } from "../domain/record.ts";
import { decideRelease, type ReleaseCommand } from "../domain/release.ts";
import { decideRenew, type RenewCommand } from "../domain/renew.ts";
import { decideReset } from "../domain/reset.ts";
import { decideResolve, type ResolveCommand } from "../domain/resolve.ts";
import type { Stream } from "../domain/stream.ts";
import { streamStatus } from "../domain/stream-status.ts";
import type { TransitionContext } from "../domain/transition-context.ts";
import type { SequenceStore, StoreCall, StoreCallOptions } from "./port.ts";

/** One call on a record. */
export interface Transition<Outcome> {
  /** Computes the outcome and the writes. It is pure, so a store may call it again after a write conflict. */
  readonly decide: (record: StoredRecord | undefined, context: TransitionContext) => Decision<Outcome>;
  /** Set by Begin, so that a store can predict when the record will expire. */
  readonly retention?: Retention;
  /**
   * Set by Forget, which must work even if the record's stream is corrupt. With `readable`, the record itself must be
   * intact. With `anything`, it may be corrupt too.
   */
  readonly forgets?: "readable" | "anything";
  readonly notifyWhenEnded?: boolean | undefined;
  /**
   * The kind of outcome that tells a retry that the first call's write succeeded. Before the store returns this
   * outcome, it must make that write durable, because the first call may have failed between writing and syncing.
   */
  readonly acknowledges?: string;
}

/** One call on a stream. */
export interface StreamTransition<Outcome> {
  /** Computes the outcome and the stream to store. It is pure, so a store may call it again. */
  readonly decide: (stream: Stream | undefined, now: EpochMs) => StreamDecision<Outcome>;
  /** If true, a corrupt stream is treated as missing and is overwritten. */
  readonly overwrites?: boolean;
  /** Returns true for an outcome that confirms an earlier write. See {@link Transition.acknowledges}. */
  readonly acknowledges?: (outcome: Outcome) => boolean;
}

/** A subclass implements two atomic operations, `record` and `stream`. Each reads, calls `decide`, and writes. */
export abstract class TransitionStore {
  protected abstract record<Outcome extends { readonly kind: string }>(
    at: RecordAddress,
    transition: Transition<Outcome>,
  ): Promise<Outcome>;

  protected abstract stream<Outcome>(at: StreamAddress, transition: StreamTransition<Outcome>): Promise<Outcome>;

  readonly sequences: SequenceStore = {
    advance: (at, command) =>
      this.stream(at, {
        decide: (stream, now) => decideAdvance(stream, command, now),
        acknowledges: ({ kind }) => kind === "advanced",
      }),
    reset: (at, command) => {
      const overwrites = command.expectedLast === undefined && !command.onlyKnown;
      return this.stream(at, { decide: (stream, now) => decideReset(stream, command, now), overwrites });
    },
    read: (at) => this.stream(at, { decide: (stream, now) => ({ outcome: streamStatus(stream, now) }) }),
  };

  begin(at: RecordAddress, command: BeginCommand, { isRepeat, notifyWhenEnded }: StoreCallOptions = {}) {
    return this.record(at, {
      decide: (record, context) => {
        const decision = decideBegin(record, at, command, context);
        return isRepeat ? { ...decision, duplicate: false } : decision;
      },
      retention: command.retention,
      notifyWhenEnded,
      acknowledges: "started",
    });
  }

  complete(at: RecordAddress, command: CompleteCommand) {
    return this.record(at, {
      decide: (record, context) => decideComplete(record, at, command, context),
      acknowledges: "already_stored",
    });
  }

  beginMany(calls: ReadonlyArray<StoreCall<BeginCommand>>) {
    return Promise.allSettled(calls.map(({ at, command }) => this.begin(at, command)));
  }

  completeMany(calls: ReadonlyArray<StoreCall<CompleteCommand>>) {
    return Promise.allSettled(calls.map(({ at, command }) => this.complete(at, command)));
  }

  renew(at: RecordAddress, command: RenewCommand) {
    return this.record(at, { decide: (record, context) => decideRenew(record, command, context) });
  }

  checkpoint(at: RecordAddress, command: CheckpointCommand) {
    return this.record(at, {
      decide: (record, context) => decideCheckpoint(record, command, context),
      acknowledges: "stale",
    });
  }

  release(at: RecordAddress, command: ReleaseCommand) {
    return this.record(at, {
      decide: (record, context) => decideRelease(record, command, context),
      acknowledges: "released",
    });
  }

  resolve(at: RecordAddress, command: ResolveCommand) {
    return this.record(at, { decide: (record, context) => decideResolve(record, command, context) });
  }

  forget(at: RecordAddress, command: ForgetCommand) {
    const forgets = isConditional(command) ? "readable" : "anything";
    return this.record(at, { decide: (record, context) => decideForget(record, command, context), forgets });
  }

  erase(at: RecordAddress) {
    return this.record(at, { decide: decideErase });
  }

  keep(at: RecordAddress) {
    return this.record(at, { decide: decideKeep });
  }

  async keepResult(at: RecordAddress, forMs: DurationMs) {
    const found = await this.get(at);
    if (found.kind !== "found" || !isFinished(found.record)) return { kind: "skipped" } as const;
    const command = { forMs, seen: found.record };
    return this.record(at, { decide: (record, context) => decideKeepResult(record, command, context) });
  }

  get(at: RecordAddress, { notifyWhenEnded }: StoreCallOptions = {}) {
    return this.record(at, { decide: (record, context) => ({ outcome: decideGet(record, context) }), notifyWhenEnded });
  }
}

/**
 * Replaces a corrupt record, so that Forget can be applied to it. It belongs to no attempt, and its token is lower than
 * every other.
 */
export function placeholderForDamaged(address: RecordAddress): StoredRecord {
  return {
    state: "dead_lettered",
    address,
    token: fencingToken(0n),
    attempts: 0,
    maybeExecuted: false,
    createdAt: epochMs(0),
    updatedAt: epochMs(0),
    expiresAt: epochMs(Number.MAX_SAFE_INTEGER),
    duplicates: 0,
    fingerprint: undefined,
    traceparent: "",
    owner: "",
    retentionMs: durationMs(0),
    lastError: "",
    endedBy: "lapsed",
    ordering: undefined,
    checkpoint: undefined,
  };
}
