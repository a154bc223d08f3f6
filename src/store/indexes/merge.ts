import { invalidArgument } from "../../base/errors.ts";
import { AFTER_ALL, type IndexName, type IndexStore, ROW_ID_LENGTH, type RowRange } from "./port.ts";

/** Rows that are read from each part in addition to twice its even share. */
const SPARE_ROWS = 8;

interface StoredRow {
  readonly part: number;
  readonly row: string;
}

export interface MergedPage {
  readonly rows: readonly StoredRow[];
  /** The cursor of the next page; empty on the last one. */
  readonly next: string;
}

interface MergeQuery extends Omit<RowRange, "before"> {
  readonly cursor: string;
  /** For a reverse read: a further upper bound for some of the indexes, in ASCII. */
  readonly before?: ReadonlyMap<IndexName, string>;
}

/** Reads a page of all parts of some indexes as one sorted list. The page may be short if one part is dense. */
export async function readMerged(
  indexes: IndexStore,
  names: readonly IndexName[],
  { cursor, after, before, reverse, limit }: MergeQuery,
): Promise<MergedPage> {
  const from = cursor === "" ? undefined : parseCursor(cursor);
  const boundsOf = (name: IndexName) =>
    reverse
      ? { after, before: [from, before?.get(name)].sort()[0] } // undefined sorts last
      : { after: from === undefined ? after : from + AFTER_ALL };
  const share = Math.min(limit + 1, Math.ceil((2 * limit) / indexes.parts) + SPARE_ROWS);
  const lists = await Promise.all(
    names.flatMap((name) =>
      Array.from({ length: indexes.parts }, async (_, part) => {
        const rows = await indexes.read(name, part, { ...boundsOf(name), reverse, limit: share });
        return rows.map((row, n) => ({ part, row, mayContinue: n === share - 1 }));
      }),
    ),
  );
  const merged = lists.flat().sort((a, b) => (a.row < b.row === Boolean(reverse) ? 1 : -1));
  // Beyond the last row of a part that may have more, rows could be missing.
  const certain = merged.findIndex(({ mayContinue }) => mayContinue) + 1;
  const rows = merged.slice(0, Math.min(limit, certain || limit));
  const last = certain === 0 && rows.length === merged.length ? undefined : rows.at(-1);
  // A merge can add an audit row to one part while another part has it.
  const unique = rows.filter(({ row }, n) => row !== rows[n - 1]?.row);
  return { rows: unique, next: last === undefined ? "" : cursorAfter(last.row) };
}

export function cursorAfter(row: string): string {
  return Buffer.from(`>${row.slice(0, ROW_ID_LENGTH)}`).toString("base64url");
}

function parseCursor(cursor: string): string {
  const text = Buffer.from(cursor, "base64url").toString();
  if (text.startsWith(">") && text.length <= ROW_ID_LENGTH + 1) return text.slice(1);
  throw invalidArgument([{ field: "page_token", problem: "must be the token returned by the previous page" }]);
}
