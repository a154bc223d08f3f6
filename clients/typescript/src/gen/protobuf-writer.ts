/** Writes the fields that the contract has. The TypeScript client has a copy of this file: `npm run generate`. */
const VARINT = 0;
const LENGTH = 2;

/** Room that small messages share, bytes. Who keeps one of them keeps the room, so it is not large. */
const ROOM_BYTES = 16 * 1024;
/** With less of it left the next message begins a new one: nearly every message fits. */
const ROOM_BYTES_LEFT = 1024;
/** A longer message is copied out, into memory of its own length. */
const SHARED_BYTES_MAX = 4 * 1024;
const UTF8_BYTES_MAX = 3;
const VARINT_BYTES_MAX = 10;
/** Longest tag and length together. */
const HEAD_BYTES = 2 * VARINT_BYTES_MAX;
const TWO_TO_28 = 2 ** 28;
/** Up to this length a loop beats the call into native code. */
const SHORT_TEXT = 16;
/** What the length of an item mostly takes: 128 to 16 383 bytes. */
const ITEM_LENGTH_BYTES = 2;

/** A message where it was written, which nobody writes to again; in front of it what makes it an item of a batch. */
export interface EncodedMessage {
  readonly bytes: Buffer;
  /** Where the item begins. */
  readonly itemAt: number;
  /** Where the message begins. */
  readonly at: number;
  readonly end: number;
}

/** An integer of up to 64 bits: a number, a bigint, or what reads as decimal digits. */
export type Integer = number | bigint | string | { toString(): string };

/** Writes a message field by field. Fields that hold their default are left out, as proto3 has it. */
export class ProtobufWriter {
  #bytes = Buffer.allocUnsafeSlow(ROOM_BYTES);
  #itemAt = 0;
  #start = 0;
  #at = 0;

  constructor() {
    this.begin();
  }

  /** Begins a message; what was written of one that was not taken is forgotten. */
  begin(): void {
    if (this.#bytes.length - this.#itemAt < ROOM_BYTES_LEFT) this.#newRoom();
    this.#at = this.#itemAt;
    this.#varint(1 * 8 + LENGTH);
    this.#at += ITEM_LENGTH_BYTES;
    this.#start = this.#at;
  }

  /** Takes what was written since {@link begin}, which has to come before anything else is written. */
  take(): EncodedMessage {
    const at = this.#fillIn(this.#start, ITEM_LENGTH_BYTES);
    const bytes = this.#bytes;
    const itemAt = this.#itemAt;
    const end = this.#at;
    if (bytes.length === ROOM_BYTES && end - itemAt <= SHARED_BYTES_MAX) {
      this.#itemAt = end;
      return { bytes, itemAt, at, end };
    }
    const own = Buffer.from(bytes.subarray(itemAt, end));
    if (bytes.length !== ROOM_BYTES) this.#newRoom();
    return { bytes: own, itemAt: 0, at: at - itemAt, end: own.length };
  }

  #newRoom(): void {
    this.#bytes = Buffer.allocUnsafeSlow(ROOM_BYTES);
    this.#itemAt = 0;
  }

  boolean(field: number, value: boolean | undefined): void {
    if (value === true) this.presentInteger(field, 1);
  }

  integer(field: number, value: Integer | undefined): void {
    if (value !== undefined && value !== 0 && value !== "0" && value !== 0n) this.presentInteger(field, value);
  }

  /** Writes the number of an `optional` field or of a member of a `oneof`, 0 included. */
  presentInteger(field: number, value: Integer): void {
    this.#reserve(HEAD_BYTES);
    this.#varint(field * 8 + VARINT);
    const number = typeof value === "number" ? value : Number(value);
    if (number >= 0 && number <= Number.MAX_SAFE_INTEGER) this.#varint(number);
    else this.#longVarint(BigInt.asUintN(64, BigInt(value as string)));
  }

  /** A member of an enum, by its name or its number. */
  member(field: number, value: string | number | undefined, numbers: ReadonlyMap<string, number>): void {
    this.integer(field, typeof value === "string" ? numbers.get(value) : value);
  }

  text(field: number, value: string | undefined): void {
    if (value !== undefined && value !== "") this.presentText(field, value);
  }

  /** Writes a text, an empty one included. */
  presentText(field: number, value: string): void {
    const start = this.open(field);
    this.#reserve(value.length * UTF8_BYTES_MAX);
    if (value.length > SHORT_TEXT || !this.#shortAscii(value)) this.#at += this.#bytes.write(value, this.#at, "utf8");
    this.close(start);
  }

  /** Whether it was written, being ASCII. */
  #shortAscii(value: string): boolean {
    let at = this.#at;
    for (let index = 0; index < value.length; index++) {
      const unit = value.charCodeAt(index);
      if (unit > 0x7f) return false;
      this.#bytes[at++] = unit;
    }
    this.#at = at;
    return true;
  }

  /** Bytes, or a text that stands for its UTF-8. */
  bytes(field: number, value: Uint8Array | string | undefined): void {
    if (value !== undefined && value.length > 0) this.presentBytes(field, value);
  }

  /** Writes bytes, an empty field included. */
  presentBytes(field: number, value: Uint8Array | string): void {
    if (typeof value === "string") {
      this.presentText(field, value);
      return;
    }
    this.#reserve(value.length + HEAD_BYTES);
    this.#varint(field * 8 + LENGTH);
    this.#varint(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** A map from text to text. */
  map(field: number, value: Readonly<Record<string, string>> | undefined): void {
    for (const name in value) {
      const start = this.open(field);
      this.text(1, name);
      this.text(2, value[name]);
      this.close(start);
    }
  }

  /** Begins a message within; its length is filled in by {@link close}. */
  open(field: number): number {
    this.#reserve(HEAD_BYTES);
    this.#varint(field * 8 + LENGTH);
    return ++this.#at;
  }

  close(start: number): void {
    this.#fillIn(start, 1);
  }

  /** Puts the length before what begins at `start`, where `room` bytes were left for it; where it begins now. */
  #fillIn(start: number, room: number): number {
    const length = this.#at - start;
    const more = lengthOfVarint(length) - room;
    if (more !== 0) {
      this.#reserve(VARINT_BYTES_MAX);
      this.#bytes.copyWithin(start + more, start, this.#at);
    }
    this.#at = start - room;
    this.#varint(length);
    const begins = this.#at;
    this.#at += length;
    return begins;
  }

  #varint(value: number): void {
    let rest = value;
    while (rest >= TWO_TO_28) {
      this.#bytes[this.#at++] = (rest & 0x7f) | 0x80; // exact for all safe integers, and faster than %
      rest = Math.floor(rest / 128);
    }
    while (rest > 0x7f) {
      this.#bytes[this.#at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#bytes[this.#at++] = rest;
  }

  #longVarint(value: bigint): void {
    let rest = value;
    for (; rest > 0x7fn; rest >>= 7n) this.#bytes[this.#at++] = Number(rest & 0x7fn) | 0x80;
    this.#bytes[this.#at++] = Number(rest);
  }

  /** Makes room behind what is written, which keeps its place. */
  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow((this.#at + bytes) * 2);
    this.#bytes.copy(larger, this.#itemAt, this.#itemAt, this.#at);
    this.#bytes = larger;
  }
}

/** The bytes of a written message. */
export function messageBytes({ bytes, at, end }: EncodedMessage): Buffer {
  return bytes.subarray(at, end);
}

function lengthOfVarint(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 0x7f; rest >>>= 7) bytes++;
  return bytes;
}
