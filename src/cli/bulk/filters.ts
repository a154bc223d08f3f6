/** The options that select unfinished records, for `list` and the bulk actions. */
import { InvalidArgumentError, Option } from "commander";
import { systemClock } from "../../base/clock.ts";
import { TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, integer } from "../../config/values.ts";
import { parseTime } from "../commands/inbox/time.ts";
import { parseState, parseWith, type UnfinishedState } from "../options.ts";

export interface FilterOptions {
  readonly namespace: string;
  /** Undefined = all operations. */
  readonly operation?: string | undefined;
  readonly state?: readonly UnfinishedState[];
  readonly olderThan?: DurationMs;
  readonly error?: string;
  readonly groupId?: string;
  readonly keyContains?: string;
  /** Milliseconds since 1970. */
  readonly startedAfter?: number;
  readonly startedBefore?: number;
  readonly limit?: number;
}

/** All filters except the namespace and the operation. */
export function filterOptions(): Option[] {
  const states = "filter by in-progress, unknown, retryable or dead-lettered; repeatable";
  const time = (text: string) => parseTime(text, systemClock.now());
  return [
    new Option("--state <state>", states).argParser(parseState),
    new Option("--older-than <duration>", "only records unchanged for this long").argParser(
      parseWith(duration({ min: 0, max: TOMBSTONE_MS_MAX })),
    ),
    new Option(
      "--error <text>",
      "only records whose latest attempt's error or cause contains this text; " +
        "a bulk action matches causes only with --state unknown, and skips retryable and dead-lettered records " +
        "with an earlier unknown outcome",
    ).argParser(nonEmpty),
    new Option("--key-contains <text>", "only records whose key contains this text, ignoring case").argParser(nonEmpty),
    new Option(
      "--started-after <time>",
      "only records first begun at or after: 2026-03-01T14:00Z, local time without a zone, or 2h for 2 hours ago",
    ).argParser(time),
    new Option("--started-before <time>", "only records first begun before this time").argParser(time),
    new Option("--group-id <id>", "only records of this group, as list --group shows it").argParser(nonEmpty),
    new Option("--limit <n>", "maximum number of records").argParser(
      parseWith(integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
    ),
  ];
}

/** The filters as fields of ListRecords. */
export function filtersOf(options: FilterOptions) {
  const { namespace, operation, state = [], olderThan, error = "", groupId = "", keyContains = "" } = options;
  return {
    namespace,
    operation,
    states: [...state],
    olderThanMs: olderThan ?? 0,
    errorContains: error,
    group: groupId,
    keyContains,
    startedAfterMs: options.startedAfter ?? 0,
    startedBeforeMs: options.startedBefore ?? 0,
  };
}

/** The options by the name of their field, for the message if one is rejected. */
export const FILTER_FLAGS = {
  group: "--group-id",
  error_contains: "--error",
  key_contains: "--key-contains",
  started_before_ms: "--started-before",
} as const;

/** An empty filter, such as an unset shell variable, would select every record. */
function nonEmpty(text: string): string {
  if (text.trim() === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}
