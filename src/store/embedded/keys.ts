/**
 * The keys and values in the database. The first letter of a key is its kind. Numbers are big-endian, so that bytes
 * sort like times. `id` is the 24 bytes of the id from `locationOf`.
 *
 * | key | value | bytes of key |
 * |---|---|---|
 * | `m`, name | about the store: `layout`; `upgraded`; `format`; `token`, the last token minted; `losses`, in JSON | |
 * | `e`, second (4), id | a packed record, which the sweep looks at in that second | 29 |
 * | `r`, id | that second (4), which leads to the record | 25 |
 * | `b`, second (4), id, token (8) | the separate body of a result, kept until that second | 37 |
 * | `e`, second (4), id, token (8) | empty: tells the sweep about such a body | 37 |
 * | `s`, id of a stream | a packed stream | 25 |
 * | `u`, length of namespace (1), namespace, created at in ms (6), id | empty: an unfinished record | 33 and up |
 * | `i`, name of an index, 0, row | empty: a row of an index for operators, see `store/indexes/port.ts` | |
 *
 * An empty value is never read. On disk it is empty or one zero byte, see `leveldb/database.ts`.
 *
 * Records and bodies are sorted by expiry, which is roughly the order in which they are written. If they were sorted by
 * their random ids, LevelDB would write them again and again while it merges its files.
 *
 * A record may be stored under an earlier second than its expiry, but never under a much later one. A longer lease does
 * not move the record, so a heartbeat writes one entry; the sweep moves the record when its second comes. The index of
 * unfinished records is sorted by the time of creation, which later attempts do not change. A record therefore writes
 * and deletes one index entry in its life.
 */
import type { EpochMs, FencingToken } from "../../base/units.ts";

/** The value of {@link LAYOUT_KEY} for each store format. Every version rejects layouts that it does not know. */
export const LAYOUTS = { 2: "3", 3: "4" } as const;
/** The layout of store format 1, which is raised when a sidecar opens the database. */
export const FIRST_LAYOUT = "2";
export const LAYOUT_KEY = Buffer.from("mlayout");
/**
 * Since when the store has format 2, in decimal ms; 0 if it always had. Records that finished before do not say whether
 * they had a stream.
 */
export const UPGRADED_KEY = Buffer.from("mupgraded");
/** Exists from format 3 on, so that a store that has lost {@link LAYOUT_KEY} is not taken for format 2. */
export const FORMAT_KEY = Buffer.from("mformat");
/** See `copy-mark.ts`. */
export const COPY_KEY = Buffer.from("mcopy");
/** The id of the copy that made this store. */
export const COPIED_KEY = Buffer.from("mcopied");
export const TOKEN_KEY = Buffer.from("mtoken");
export const LOSSES_KEY = Buffer.from("mlosses");

const ID_BYTES = 24;
const SECOND = 0x72;
const STREAM = 0x73;
const BODY = 0x62;
const EXPIRY = 0x65;
const UNFINISHED = 0x75;
export const SECOND_MAX = 2 ** 32 - 1;

/** Length of {@link indexPositionOf} in bytes. */
export const INDEX_POSITION_BYTES = 6 + ID_BYTES;

/** A range of keys from `gte` up to, but not including, `lt`. */
export interface KeyRange {
  readonly gte: Buffer;
  readonly lt: Buffer;
}

export const EVERY_KEY: KeyRange = { gte: Buffer.alloc(0), lt: Buffer.of(0xff) };
/** The keys that consist of the id of a record or of a stream. */
export const ID_KEYS: KeyRange = { gte: Buffer.of(SECOND), lt: Buffer.of(STREAM + 1) };

/** The first whole second since 1970 that is not before `instant`. */
export function sweepSecondOf(instant: EpochMs): number {
  return Math.min(SECOND_MAX, Math.ceil(instant / 1000));
}

/** Key of the entry that says under which second a record is stored. */
export function sweepSecondKey(id: string): Buffer {
  return idKey(SECOND, id);
}

export function encodeSecond(second: number): Buffer {
  const value = Buffer.allocUnsafe(4);
  value.writeUInt32BE(second, 0);
  return value;
}

/** Reads the value of {@link encodeSecond}. For any other bytes it returns a second under which nothing is stored. */
export function decodeSecond(value: Buffer): number {
  return value.length === 4 ? value.readUInt32BE(0) : SECOND_MAX;
}

