/** The mark of `onceward copy` in the records' database. No sidecar opens a database that has one. */
import { COPY_KEY, LAYOUT_KEY } from "./keys.ts";
import type { Database, Write } from "./leveldb/database.ts";

/** Stored as JSON. `layout` is the value that {@link LAYOUT_KEY} has without the mark. */
export type CopyMark =
  | { readonly role: "source"; readonly layout: string; readonly id: string; readonly to: string }
  | { readonly role: "target"; readonly layout: string; readonly from: string };

export function readCopyMark(database: Database): CopyMark | undefined {
  const text = database.read(COPY_KEY)?.toString();
  return text === undefined ? undefined : JSON.parse(text);
}

/** The layout is replaced too, so that versions without `copy` reject the database and print these words. */
export function copyMarkWrites(mark: CopyMark): Write[] {
  const layout = mark.role === "source" ? "moved by onceward copy" : "of an unfinished onceward copy";
  return [
    { key: COPY_KEY, value: Buffer.from(JSON.stringify(mark)) },
    { key: LAYOUT_KEY, value: Buffer.from(layout) },
  ];
}

export function describeCopyMark(mark: CopyMark): string {
  return mark.role === "source"
    ? `has been moved to ${mark.to}: set ONCEWARD_STORE to that store, or run "onceward copy --abort"`
    : `holds an unfinished copy of ${mark.from}: run "onceward copy --finish" first`;
}
