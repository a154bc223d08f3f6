import { hash } from "node:crypto";
import { CHARACTER_BYTES_MAX, charCodeAt } from "../base/text.ts";
import { SLOT_COUNT, type Slot, slot } from "../base/units.ts";

/** The identity of a record. Two addresses name the same record only if all four parts are equal. */
export interface RecordAddress {
  readonly namespace: string;
  readonly operation: string;
  /** The ordering scope. Records of one stream live on one shard. Empty if the record is not ordered. */
  readonly stream: string;
  readonly key: string;
}

/** The id under which a record or a stream is stored, and its slot: the hash bucket that decides its shard. */
export interface Location {
  /** 192 bits of SHA-256 over the length-prefixed parts, as 32 characters of [A-Za-z0-9_-]. */
  readonly id: string;
  readonly slot: Slot;
}

export interface RecordLocation extends Location {
  /**
   * The whole digest, of which `id` is a prefix. Copying it is twice as fast as copying `id`, a sliced string in V8.
   */
  readonly digest: string;
  /** The id of the record's stream; undefined if it has none. */
  readonly streamId: string | undefined;
}

/** The identity of a stream. */
export interface StreamAddress {
  readonly namespace: string;
  /** The stream's name; never empty. */
  readonly stream: string;
}

/** Length of an id: the characters of base64url that hold 192 bits. Finding a collision would take 2^96 attempts. */
export const ID_LENGTH = 32;

/**
 * Hashes an address. Every part is prefixed with its length, so that no delimiter can be injected and no two addresses
 * share an input. The slot comes from the stream if there is one, so that a stream and its records are on one shard.
 * Otherwise it comes from the whole address.
 */
export function locationOf(address: RecordAddress): RecordLocation {
  const digest = digestOfAddress(address);
  const id = idOf(digest);
  if (address.stream === "") return { id, digest, slot: slotOf(digest), streamId: undefined };
  const { id: streamId, slot } = streamLocationOf(address);
  return { id, digest, slot, streamId };
}

/** Replaces a string that is too long for a part of an address with its digest. */
export function shortened(text: string, bytesMax: number): string {
  const valid = text.toWellFormed();
  return Buffer.byteLength(valid) <= bytesMax ? valid : `sha256:${hash("sha256", valid, "hex")}`;
}

/** Hashes the address of a stream. A stream lives in the same slot as its records. */
export function streamLocationOf(address: StreamAddress): Location {
  const digest = digestOfStream(address);
  return { id: idOf(digest), slot: slotOf(digest) };
}

function idOf(digest: string): string {
  return digest.slice(0, ID_LENGTH);
}

/**
 * Takes 30 bits of an id as the seed of a checksum. They do not overlap the bits that make the slot, so addresses in
 * one slot do not have similar seeds.
 */
export function checksumSeedOf(id: string): number {
  let bits = 0;
  for (let position = 3; position < 8; position++) bits = (bits << 6) | sextetOf(id, position);
  return bits;
}

/** The slot of a digest, from its first 16 bits: two characters of base64url and four bits of the third. */
export function slotOf(digest: string): Slot {
  const bits = (sextetOf(digest, 0) << 10) | (sextetOf(digest, 1) << 4) | (sextetOf(digest, 2) >> 2);
  return slot(bits % SLOT_COUNT);
}

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
/** The six bits that each base64url character stands for, by character code. */
const SEXTETS = Uint8Array.from({ length: 128 }, (_, code) => Math.max(0, ALPHABET.indexOf(String.fromCharCode(code))));

function sextetOf(digest: string, position: number): number {
  return SEXTETS[charCodeAt(digest, position)] ?? 0;
}

/** Bytes of the big-endian length that is written before each part. */
const LENGTH_BYTES = 4;

/** Collects the parts of an address, each after its length in bytes, and hashes them. The buffer is reused. */
class HashInput {
  #buffer = Buffer.allocUnsafe(1024);
  /** The part of the buffer that was hashed last. It is reused, because the next input usually has the same length. */
  #view = this.#buffer.subarray(0, 0);
  #end = 0;

  /** Number of bytes added so far. */
  get end(): number {
    return this.#end;
  }

  /** Drops everything after the first `end` bytes. */
  truncate(end: number): void {
    this.#end = end;
  }

  add(part: string): void {
    const offset = this.#end + LENGTH_BYTES;
    this.#reserve(offset + part.length * CHARACTER_BYTES_MAX);
    const bytes = this.#buffer.write(part, offset);
    this.#buffer.writeUInt32BE(bytes, this.#end);
    this.#end = offset + bytes;
  }

  /** The SHA-256 of all parts, in base64url. */
  digest(): string {
    if (this.#view.length !== this.#end) this.#view = this.#buffer.subarray(0, this.#end);
    return hash("sha256", this.#view, "base64url");
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(bytes * 2);
    this.#buffer.copy(larger, 0, 0, this.#end);
    this.#buffer = larger;
    this.#view = larger.subarray(0, 0);
  }
}

/** One input for addresses and one for streams are enough, because hashing is synchronous. */
const addressInput = new HashInput();
const streamInput = new HashInput();

/**
 * The address parts that `addressInput` holds before the key, and the offset at which they end. The next address
 * usually has the same parts, so they need not be written again.
 */
let prefix:
  | { readonly namespace: string; readonly operation: string; readonly stream: string; readonly end: number }
  | undefined;

function digestOfAddress({ namespace, operation, stream, key }: RecordAddress): string {
  if (prefix?.namespace !== namespace || prefix.operation !== operation || prefix.stream !== stream) {
    prefix = undefined; // stays undefined until all parts are written
    addressInput.truncate(0);
    for (const part of [namespace, operation, stream]) addressInput.add(part);
    prefix = { namespace, operation, stream, end: addressInput.end };
  }
  addressInput.truncate(prefix.end);
  addressInput.add(key);
  return addressInput.digest();
}

function digestOfStream({ namespace, stream }: StreamAddress): string {
  streamInput.truncate(0);
  streamInput.add(namespace);
  streamInput.add(stream);
  return streamInput.digest();
}
