import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { cutToWidth } from "../columns.ts";
import { printable, relative, timestampToMs } from "../format.ts";

/** Most columns of a free text in a table. `--json` and `--csv` show all of it. */
const CELL_MAX = 60;

export function shortText(text: string, columns = CELL_MAX): string {
  return printable(cutToWidth(text, columns));
}

export function when(instant: string | undefined): string {
  return instant === undefined ? "" : relative(timestampToMs(instant), systemClock.now());
}

/** Counts by state, such as `3 unknown, 1 dead-lettered`. */
export function stateCounts(counts: readonly Messages["UnfinishedCount"][]): string {
  return counts.map(({ state, count }) => `${count} ${String(state).toLowerCase().replace("_", "-")}`).join(", ");
}
