import { readGroups } from "../../../../clients/typescript/src/groups.ts";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { mayHaveHappened } from "../../../reconcile/failure.ts";
import { type FilterOptions, filtersOf } from "../../bulk/filters.ts";
import { printable } from "../../format.ts";
import { shortText, stateCounts, when } from "../../lists/cells.ts";
import { type Layout, printPages, type RowOptions } from "../../lists/rows.ts";
import { openProgressLine } from "../../progress.ts";
import type { CallSidecar } from "../../sidecar.ts";

/** Wide enough for a long route and the error after it. */
const PATTERN_COLUMNS = 120;

const LAYOUT: Layout<Messages["RecordGroup"]> = {
  table: {
    GROUP: ({ id }) => id,
    RECORDS: ({ states, held, maybeExecuted }) =>
      stateCounts(states) + (held ? " (held)" : "") + (maybeExecuted ? " (may have happened)" : ""),
    OPERATION: ({ operation }) => printable(operation),
    ERROR: ({ errorPattern }) => shortText(errorPattern, PATTERN_COLUMNS) || "(none reported)",
    FIRST: ({ firstAt }) => when(firstAt),
    LAST: ({ lastAt }) => when(lastAt),
    EXAMPLES: ({ examples }) => shortText(examples.map(({ key }) => key).join(", ")),
  },
  csv: {
    group: ({ id }) => id,
    count: ({ count }) => count,
    states: ({ states }) => stateCounts(states),
    operation: ({ operation }) => operation,
    error_pattern: ({ errorPattern }) => errorPattern,
    first_at: ({ firstAt }) => firstAt ?? "",
    last_at: ({ lastAt }) => lastAt ?? "",
    examples: ({ examples }) => examples.map(({ key }) => key).join("\n"),
    held: ({ held }) => String(held),
    maybe_executed: ({ states, maybeExecuted }) =>
      String(states.some(({ state }) => mayHaveHappened({ state: String(state), maybeExecuted }))),
  },
};

/** Prints the groups, the largest first, and returns their number. */
export async function printGroups(call: CallSidecar, options: FilterOptions & RowOptions): Promise<number> {
  const { group: _, ...filters } = { ...filtersOf(options), matchCauses: true };
  const excludeInbox = options.operation === undefined;
  const progress = openProgressLine();
  let records = 0;
  const groups = await readGroups(async (pageToken) => {
    progress.show(() => `grouped ${records} records`);
    const page = await call("AdminService/GroupRecords", { ...filters, excludeInbox, pageToken });
    for (const { count } of page.groups) records += Number(count);
    return page;
  }).finally(() => progress.clear());
  return printPages(options, LAYOUT, async () => [groups, ""]);
}
