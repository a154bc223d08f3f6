/** A read-only view of a running database, for reading all of it with little memory. */
import { readdirSync } from "node:fs";
import type { KeyRange } from "../keys.ts";
import type { Database } from "./database.ts";
import { openTables, type TableEntry, type TableFiles } from "./tables.ts";

/** Other calls are served after this many entries or bytes were read, which takes about a millisecond. */
const STEP_ENTRIES = 64;
const STEP_BYTES = 512 * 1024;
/** The same for {@link scanKeys}, in blocks of 4 KiB. */
const STEP_BLOCKS = 64;

/** The view has every write that was on disk when this was called, and whole writes only. It must be closed. */
export async function freezeDatabase(database: Database, directory: string): Promise<Database> {
  return frozenDatabase(await freezeTables(database, directory));
}

/** Passes the keys of a range in such a view to `visit`, unsorted and with some others. It yields between steps. */
export async function* scanKeys(
  database: Database,
  directory: string,
  range: KeyRange,
  visit: (key: Buffer) => void,
): AsyncGenerator<unknown> {
  const files = await freezeTables(database, directory);
  const from = range.gte.toString("latin1");
  const before = range.lt.toString("latin1");
  let blocks = 0;
  try {
    for (const table of files.tables.filter(({ first, last }) => last >= from && first < before)) {
      for (const _ of files.visitKeys(table, from, before, visit)) {
        if (++blocks % STEP_BLOCKS === 0) yield new Promise(setImmediate);
      }
    }
  } finally {
    files.close();
  }
}

async function freezeTables(database: Database, directory: string): Promise<TableFiles> {
  const logs = readdirSync(directory).filter((name) => /^\d+\.log$/.test(name));
  const lastLog = Math.max(...logs.map((name) => Number.parseInt(name, 10)));
  await database.flush();
  const files = openTables(directory);
  // LevelDB does not report a flush that failed.
  if (files !== undefined && files.log > lastLog) return files;
  files?.close();
  throw new Error(`the latest writes could not be moved into a table in ${directory}`);
}

function frozenDatabase(files: TableFiles): Database {
  /** The values of the last page of keys, which are usually read next. */
  let recent = new Map<string, string>();
  const read = (bytes: Buffer) => {
    const key = bytes.toString("latin1");
    const value = recent.get(key) ?? findValue(files, key);
    return value === undefined ? undefined : Buffer.from(value, "latin1");
  };
  async function* keyPages(range: KeyRange, limit = Infinity): AsyncGenerator<Buffer[]> {
    const entries = currentEntries(files, range.gte.toString("latin1"), range.lt.toString("latin1"));
    for (let isDone = false, left = limit; !isDone && left > 0;) {
      await new Promise(setImmediate);
      const page = new Map<string, string>();
      for (let count = 0, bytes = 0; count < STEP_ENTRIES && bytes < STEP_BYTES && page.size < left; count++) {
        const entry = entries.next().value;
        isDone = entry === undefined;
        if (entry === undefined) break;
        if (!entry.isDeleted) page.set(entry.key, entry.value);
        bytes += entry.value.length;
      }
      recent = page;
      left = left - page.size;
      if (page.size > 0) yield Array.from(page.keys(), (key) => Buffer.from(key, "latin1"));
    }
  }
  const readMany = async (keys: readonly Buffer[]) => keys.map(read);
  const readOnly = () => Promise.reject(new Error("broken invariant: a frozen database is only read forward"));
  return {
    read,
    readMany,
    keyPages,
    write: readOnly,
    flush: readOnly,
    compact: readOnly,
    keys: async (range, limit) => (range.reverse ? readOnly() : (await Array.fromAsync(keyPages(range, limit))).flat()),
    preload: async () => {},
    snapshot: () => ({ readMany, close: async () => {} }),
    close: async () => files.close(),
  };
}

function findValue(files: TableFiles, key: string): string | undefined {
  let newest: TableEntry | undefined;
  for (const table of files.tables) {
    if (key < table.first || key > table.last) continue;
    const entry = files.entries(table, key).next().value;
    if (entry?.key === key && entry.sequence > (newest?.sequence ?? -1)) newest = entry;
  }
  return newest?.isDeleted ? undefined : newest?.value;
}

/** The newest entry of each key from `from` up to, but not including, `before`. Only a few tables overlap at a time. */
function* currentEntries(files: TableFiles, from: string, before: string): Generator<TableEntry, undefined> {
  const waiting = files.tables.filter(({ first, last }) => last >= from && first < before).reverse();
  const cursors: { entry: TableEntry; readonly rest: Iterator<TableEntry, undefined> }[] = [];
  for (let previous: string | undefined; ;) {
    let next = cursors[0];
    for (const cursor of cursors) if (next !== undefined && isBefore(cursor.entry, next.entry)) next = cursor;
    const table = waiting.at(-1);
    if (table !== undefined && (next === undefined || table.first <= next.entry.key)) {
      waiting.pop();
      const rest = files.entries(table, from);
      const entry = rest.next().value;
      if (entry !== undefined) cursors.push({ entry, rest });
      continue;
    }
    if (next === undefined || next.entry.key >= before) return;
    if (next.entry.key !== previous) yield next.entry;
    previous = next.entry.key;
    const following = next.rest.next().value;
    if (following === undefined) cursors.splice(cursors.indexOf(next), 1);
    else next.entry = following;
  }
}

function isBefore(a: TableEntry, b: TableEntry): boolean {
  return a.key === b.key ? a.sequence > b.sequence : a.key < b.key;
}
