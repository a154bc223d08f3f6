/**
 * A separately stored body. It may be compressed with raw deflate, which needs no flag: a stored body is
 * compressed exactly if it is shorter than the result's `bodySize`.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { SMALL_BODY_BYTES_MAX } from "../../domain/result.ts";
import { isEncrypted } from "./encrypted.ts";

/** A long body is only compressed if this many bytes from its middle shrink, so that images cost little CPU. */
const SAMPLE_BYTES = 4096;
const SAMPLED_BYTES_MIN = 4 * SAMPLE_BYTES;

/** The bytes to store for a body. It is compressed if it is over 1 KiB and that saves an eighth. */
export function packBody(body: Uint8Array): Uint8Array {
  if (body.length <= SMALL_BODY_BYTES_MAX || isEncrypted(body)) return body;
  const middle = body.length >> 1;
  if (body.length >= SAMPLED_BYTES_MIN && !deflated(body.subarray(middle, middle + SAMPLE_BYTES))) return body;
  return deflated(body) ?? body;
}

function deflated(bytes: Uint8Array): Buffer | undefined {
  // One chunk that is large enough: the default allocates 16 KiB, which a small body would keep alive.
  const packed = deflateRawSync(bytes, { level: 1, chunkSize: bytes.length + 64 });
  return packed.length * 8 <= bytes.length * 7 ? packed : undefined;
}

/**
 * The body that `stored` stands for. The caller checks its digest.
 * @throws if it does not have `bodySize` bytes. It never inflates beyond that size.
 */
export function unpackBody(stored: Buffer, bodySize: number): Buffer {
  // A stored body came in one message. A corrupt size must not be allocated.
  if (bodySize > MESSAGE_BYTES_MAX) throw new Error(`a body of ${bodySize} bytes`);
  const isDeflated = stored.length < bodySize && bodySize > SMALL_BODY_BYTES_MAX;
  const body = isDeflated ? inflateRawSync(stored, { maxOutputLength: bodySize, chunkSize: bodySize + 1 }) : stored;
  if (body.length !== bodySize) throw new Error(`a body of ${body.length}, not ${bodySize} bytes`);
  return body;
}
