import { InvalidArgumentError } from "commander";
import { TOMBSTONE_MS_MAX } from "../../../base/limits.ts";
import { trimInput } from "../../../config/input-schema.ts";
import { duration } from "../../../config/values.ts";

const TIME = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?) ?(Z|[+-]\d\d:?\d\d)?)?$/i;

/**
 * Reads an ISO 8601 date or time, which is local unless it has a zone, or a duration before `now`.
 * @returns milliseconds since 1970, above 0 because the API reads 0 as no bound
 */
export function parseTime(given: string, now: number): number {
  const text = trimInput(given);
  const ago = /\d\D+$/.test(text) ? duration({ min: 1, max: TOMBSTONE_MS_MAX }).safeParse(text).data : undefined;
  const time = ago === undefined ? parseIso(text) : now - ago;
  if (time > 0) return time;
  throw new InvalidArgumentError(
    "It must be a time after 1970, such as 2026-03-01 or 2026-03-01T14:00Z, or a duration of up to 365d, such as 2h.",
  );
}

/** NaN if the text is invalid. */
function parseIso(text: string): number {
  const [, year, month, day, time = "00:00", zone = ""] = TIME.exec(text) ?? [];
  // Date.parse reads February 30 as a day in March.
  const monthDays = (Date.UTC(Number(year), Number(month)) - Date.UTC(Number(year), Number(month) - 1)) / 86_400_000;
  return Number(day) <= monthDays ? Date.parse(`${year}-${month}-${day}T${time}${zone.toUpperCase()}`) : Number.NaN;
}
