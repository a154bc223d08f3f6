/** The losses that a store knows of: how they are stored beside the records, and how operators see them. */
import { type DurationMs, type EpochMs, epochUs, toEpochMs } from "../base/units.ts";
import type { Loss } from "../domain/loss.ts";
import type { GapWindow, StoreStatus } from "./port.ts";

/** Code of the warning about lost data. */
export const DATA_LOST = "DATA_LOST";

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
    const found = JSON.parse(text) as ReadonlyArray<Record<keyof Loss, unknown>>; // checked by the constructors
    return found.map(({ from, to, what }) => ({
      from: epochUs(Number(from)),
      to: epochUs(Number(to)),
      what: String(what),
    }));
  } catch {
    return [];
  }
}

/** Drops the losses that ended so long ago that a late Complete can no longer restore a record from them. */
export function relevantLosses(losses: readonly Loss[], now: EpochMs, retentionMax: DurationMs): readonly Loss[] {
  return losses.filter(({ to }) => toEpochMs(to) + retentionMax >= now);
}

/** The gap windows of the detected losses, and a warning about the latest one. */
export function lossReport(losses: readonly Loss[], shard: string): Pick<StoreStatus, "gaps" | "warnings"> {
  const noticed = losses.filter(({ what }) => what !== "");
  const gaps = noticed.map(({ from, to }): GapWindow => ({ shard, from: toEpochMs(from), to: toEpochMs(to) }));
  const warnings = noticed.slice(-1).map(({ what, to }) => {
    return { code: DATA_LOST, message: `shard ${shard}: ${what}`, since: toEpochMs(to) };
  });
  return { gaps, warnings };
}
