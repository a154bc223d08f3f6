/** The options that select unfinished records, for `list` and the bulk actions. */
import { InvalidArgumentError, Option } from "commander";
import { TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, integer } from "../../config/values.ts";
import { parseState, parseWith, type UnfinishedState } from "../options.ts";

export interface FilterOptions {
  readonly namespace: string;
  /** Undefined = all operations. */
  readonly operation?: string | undefined;
  readonly state?: readonly UnfinishedState[];
  readonly olderThan?: DurationMs;
  readonly error?: string;
  readonly groupId?: string;
  readonly limit?: number;
}

/** All filters except the namespace and the operation. */
export function filterOptions(): Option[] {
  const states = "filter by in-progress, unknown, retryable or dead-lettered; repeatable";
  return [
    new Option("--state <state>", states).argParser(parseState),
    new Option("--older-than <duration>", "only records unchanged for this long").argParser(
      parseWith(duration({ min: 0, max: TOMBSTONE_MS_MAX })),
    ),
    new Option("--error <text>", "only records whose last error contains this text").argParser(nonEmpty),
    new Option("--group-id <id>", "only records of this group, as list --group shows it").argParser(nonEmpty),
    new Option("--limit <n>", "maximum number of records").argParser(
      parseWith(integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
    ),
  ];
}

/** The filters as fields of ListRecords. */
export function filtersOf({ namespace, operation, state = [], olderThan, error = "", groupId = "" }: FilterOptions) {
  return {
    namespace,
    operation,
    states: [...state],
    olderThanMs: olderThan ?? 0,
    errorContains: error,
    group: groupId,
  };
}

/** An empty filter, such as an unset shell variable, would select every record. */
function nonEmpty(text: string): string {
  if (text.trim() === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}
