/**
 * Reads the two kinds of file that LevelDB only appends to: a `.log` with the writes that are in no table yet, and a
 * `MANIFEST` that lists the files of the database. Both consist of blocks of 32 KiB, and each block of fragments:
 *
 * | bytes | content of a fragment; numbers are little-endian |
 * |---|---|
 * | 4 | CRC-32C of everything after the length, rotated by 15 bits and moved by a constant |
 * | 2 | length of the data |
 * | 1 | 1: a whole entry; 2, 3, 4: the first, a middle, the last part of one |
 * | length | data |
 *
 * No fragment crosses the end of a block. If fewer than 7 bytes are left there, they are zeros.
 */
import { crc32c } from "./crc32c.ts";

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
/** The smallest unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
const UNREADABLE = 0;
const WHOLE = 1;
const FIRST = 2;
const MIDDLE = 3;
const LAST = 4;
/** The constant that LevelDB adds to a checksum, so that a log within a log is not taken for a part of it. */
const MASK = 0xa282ead8;

interface Fragment {
  readonly type: number;
  readonly data: Buffer;
}

/** An appended entry in its parts, or the number of bytes that LevelDB cannot read and skips. */
export type Appended = { readonly parts: readonly Buffer[] } | { readonly lostBytes: number };

/**
 * Reads a file by the same rules as LevelDB's recovery. The end of the file may be missing, because a crash can
 * interrupt an append. That is no damage.
 */
export function* readLevelLog(file: Buffer): Generator<Appended> {
  /** The parts of an entry that has begun. */
  let parts: Buffer[] = [];
  for (const { type, data } of readFragments(file)) {
    if (parts.length === 0 || (type !== MIDDLE && type !== LAST)) {
      yield* reportLost(parts);
      parts = [];
      if (type !== WHOLE && type !== FIRST) {
        yield* reportLost([data]);
        continue;
      }
    }
    parts.push(data);
    if (type === FIRST || type === MIDDLE) continue;
    yield { parts };
    parts = [];
  }
}

function* reportLost(parts: readonly Buffer[]): Generator<Appended> {
  const lostBytes = parts.reduce((sum, { length }) => sum + length, 0);
  if (lostBytes > 0) yield { lostBytes };
}

/**
 * Reads the fragments of all blocks. After an error the rest of its block is unreadable, because the wrong part may be
 * the length that leads to the next fragment.
 */
function* readFragments(file: Buffer): Generator<Fragment> {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  for (let block = 0; block < file.length; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, file.length);
    for (let at = block; end - at >= HEADER_BYTES;) {
      const { type, next } = headerAt(view, at);
      if (next > end && end - block < BLOCK_BYTES) return;
      if (!isIntact(view, at)) {
        const neverWritten = type === 0 && next === at + HEADER_BYTES;
        yield { type: UNREADABLE, data: file.subarray(at, neverWritten ? at : end) };
        break;
      }
      yield { type, data: file.subarray(at + HEADER_BYTES, next) };
      at = next;
    }
  }
}

/**
 * The number of bytes from the first unreadable fragment on, if a later entry follows it. Each entry is synced before
 * the next one is appended, so that fragment was acknowledged. It is 0 if a crash may have torn the last entry.
 * LevelDB itself mistakes a wrong length in the last block for the end of the file.
 */
export function bytesAfterDamage(file: Buffer): number {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  let broken: number | undefined;
  for (let at = 0; at + HEADER_BYTES <= file.length;) {
    const { type, next } = headerAt(view, at);
    if (blockEnd(at) - at < HEADER_BYTES) {
      at = blockEnd(at);
    } else if (type >= WHOLE && type <= LAST && isIntact(view, at)) {
      if (broken !== undefined && (type === WHOLE || type === FIRST)) return file.length - broken;
      at = next;
    } else {
      // A torn header can have a type, but only a part of its length.
      const isHeaderTorn = (at + 4) % SECTOR_BYTES >= SECTOR_BYTES - 2;
      const endsEarlier = (type === WHOLE || type === LAST) && next < file.length && !isHeaderTorn;
      if (broken === undefined && endsEarlier) return file.length - at;
      broken ??= at;
      at += 1;
    }
  }
  return 0;
}

/** `next` is the offset after the fragment's data. */
function headerAt(view: DataView, at: number): { readonly type: number; readonly next: number } {
  return { type: view.getUint8(at + 6), next: at + HEADER_BYTES + view.getUint16(at + 4, true) };
}

function isIntact(view: DataView, at: number): boolean {
  const { next } = headerAt(view, at);
  if (next > Math.min(blockEnd(at), view.byteLength)) return false;
  return view.getUint32(at, true) === mask(crc32c(view, at + 6, next));
}

function blockEnd(at: number): number {
  return at - (at % BLOCK_BYTES) + BLOCK_BYTES;
}

/** A checksum as LevelDB stores it. */
export function mask(sum: number): number {
  return (((sum >>> 15) | (sum << 17)) + MASK) >>> 0;
}
