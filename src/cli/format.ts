/** How values are written for people, and instants for programs. Nothing here asks for the time. */
import { onOneLine } from "../base/text.ts";

const MS_PER_UNIT = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1000],
] as const;
/** Below this an instant is now: clocks of two machines agree no better. */
const NOW_MS = 1000;

/** A caller's text as people are shown it. */
export const printable = onOneLine;

/** A length of time in its largest unit, with at most one decimal: `1.5m`. */
export function formatDuration(ms: number): string {
  const [unit, factor] = MS_PER_UNIT.find(([, each]) => ms >= each) ?? ["ms", 1];
  return `${Math.round((ms / factor) * 10) / 10}${unit}`;
}

/** A size in its largest unit, with at most one decimal. */
export function formatBytes(size: string | number): string {
  const bytes = Number(size);
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.max(
    0,
    units.findLastIndex((_, index) => bytes >= 1024 ** index),
  );
  return `${Math.round((bytes / 1024 ** power) * 10) / 10} ${units[power]}`;
}

/** How long ago, or how long until: `2m ago`, `in 30s`. */
export function relative(at: number, now: number): string {
  const distance = at - now;
  if (Math.abs(distance) < NOW_MS) return "now";
  return distance < 0 ? `${formatDuration(-distance)} ago` : `in ${formatDuration(distance)}`;
}

/** An instant of the API's JSON in ms since 1970, what is below a millisecond cut off. */
export function timestampToMs(instant: string): number {
  return Date.parse(instant);
}

/** Knows the reader's zone; making one takes longer than writing a hundred instants with it. */
let localFormat: Intl.DateTimeFormat | undefined;

/** Formats an instant in ISO 8601 and the local time zone, to the second: `2026-11-22T14:07:06+01:00`. */
export function localTime(ms: number): string {
  localFormat ??= new Intl.DateTimeFormat("en-GB-u-ca-iso8601-nu-latn", {
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hourCycle: "h23",
    timeZoneName: "longOffset",
  });
  const parts = new Map(localFormat.formatToParts(ms).map(({ type, value }) => [type, value]));
  const year = parts.get("year");
  const month = parts.get("month");
  const day = parts.get("day");
  const hour = parts.get("hour");
  const minute = parts.get("minute");
  const second = parts.get("second");
  const offset = parts.get("timeZoneName")?.replace("GMT", "") ?? "";
  return `${year}-${month}-${day}T${hour}:${minute}:${second}${offset === "" ? "Z" : offset}`;
}
