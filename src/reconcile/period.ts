/** The time that an export covers. Only for that time does a missing row mean that nothing happened. */
import { exactUtcText } from "../base/clock.ts";
import { parseTimestamp } from "../base/timestamp.ts";
import type { Seen } from "./bulk.ts";

/** Allows for clocks that differ, and for a request that reached the provider after its attempt's lease had ended. */
export const MARGIN_MS_DEFAULT = 5 * 60_000;

/** In milliseconds since 1970. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

/** Reads `FROM..TO`. @returns the period, or what is wrong with the text */
export function parsePeriod(text: string, now: number): Period | string {
  const [from, to, ...more] = text.split("..").map(parseTime);
  if (from === undefined || to === undefined || more.length > 0) {
    return "It must be two times with the export's time zone, such as 2026-11-30T00:00Z..2026-12-01T06:00+01:00.";
  }
  if (from >= to) return "The period must start before it ends.";
  return to > now
    ? "The period ends in the future. End it at the time up to which the export is complete."
    : { from, to };
}

function parseTime(text: string): number | undefined {
  const time = parseTimestamp(text.trim());
  return time?.hasZone ? time.ms : undefined;
}

/** The exact period, as `parsePeriod` reads it. A command with a wider period could release more records. */
export function periodText({ from, to }: Period): string {
  return `${exactUtcText(from)}..${exactUtcText(to)}`;
}

/** The shortest period of whole seconds that contains the given one. */
export function inWholeSeconds({ from, to }: Period): Period {
  return { from: Math.floor(from / 1000) * 1000, to: Math.ceil(to / 1000) * 1000 };
}

/** When the latest of GetServerInfo's gap windows ended, in milliseconds since 1970; 0 if there is none. */
export function lastLossOf(gapWindows: readonly { readonly noticedAt?: string | undefined }[]): number {
  return Math.max(0, ...gapWindows.map(({ noticedAt = "" }) => Date.parse(noticedAt) || 0));
}

/**
 * The period that an export must cover to have every request of the record. A restored record does not show the
 * attempts that were lost, so the period reaches at least until `lostUntil`.
 */
export function periodOf({ createdAt, activeUntil }: Seen, marginMs: number, lostUntil: number): Period {
  return { from: Date.parse(createdAt) - marginMs, to: Math.max(Date.parse(activeUntil), lostUntil) + marginMs };
}
