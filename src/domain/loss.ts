import type { EpochUs, FencingToken } from "../base/units.ts";

/**
 * A period in which a store may have lost acknowledged writes, including both `from` and `to`. Fencing tokens are
 * timestamps of the same clock, so a token in the period marks an attempt that may be lost.
 */
export interface Loss {
  /** Start of the period; 0 for everything that was ever written. */
  readonly from: EpochUs;
  readonly to: EpochUs;
  /**
   * A short description for operators. It is empty if the period is only the time before this store's data began, so
   * that no loss was detected.
   */
  readonly what: string;
}

/** Maximum number of detected losses that are kept. Each Complete of an unknown attempt reads all of them. */
export const LOSSES_MAX = 16;

/** True if the attempt with this token may have been lost. */
export function isLost(losses: readonly Loss[], token: FencingToken): boolean {
  return losses.some(({ from, to }) => from <= token && token <= to);
}

/**
 * Adds a loss. Overlapping losses are merged, because several processes detect the same one. If there are too many, the
 * two oldest are merged with the time between them, because overstating a loss is the safe side.
 */
export function withLoss(losses: readonly Loss[], loss: Loss): readonly Loss[] {
  const all = [...losses, loss].sort((a, b) => a.from - b.from);
  const unnoticed = mergeOverlapping(all.filter(({ what }) => what === ""));
  const noticed = mergeOverlapping(all.filter(({ what }) => what !== ""));
  while (noticed.length > LOSSES_MAX) noticed.splice(0, 2, mergeTwo(...(noticed as [Loss, Loss])));
  return [...unnoticed, ...noticed];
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

/** Merges two losses, of which `a` starts first. The description is that of the one that ended last. */
function mergeTwo(a: Loss, b: Loss): Loss {
  const last = a.to > b.to ? a : b;
  return { ...last, from: a.from };
}
