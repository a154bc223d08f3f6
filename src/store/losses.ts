/** Stores and reports losses: the periods in which a store may have lost acknowledged writes. */
import { type DurationMs, type EpochMs, epochUs, toEpochMs } from "../base/units.ts";
import type { Loss } from "../domain/loss.ts";
import type { GapWindow, StoreStatus } from "./port.ts";

/** Code of the warning about lost data. */
export const DATA_LOST = "DATA_LOST";

/** How long a closing store may take to look for a loss and record it, ms. It covers a reconnection's backoff. */
export const LOSS_CHECK_MS = 3000;

/**
 * Writes the losses as JSON, so that people can read them too. `scripts/lib/may-be-lost.lua` depends on this exact
 * form.
 */
export function writeLosses(losses: readonly Loss[]): string {
  return JSON.stringify(losses.map(({ from, to, what }) => ({ from, to, what })));
}

/** Reads what {@link writeLosses} wrote; empty if the string is not such a list. */
export function readLosses(text: string): readonly Loss[] {
  try {
    const found = JSON.parse(text) as ReadonlyArray<Record<keyof Loss, unknown>>; // the values are validated below
    return found.map(({ from, to, what }) => ({
      from: epochUs(Number(from)),
      to: epochUs(Number(to)),
      what: String(what),
    }));
  } catch {
    return [];
  }
}

/**
 * A late Complete can recreate a lost record, but only within `retentionMax` of its Begin. This drops the losses that
 * ended longer ago than that.
 */
export function relevantLosses(losses: readonly Loss[], now: EpochMs, retentionMax: DurationMs): readonly Loss[] {
  return losses.filter(({ to }) => toEpochMs(to) + retentionMax >= now);
}

/**
 * The gap windows of the detected losses, and a warning about the latest one. `what` is a loss's description. If it is
 * empty, the period is only the time before the store's data begins, which is not reported.
 */
export function lossReport(losses: readonly Loss[], shard: string): Pick<StoreStatus, "gaps" | "warnings"> {
  const detected = losses.filter(({ what }) => what !== "");
  const gaps = detected.map(({ from, to }): GapWindow => ({ shard, from: toEpochMs(from), to: toEpochMs(to) }));
  const warnings = detected.slice(-1).map(({ what, to }) => {
    return { code: DATA_LOST, message: `shard ${shard}: ${what}`, since: toEpochMs(to) };
  });
  return { gaps, warnings };
}
