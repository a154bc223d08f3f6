import type { EpochUs, FencingToken } from "../base/units.ts";

/**
 * A period in which a store may have lost acknowledged writes, including both `from` and `to`. A fencing token is the
 * store's time in µs at the start of its attempt, so an attempt whose token lies in the period may have been lost.
 */
export interface Loss {
  /** Start of the period; 0 if any write before `to` may be lost. */
  readonly from: EpochUs;
  readonly to: EpochUs;
  /**
   * Describes the detected loss for operators. The field's name is part of the stored format.
   *
   * An empty description marks a period in which no loss was detected: the time before the store's data begins. A new
   * store cannot tell whether it replaces an earlier one whose data is gone.
   */
  readonly what: string;
}

/**
 * Maximum number of detected losses that are kept. The list must stay short, because it is searched for every Complete
 * whose token matches no stored attempt.
 */
export const LOSSES_MAX = 16;

/** True if the attempt with this token may have been lost. */
export function isLost(losses: readonly Loss[], token: FencingToken): boolean {
  return losses.some(({ from, to }) => from <= token && token <= to);
}

/**
 * Adds a loss. Overlapping losses are merged, because several processes may report the same loss. Above the maximum,
 * the two oldest detected losses become one period that also covers the time between them. That overstates the loss,
 * which is safer than dropping a part of it.
 */
export function withLoss(losses: readonly Loss[], loss: Loss): readonly Loss[] {
  const all = [...losses, loss].sort((a, b) => a.from - b.from);
  const undetected = mergeOverlapping(all.filter(({ what }) => what === ""));
  const detected = mergeOverlapping(all.filter(({ what }) => what !== ""));
  while (detected.length > LOSSES_MAX) detected.splice(0, 2, mergeTwo(...(detected as [Loss, Loss])));
  return [...undetected, ...detected];
}

/** Merges losses that overlap. They must be sorted by their start. */
function mergeOverlapping(losses: readonly Loss[]): Loss[] {
  const merged: Loss[] = [];
  for (const next of losses) {
    const before = merged.at(-1);
    if (before === undefined || next.from > before.to) merged.push(next);
    else merged.splice(-1, 1, mergeTwo(before, next));
  }
  return merged;
}

/** Merges two losses, of which `a` starts first. The result has the description of the loss that ends later. */
function mergeTwo(a: Loss, b: Loss): Loss {
  const last = a.to > b.to ? a : b;
  return { ...last, from: a.from };
}
