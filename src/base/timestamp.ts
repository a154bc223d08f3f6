/** Reads the dates and times that operators type. It also runs in the console. */
import { utcText } from "./clock.ts";

const ISO_8601 = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d:?\d\d)?)?$/i;

interface Timestamp {
  /** Milliseconds since 1970. */
  readonly ms: number;
  /** Without a zone, the text was read as local time. */
  readonly hasZone: boolean;
}

/** Reads an ISO 8601 date, with an optional time and zone; undefined if the text is invalid. */
export function parseTimestamp(text: string): Timestamp | undefined {
  const [, day = "", time = "00:00", zone = ""] = ISO_8601.exec(text) ?? [];
  const offset = zone.replace(/^(utc|z)$/i, "Z").replace(/(\d\d)(\d\d)$/, "$1:$2");
  const ms = Date.parse(`${day}T${time}${offset}`);
  if (day === "" || Number.isNaN(ms)) return undefined;
  // Date.parse reads February 30 as a day in March.
  const isRealDay = utcText(Date.parse(day) / 1000).startsWith(day);
  return isRealDay ? { ms, hasZone: zone !== "" } : undefined;
}