export function streamKey(id: string): Buffer {
  return idKey(STREAM, id);
}

function idKey(kind: number, id: string): Buffer {
  const key = Buffer.allocUnsafe(1 + ID_BYTES);
  key[0] = kind;
  key.write(id, 1, "base64url");
  return key;
}

export function recordKey(second: number, id: string): Buffer {
  return timedKey(EXPIRY, second, id);
}

export function bodyKey(second: number, id: string, token: FencingToken): Buffer {
  return timedKey(BODY, second, id, token);
}

/** Key of the entry by which the sweep finds out when a body expires. */
export function bodyExpiryKey(second: number, id: string, token: FencingToken): Buffer {
  return timedKey(EXPIRY, second, id, token);
}

function timedKey(kind: number, second: number, id: string, token?: FencingToken): Buffer {
  const key = Buffer.allocUnsafe(5 + ID_BYTES + (token === undefined ? 0 : 8));
  key[0] = kind;
  key.writeUInt32BE(second, 1);
  key.write(id, 5, "base64url");
  if (token !== undefined) key.writeBigUInt64BE(token, 5 + ID_BYTES);
  return key;
}

/** An entry that the sweep has to look at. */
export interface ExpiryEntry {
  readonly second: number;
  readonly id: string;
  /** Token of the attempt whose body it is; undefined for a record. */
  readonly token: FencingToken | undefined;
}

/** Reads the key of a record or of a body's expiry. */
export function parseExpiryKey(key: Buffer): ExpiryEntry {
  const end = 5 + ID_BYTES;
  const token = key.length > end ? (key.readBigUInt64BE(end) as FencingToken) : undefined; // written from one
  return { second: key.readUInt32BE(1), id: key.toString("base64url", 5, end), token };
}

/** The first key of the entries that are due in a second. */
export function expiryStart(second: number): Buffer {
  const key = Buffer.allocUnsafe(5);
  key[0] = EXPIRY;
  key.writeUInt32BE(second, 1);
  return key;
}

/** Key of an unfinished record in its namespace's index. */
export function unfinishedKey(namespace: string, createdAt: EpochMs, id: string): Buffer {
  const key = Buffer.allocUnsafe(2 + Buffer.byteLength(namespace) + INDEX_POSITION_BYTES);
  const positionAt = writeNamespace(key, namespace);
  key.writeUIntBE(createdAt, positionAt, 6);
  key.write(id, positionAt + 6, "base64url");
  return key;
}

/** The first key of a namespace's unfinished records that were created at `createdAt`, ms, or later. */
export function unfinishedStart(namespace: string, createdAt: number): Buffer {
  const start = Buffer.allocUnsafe(6);
  start.writeUIntBE(createdAt, 0, 6);
  return unfinishedAt(namespace, start);
}

/** The range of all unfinished records of a namespace. */
export function unfinishedRange(namespace: string): KeyRange {
  const positionBytes = INDEX_POSITION_BYTES;
  return {
    gte: unfinishedAt(namespace, Buffer.alloc(0)),
    lt: unfinishedAt(namespace, Buffer.alloc(positionBytes + 1, 0xff)),
  };
}

/** The key of a namespace's unfinished record at a position, or the first key of those that start with it. */
export function unfinishedAt(namespace: string, position: Buffer): Buffer {
  const key = Buffer.allocUnsafe(2 + Buffer.byteLength(namespace) + position.length);
  key.set(position, writeNamespace(key, namespace));
  return key;
}

/** Writes the kind and the namespace, and returns the offset after them. */
function writeNamespace(key: Buffer, namespace: string): number {
  key[0] = UNFINISHED;
  const length = key.write(namespace, 2);
  key[1] = length;
  return 2 + length;
}

/** The position of an index entry within its namespace: time of creation and id. */
export function indexPositionOf(key: Buffer): Buffer {
  return key.subarray(key.length - INDEX_POSITION_BYTES);
}

/** The id of the record that an index entry stands for. */
export function unfinishedIdOf(key: Buffer): string {
  return key.toString("base64url", key.length - ID_BYTES);
}

export function indexKey(name: string, row: string): Buffer {
  return Buffer.from(`i${name}\0${row}`);
}

/** The first possible key after `key`. */
export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}
