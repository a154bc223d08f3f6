/** Wraps already encoded messages in a `SessionRequest`. */
import type { EncodedMessage } from "./gen/protobuf-writer.ts";

const VARINT = 0;
const LENGTH = 2;

/** An empty placeholder, which replaces a message that is no longer needed. */
export const NO_MESSAGE: EncodedMessage = { bytes: Buffer.alloc(0), itemAt: 0, at: 0, end: 0 };

/** Joins messages as the items of a batch, in order. If all are adjacent in one buffer, nothing is copied. */
export function joinItems(items: readonly EncodedMessage[]): Buffer {
  const runs: Buffer[] = [];
  for (let next = 0; next < items.length;) {
    const { bytes, itemAt, end } = items[next++] ?? NO_MESSAGE;
    let runEnd = end;
    for (; next < items.length; next++) {
      const following = items[next] ?? NO_MESSAGE;
      if (following.bytes !== bytes || following.itemAt !== runEnd) break;
      runEnd = following.end;
    }
    runs.push(bytes.subarray(itemAt, runEnd));
  }
  const [only = NO_MESSAGE.bytes, ...more] = runs;
  return more.length === 0 ? only : Buffer.concat(runs);
}

/** Encodes a `SessionRequest`. `call` is the encoded call, and `member` is the number of the field that holds it. */
export function sessionRequest(correlationId: number, member: number, call: Buffer): Buffer {
  const head: number[] = [];
  for (const value of [1 * 8 + VARINT, correlationId, member * 8 + LENGTH, call.length]) {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) head.push((rest & 0x7f) | 0x80);
    head.push(rest);
  }
  return Buffer.concat([Buffer.from(head), call]);
}
