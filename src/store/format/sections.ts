/** The sections of a packed record. Each is canonical: equal values are equal bytes, and an absent value is empty. */
import { epochMs } from "../../base/units.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { type Fingerprint, FREQUENT, FREQUENT_ALGORITHMS } from "../../domain/fingerprint.ts";
import type { Checkpoint } from "../../domain/record.ts";
import type { StoredResult } from "../../domain/result.ts";
import type { Ordering, OrderingMode } from "../../domain/stream.ts";
import { unpackBody } from "./body.ts";
import { ByteWriter } from "./byte-writer.ts";

export const EMPTY_SECTION = Buffer.alloc(0);

const scratch = new ByteWriter();

/** Packs one section separately. */
function section(write: (out: ByteWriter) => void): Buffer {
  scratch.restart();
  write(scratch);
  return scratch.finish();
}

const SHA256_BYTES = 32;
/** Length of a W3C trace context of version 00: trace id, parent id and flags. */
export const TRACE_BYTES = 25;

/** Reads one part of `bytes` after the other. It throws rather than read beyond the end. */
export class ByteReader {
  readonly #bytes: Buffer;
  #at: number;

  constructor(bytes: Buffer, at: number) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** The next `length` bytes, as a view. Most sections are empty, and no view is made for them. */
  take(length: number): Buffer {
    if (length === 0) return EMPTY_SECTION;
    const from = this.#advance(length);
    return this.#bytes.subarray(from, this.#at);
  }

  text(length: number): string {
    if (length === 0) return "";
    const from = this.#advance(length);
    return this.#bytes.toString("utf8", from, this.#at);
  }

  /** The next number, of `size` bytes. */
  number(size: 1 | 2 | 4 | 6): number {
    const from = this.#advance(size);
    return this.#bytes.readUIntBE(from, size);
  }

  uint64(): bigint {
    return this.#bytes.readBigUInt64BE(this.#advance(8));
  }

