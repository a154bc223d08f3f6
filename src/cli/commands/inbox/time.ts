import { InvalidArgumentError } from "commander";
import { TOMBSTONE_MS_MAX } from "../../../base/limits.ts";
import { parseTimestamp } from "../../../base/timestamp.ts";
import { trimInput } from "../../../config/input-schema.ts";
import { duration } from "../../../config/values.ts";

/**
 * Reads an ISO 8601 date or time, which is local unless it has a zone, or a duration before `now`.
 * @returns milliseconds since 1970, above 0 because the API reads 0 as no bound
 */
export function parseTime(given: string, now: number): number {
  const text = trimInput(given);
  const ago = /\d\D+$/.test(text) ? duration({ min: 1, max: TOMBSTONE_MS_MAX }).safeParse(text).data : undefined;
  const time = ago === undefined ? (parseTimestamp(text)?.ms ?? 0) : now - ago;
  if (time > 0) return time;
  throw new InvalidArgumentError(
    "It must be a time after 1970, such as 2026-03-01 or 2026-03-01T14:00Z, or a duration of up to 365d, such as 2h.",
  );
}
