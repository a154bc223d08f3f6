/**
 * Reads the table files of a LevelDB without LevelDB, which checks no checksum when it reads, and maps every table that
 * it reads into memory. A table is a list of blocks, each followed by a type (1 byte) and a CRC-32C (4), and then a
 * footer that locates the index block. A block has sorted entries, and each key ends with 8 bytes for the number and
 * the kind of its write. Keys and values are Latin-1 strings here, which compare like their bytes.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { CopyError } from "../../copy/port.ts";
import { hasCode } from "../../disk.ts";
import { fileName, readIfExists } from "../inspect.ts";
import { crc32c } from "./crc32c.ts";
import { LevelBytes } from "./level-bytes.ts";
import { mask } from "./level-log.ts";
import { readManifest, TAG_BYTES, type TableInfo } from "./manifest.ts";

const FOOTER_BYTES = 48;
const TRAILER_BYTES = 5;
/** A running database may delete a table between reading the manifest and opening the table. */
const OPEN_TRIES_MAX = 20;
/** How many index blocks, and how many data blocks, stay in memory. An index takes about 100 kB. */
const CACHED_MAX = 12;

/** The message names the file. */
class TableDamage extends CopyError {}

export interface TableEntry {
  readonly key: string;
  /** The entry with the highest number is the current one. */
  readonly sequence: number;
  readonly isDeleted: boolean;
  readonly value: string;
}

interface Table extends TableInfo {
  readonly path: string;
  readonly descriptor: number;
}

/** The tables that make up a database at one time. They stay readable after LevelDB has deleted them. */
export class TableFiles {
  /** Sorted by their first keys. */
  readonly tables: readonly Table[];
  /** The tables have all writes of the logs with lower numbers. */
  readonly log: number;
  readonly #indexes = new Map<Table, Index>();
  readonly #blocks = new Map<string, readonly TableEntry[]>();
  #buffer = Buffer.allocUnsafeSlow(64 * 1024);
  #isClosed = false;

  constructor(tables: readonly Table[], log: number) {
    this.tables = tables.toSorted((a, b) => (a.first < b.first ? -1 : 1));
    this.log = log;
  }

