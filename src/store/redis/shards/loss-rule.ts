/**
 * Decides which of this process's acknowledged writes a shard has lost, and whether the shard's gap windows cover them.
 * decide-state.ts uses the first result if the shard still has the data that this process served, and the second if
 * another sidecar has recorded a loss since.
 *
 * Each write has a number, its time in µs. A shard stores the number of each sidecar's last write. A failover or a
 * restart loses only the newest writes, so if a sidecar's write has survived, all its earlier ones have too.
 */
import { type EpochMs, epochMs } from "../../../base/units.ts";
import type { Loss } from "../../../domain/loss.ts";
import type { LastWrites } from "./last-writes.ts";

/** A write number further ahead of the server's clock follows a high token, and is not the write's time, ms. */
const AHEAD_MS_MAX = 5000;

/** The numbers of this process's writes to the shard. */
export interface OwnWrites {
  /** The last one that the shard has; 0 if it has none. */
  readonly own: number;
  /** The one that followed `own`. If that is no longer known, this is lower, but never below `own`. */
  readonly next: number;
  /** The last one that was acknowledged before the shard was read; 0 if there is none. */
  readonly lastWrite: number;
}

/**
 * `intact`: no write of this process is missing. Otherwise any sidecar's writes may be missing since:
 * - `since_own_write`: the last surviving write of this process.
 * - `since_other_write`: a later surviving write of another sidecar.
 * - `since_first_lost`: the first lost write of this process.
 */
export type MissingWrites =
  | { readonly kind: "intact"; readonly since?: undefined }
  | { readonly kind: "since_own_write" | "since_other_write" | "since_first_lost"; readonly since: EpochMs };

/** Decides whether writes are missing, and finds the latest time up to which the shard is known to be complete. */
export function decideMissingWrites(writes: OwnWrites, stored: Pick<LastWrites, "before" | "latest">): MissingWrites {
  const { own, next, lastWrite } = writes;
  if (own >= lastWrite) return { kind: "intact" };
  // A write with a higher number than our last one was made after the loss, and proves nothing. `before` is preferred,
  // because `latest` also counts the writes since the server was started or replaced.
  const survivor = [stored.before, stored.latest].find((number) => number > 0 && number <= lastWrite) ?? own;
  if (survivor <= own) return { kind: "since_own_write", since: timeOf(own) };
  if (survivor < next) return { kind: "since_other_write", since: timeOf(survivor) };
  // Behind a proxy or without a run id, the survivor can be a write to the new server, made while we used the old one.
  return { kind: "since_first_lost", since: timeOf(next) };
}

/** A gap window that this process has to record. It ends when it is recorded. */
export interface UnrecordedWindow {
  /** 0 if it is unknown. */
  readonly from: EpochMs;
  /** True if the loss came after the last stored window, so that no operator has accepted it. */
  readonly isNew: boolean;
}

/**
 * Nothing has to be recorded:
 * - `intact`: no write of this process is missing.
 * - `covered`: one stored window contains all its lost writes.
 *
 * A window has to be recorded:
 * - `window_lost`: another failover has lost the record of a loss, so the start of that loss is unknown.
 * - `before_window`: a lost write is older than the last window, whose sidecar did not know of that write.
 * - `after_window`: the old master acknowledged a write after the loss was recorded on the new one.
 * - `ahead_of_clock`: a lost write's number is after the last window, but does not show when the write was made.
 */
export type Coverage =
  | { readonly kind: "intact" | "covered"; readonly unrecorded?: undefined }
  | {
      readonly kind: "window_lost" | "before_window" | "after_window" | "ahead_of_clock";
      readonly unrecorded: UnrecordedWindow;
    };

export interface CoverageContext {
  /** The shard's list of losses, the oldest first. */
  readonly losses: readonly Loss[];
  /** The end of the last gap window when this process last served the shard, ms; 0 if it had none. */
  readonly lastGapEnd: number;
  /** The server's time. */
  readonly now: EpochMs;
}

/** Decides whether the gap windows that other sidecars have stored cover all that this process knows to be lost. */
export function decideCoverage({ own, next, lastWrite }: OwnWrites, context: CoverageContext): Coverage {
  // An entry without a description is only the time before the shard's data begins, which is not reported as a gap.
  const windows = context.losses.filter(({ what }) => what !== "");
  const last = windows.at(-1);
  if (last === undefined || timeOf(last.to) < context.lastGapEnd) {
    return { kind: "window_lost", unrecorded: { from: epochMs(0), isNew: true } };
  }
  if (own >= lastWrite) return { kind: "intact" };
  // A restored store has no write numbers, although it has the writes from before its window.
  const firstLost = own === 0 ? last.from : next;
  if (windows.some(({ from, to }) => from <= firstLost && lastWrite <= to)) return { kind: "covered" };
  const from = timeOf(Math.min(firstLost, last.from));
  if (lastWrite <= last.to) return { kind: "before_window", unrecorded: { from, isNew: false } };
  if (timeOf(lastWrite) > context.now + AHEAD_MS_MAX) {
    return { kind: "ahead_of_clock", unrecorded: { from, isNew: false } };
  }
  return { kind: "after_window", unrecorded: { from, isNew: true } };
}

function timeOf(number: number): EpochMs {
  return epochMs(Math.floor(number / 1000));
}
