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
      const length = view.getUint16(at + 4, true);
      const type = view.getUint8(at + 6);
      const next = at + HEADER_BYTES + length;
      if (next > end && end - block < BLOCK_BYTES) return;
      const neverWritten = type === 0 && length === 0;
      if (neverWritten || next > end || view.getUint32(at, true) !== mask(crc32c(view, at + 6, next))) {
        yield { type: UNREADABLE, data: file.subarray(at, neverWritten ? at : end) };
        break;
      }
      yield { type, data: file.subarray(at + HEADER_BYTES, next) };
      at = next;
    }
  }
}

/** A checksum as LevelDB stores it. */
export function mask(sum: number): number {
  return (((sum >>> 15) | (sum << 17)) + MASK) >>> 0;
}