  /** The table's entries from a key on. @throws {TableDamage} */
  *entries(table: Table, from: string): Generator<TableEntry, undefined> {
    const index = cached(this.#indexes, table, () => this.#readIndex(table));
    for (let block = lowerBound(index, from); block < index.length; block++) {
      const handle = index.at(block);
      const entries = cached(this.#blocks, `${table.descriptor} ${handle.offset}`, () => this.#decode(table, handle));
      for (let at = lowerBound(entries, from); at < entries.length; at++) yield entries[at] as TableEntry; // in range
    }
  }

  /**
   * Passes at least the table's keys from `from` up to `before` to `visit`, without the deletion markers. It yields
   * after each block, and creates no object per key: a key is only valid during its call.
   * @throws {TableDamage}
   */
  *visitKeys(table: Table, from: string, before: string, visit: (key: Buffer) => void): Generator<undefined> {
    const index = this.#readIndex(table);
    const last = Math.min(lowerBound(index, before), index.length - 1);
    let tagged = Buffer.alloc(0);
    let key = tagged;
    for (let position = lowerBound(index, from); position <= last; position++) {
      const block = this.#read(table, index.at(position));
      const end = entriesEnd(block);
      for (const fields = new LevelBytes(block); fields.at < end;) {
        const shared = fields.number();
        const length = shared + fields.number();
        const valueLength = fields.number();
        if (length !== tagged.length) {
          tagged = Buffer.concat([tagged], length);
          key = tagged.subarray(0, length - TAG_BYTES);
        }
        for (let at = shared; at < length; at++) tagged[at] = block[fields.at++] as number; // in range
        fields.at += valueLength;
        if (tagged[key.length] !== 0) visit(key);
      }
      yield;
    }
  }

  /** Checks the index and every data block. @throws {TableDamage} */
  verify(table: Table): void {
    const index = this.#readIndex(table);
    for (let block = 0; block < index.length; block++) this.#read(table, index.at(block));
  }

  close(): void {
    if (!this.#isClosed) for (const { descriptor } of this.tables) closeSync(descriptor);
    this.#isClosed = true;
  }

  /** An index shares no prefixes between its keys, and ends with the offset of each entry, so it needs no decoding. */
  #readIndex(table: Table): Index {
    const block = Buffer.from(this.#read(table, this.#indexHandle(table)));
    const length = block.readUInt32LE(block.length - 4);
    const at = (position: number) => {
      const fields = new LevelBytes(block, block.readUInt32LE(block.length - 4 * (length + 1 - position)));
      fields.number(); // bytes shared with the previous key, always 0 here
      const keyLength = fields.number();
      fields.number(); // length of the value
      const key = block.toString("latin1", fields.at, fields.at + keyLength - TAG_BYTES);
      fields.at += keyLength;
      return { key, offset: fields.number(), length: fields.number() };
    };
    return { length, at };
  }

  #indexHandle(table: Table): Handle {
    const footer = new LevelBytes(this.#readBytes(table, table.length - FOOTER_BYTES, FOOTER_BYTES));
    try {
      footer.number(); // offset of the metaindex block
      footer.number(); // its length
      const offset = footer.number();
      const length = footer.number();
      return { offset, length };
    } catch {
      throw damage(table, table.length - FOOTER_BYTES);
    }
  }

  #decode(table: Table, handle: Handle): TableEntry[] {
    const block = this.#read(table, handle);
    const text = block.toString("latin1");
    const end = entriesEnd(block);
    const entries: TableEntry[] = [];
    const fields = new LevelBytes(block);
    for (let key = ""; fields.at < end;) {
      const shared = fields.number();
      const own = fields.number();
      const valueLength = fields.number();
      const valueAt = fields.at + own;
      key = key.slice(0, shared) + text.slice(fields.at, valueAt);
      const tagAt = key.length - TAG_BYTES;
      let sequence = 0;
      for (let at = key.length - 1; at > tagAt; at--) sequence = sequence * 256 + key.charCodeAt(at);
      const value = text.slice(valueAt, valueAt + valueLength);
      entries.push({ key: key.slice(0, tagAt), sequence, isDeleted: key.charCodeAt(tagAt) === 0, value });
      fields.at = valueAt + valueLength;
    }
    return entries;
  }

  /** The store never compresses, so a block's type is 0. */
  #read(table: Table, { offset, length }: Handle): Buffer {
    const bytes = this.#readBytes(table, offset, length + TRAILER_BYTES);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const isIntact = bytes[length] === 0 && view.getUint32(length + 1, true) === mask(crc32c(view, 0, length + 1));
    if (!isIntact) throw damage(table, offset);
    return bytes.subarray(0, length);
  }

  /** The result is valid until the next read. */
  #readBytes(table: Table, offset: number, length: number): Buffer {
    // The descriptor may belong to another file by now.
    if (this.#isClosed) throw new Error("the tables are closed");
    if (offset < 0 || offset + length > table.length) throw damage(table, table.length - FOOTER_BYTES);
    if (length > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(length);
    if (readSync(table.descriptor, this.#buffer, 0, length, offset) < length) throw damage(table, offset);
    return this.#buffer.subarray(0, length);
  }
}

/** Opens the tables that the manifest lists. Undefined if the manifest or one of them is missing or unreadable. */
export function openTables(directory: string): TableFiles | undefined {
  for (let tries = 0; tries < OPEN_TRIES_MAX; tries++) {
    const name = readIfExists(join(directory, "CURRENT"))?.toString().trim() ?? "";
    const file = /^MANIFEST-\d+$/.test(name) ? readIfExists(join(directory, name)) : undefined;
    const manifest = file && readManifest(file);
    if (manifest === undefined) return undefined;
    const tables: Table[] = [];
    try {
      for (const [number, info] of manifest.tables) {
        const path = join(directory, fileName(number, "ldb"));
        tables.push({ ...info, path, descriptor: openSync(path, "r") });
      }
      return new TableFiles(tables, manifest.log);
    } catch (cause) {
      for (const { descriptor } of tables) closeSync(descriptor);
      if (!hasCode(cause, "ENOENT")) throw cause;
    }
  }
  return undefined;
}

/** Checks the checksums of a directory's tables. Opening the database reports missing files. @throws {TableDamage} */
export function verifyTables(directory: string): void {
  const files = openTables(directory);
  try {
    for (const table of files?.tables ?? []) {
      files?.verify(table);
    }
  } finally {
    files?.close();
  }
}

interface Handle {
  readonly offset: number;
  readonly length: number;
}

/** For each data block, its place and a key that is not below any of its keys. */
interface Index {
  readonly length: number;
  at(position: number): Handle & { readonly key: string };
}

/** A block ends with a list of offsets and their number. */
function entriesEnd(block: Buffer): number {
  return block.length - 4 * (block.readUInt32LE(block.length - 4) + 1);
}

function damage({ path }: Table, offset: number): TableDamage {
  return new TableDamage(
    `the table ${path} is corrupt near byte ${offset}, so records may be missing or wrong: ` +
      "restore an earlier backup into a new directory",
  );
}

/** The position of the first entry whose key is not below `key`. */
function lowerBound(entries: Index | readonly TableEntry[], key: string): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries.at(middle)?.key ?? "") < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Drops the value that was used least recently. */
function cached<Key, Value>(cache: Map<Key, Value>, key: Key, load: () => Value): Value {
  const value = cache.get(key) ?? load();
  cache.delete(key);
  if (cache.size >= CACHED_MAX) cache.delete(cache.keys().next().value as Key); // it is not empty
  cache.set(key, value);
  return value;
}
