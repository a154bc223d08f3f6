/** Reads one page of a selection from a sorted index of entries or positions, for both stores. */
import type { Entry } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import {
  type EntrySet,
  type EntryState,
  LIST_SCAN_MAX,
  type ListedEntry,
  type Page,
  type Selection,
} from "../inbox-port.ts";

/** Fewest index entries in each further slice, so that a filter with a small limit needs few round trips. */
const SLICE_MIN = 100;
/** Sorts after every character of an entry. */
const END = "~";

/** Both ends are excluded. */
export interface IndexRange {
  readonly after: string;
  readonly before: string;
  readonly limit: number;
}

export interface IndexRow {
  readonly entry: Entry;
  readonly state: EntryState;
}

export interface IndexReader {
  rows(range: IndexRange): Promise<readonly IndexRow[]>;
  heads(entries: readonly Entry[]): Promise<ReadonlyArray<EventHead | undefined>>;
}

export async function readEntryPage(index: IndexReader, set: EntrySet, selection: Selection) {
  const { streamId = "", cursor, limit } = selection;
  const items: ListedEntry[] = [];
  let after = cursor > streamId ? cursor : streamId;
  const before = `${streamId}${END}`;
  // A store may encode a cursor that is not ASCII in a way that changes its order.
  if (after >= before) return { items, next: "" };
  for (let scanned = 0; scanned < LIST_SCAN_MAX && items.length < limit;) {
    // Most selections have no filter, so the first slice is no larger than the page.
    const size = Math.min(scanned === 0 ? limit : Math.max(limit, SLICE_MIN), LIST_SCAN_MAX - scanned);
    // One extra row tells whether there is a next page.
    const rows = await index.rows({ after, before, limit: size + 1 });
    const slice = rows.slice(0, size);
    const heads = await index.heads(slice.map(({ entry }) => entry));
    for (const [n, { entry, state }] of slice.entries()) {
      if (items.length === limit) break;
      if ((set === "line" || set === state) && matches(heads[n], selection))
        items.push({ entry, state, head: heads[n] });
      after = entry;
    }
    if (after === (rows.at(-1)?.entry ?? after)) return { items, next: "" };
    scanned += size;
  }
  return { items, next: after };
}

/** `positions` reads the index of a source's events. */
export async function readEventPage(
  index: Pick<IndexReader, "heads"> & { positions(range: IndexRange): Promise<readonly Entry[]> },
  selection: Selection,
): Promise<Page<EventHead>> {
  const rows = async (range: IndexRange) =>
    (await index.positions(range)).map((entry): IndexRow => ({ entry, state: "waiting" }));
  const { items, next } = await readEntryPage({ rows, heads: index.heads }, "line", selection);
  return { items: items.flatMap(({ head }) => head ?? []), next };
}

function matches(head: EventHead | undefined, { key, fromMs, toMs }: Selection): boolean {
  if (head === undefined) return key === undefined && fromMs === undefined && toMs === undefined;
  const { details, acceptedAt } = head;
  return (key ?? details.key) === details.key && acceptedAt >= (fromMs ?? 0) && acceptedAt < (toMs ?? Infinity);
}