  /** All bytes that are left. */
  rest(): Buffer {
    return this.take(this.#bytes.length - this.#at);
  }

  /** Moves on by `length` bytes, and returns where they begin. */
  #advance(length: number): number {
    const from = this.#at;
    if (from + length > this.#bytes.length) throw new RangeError(`a section of ${length} bytes runs over the end`);
    this.#at = from + length;
    return from;
  }
}

export function packFingerprint(fingerprint: Fingerprint | undefined): Buffer {
  return section((out) => writeFingerprint(out, fingerprint));
}

/** An algorithm that is not a frequent one is written as text after its length. */
export function writeFingerprint(out: ByteWriter, fingerprint: Fingerprint | undefined): void {
  if (fingerprint === undefined) return;
  const frequent = FREQUENT_ALGORITHMS.indexOf(fingerprint.algorithm);
  if (frequent < 0) out.textWithLength(fingerprint.algorithm, 1);
  else out.byte(FREQUENT + frequent);
  out.bytes(fingerprint.digest);
}

export function unpackFingerprint(bytes: Buffer): Fingerprint | undefined {
  if (bytes.length === 0) return undefined;
  const parts = new ByteReader(bytes, 0);
  const first = parts.number(1);
  const algorithm = first < FREQUENT ? parts.text(first) : FREQUENT_ALGORITHMS[first - FREQUENT];
  if (algorithm === undefined) throw new Error(`fingerprint algorithm ${first}`);
  return { algorithm, digest: parts.rest() };
}

/** Writes a `traceparent` of version 00, or nothing if it is empty. Other versions have been rejected before. */
export function writeTrace(out: ByteWriter, traceparent: string): void {
  if (traceparent === "") return;
  out.hex(traceparent.slice(3, 35));
  out.hex(traceparent.slice(36, 52));
  out.hex(traceparent.slice(53));
}

export function unpackTrace(bytes: Buffer): string {
  if (bytes.length === 0) return "";
  if (bytes.length !== TRACE_BYTES) throw new Error(`a trace of ${bytes.length} bytes`);
  const hex = bytes.toString("hex");
  return `00-${hex.slice(0, 32)}-${hex.slice(32, 48)}-${hex.slice(48)}`;
}

/** The parts before the key of the address written last. The next address mostly shares them. */
let prefix: (Omit<RecordAddress, "key"> & { readonly bytes: Buffer }) | undefined;

export function writeAddress(out: ByteWriter, { namespace, operation, stream, key }: RecordAddress): void {
  if (prefix?.namespace !== namespace || prefix.operation !== operation || prefix.stream !== stream) {
    prefix = packPrefix(namespace, operation, stream);
  }
  out.bytes(prefix.bytes);
  out.text(key);
}

function packPrefix(namespace: string, operation: string, stream: string) {
  const bytes = section((out) => {
    out.textWithLength(namespace, 1);
    out.textWithLength(operation, 1);
    out.textWithLength(stream, 2);
  });
  return { namespace, operation, stream, bytes };
}

export function unpackAddress(bytes: Buffer): RecordAddress {
  const parts = new ByteReader(bytes, 0);
  const namespace = parts.text(parts.number(1));
  const operation = parts.text(parts.number(1));
  const stream = parts.text(parts.number(2));
  return { namespace, operation, stream, key: parts.rest().toString() };
}

/** Modes in the order of their numbers on disk, which start at 1. */
export const MODES: readonly OrderingMode[] = ["strict_next", "monotonic", "last_write_wins", "exact"];
export const ADOPTS = 1;
export const SKIPS = 2;

export function writeOrdering(out: ByteWriter, ordering: Ordering | undefined): void {
  if (ordering === undefined) return;
  const adopts = ordering.onUnknownStream === "adopt" ? ADOPTS : 0;
  out.byte(MODES.indexOf(ordering.mode) + 1);
  out.byte(adopts | (ordering.onTerminalFailure === "skip" ? SKIPS : 0));
  for (const number of [ordering.sequence, ordering.epoch, ordering.tiebreak, ordering.initial]) out.uint64(number);
}

export function packOrdering(ordering: Ordering | undefined): Buffer {
  return section((out) => writeOrdering(out, ordering));
}

export function unpackOrdering(bytes: Buffer): Ordering | undefined {
  if (bytes.length === 0) return undefined;
  const mode = MODES[bytes.readUInt8(0) - 1];
  if (mode === undefined) throw new Error(`ordering mode ${bytes.readUInt8(0)}`);
  const flags = bytes.readUInt8(1);
  const number = (nth: number) => bytes.readBigUInt64BE(2 + nth * 8);
  return {
    mode,
    sequence: number(0),
    epoch: number(1),
    tiebreak: number(2),
    initial: number(3),
    onUnknownStream: (flags & ADOPTS) === 0 ? "require_initial" : "adopt",
    onTerminalFailure: (flags & SKIPS) === 0 ? "block" : "skip",
  };
}

export function packCheckpoint(checkpoint: Checkpoint | undefined): Buffer {
  return section((out) => writeCheckpoint(out, checkpoint));
}

export function writeCheckpoint(out: ByteWriter, checkpoint: Checkpoint | undefined): void {
  if (checkpoint === undefined) return;
  out.uint64(checkpoint.step);
  out.number(checkpoint.savedAt, 6);
  out.textWithLength(checkpoint.name, 2);
  out.bytes(checkpoint.data);
}

export function unpackCheckpoint(bytes: Buffer): Checkpoint | undefined {
  if (bytes.length === 0) return undefined;
  const parts = new ByteReader(bytes, 0);
  const step = parts.uint64();
  const savedAt = epochMs(parts.number(6));
  const name = parts.text(parts.number(2));
  return { name, step, savedAt, data: parts.rest() };
}

export function packResult(result: StoredResult | undefined): Buffer {
  return section((out) => writeResult(out, result));
}

/** Writes a result. The body follows if it is stored inline; otherwise only its size and digest are written. */
export function writeResult(out: ByteWriter, result: StoredResult | undefined): void {
  if (result === undefined) return;
  out.number(result.bodySize, 4);
  out.byte(result.bodySha256 === undefined ? 0 : 1);
  if (result.bodySha256 !== undefined) out.bytes(result.bodySha256);
  out.textWithLength(result.contentType, 2);
  out.textWithLength(result.reference, 2);
  out.number(result.metadata.length * 2, 2);
  for (const [name, value] of result.metadata) {
    out.textWithLength(name, 2);
    out.textWithLength(value, 2);
  }
  if (result.bodySha256 === undefined && result.body !== undefined) out.bytes(result.body);
}

/** What a record says about its result outside of the result's section. */
interface ResultContext {
  readonly bodyIsSeparate: boolean;
  /** The separately stored body, if it is still there. */
  readonly body: Buffer | undefined;
  readonly omitted: StoredResult["omitted"];
}

export function unpackResult(
  bytes: Buffer,
  { bodyIsSeparate, body: separateBody, omitted }: ResultContext,
): StoredResult | undefined {
  if (bytes.length === 0) return undefined;
  const parts = new ByteReader(bytes, 0);
  const bodySize = parts.number(4);
  const bodySha256 = parts.number(1) === 1 ? parts.take(SHA256_BYTES) : undefined;
  const contentType = parts.text(parts.number(2));
  const reference = parts.text(parts.number(2));
  const metadata: [string, string][] = [];
  for (let left = parts.number(2); left > 0; left -= 2)
    metadata.push([parts.text(parts.number(2)), parts.text(parts.number(2))]);
  const inline = parts.rest();
  if (bodySha256 !== undefined && inline.length > 0) throw new Error(`${inline.length} bytes behind the result`);
  const body =
    bodySha256 === undefined ? inline : bodyIsSeparate ? separateBody && unpackBody(separateBody, bodySize) : undefined;
  if (body !== undefined && body.length !== bodySize)
    throw new Error(`a body of ${body.length}, not ${bodySize} bytes`);
  const present = { metadata: metadata.length > 0, reference: reference !== "", content_type: contentType !== "" };
  if (omitted.some((field) => present[field])) throw new Error("a field is present but marked as omitted");
  return { body, contentType, metadata, reference, bodySize, bodySha256, omitted };
}
