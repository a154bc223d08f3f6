import { CHARACTER_BYTES_MAX } from "../../base/text.ts";

const DOLLAR = 0x24;
const STAR = 0x2a;
const ZERO = 0x30;
const CR = 0x0d;
const LF = 0x0a;
/** Space for a type byte, a length of at most ten digits, and two line ends, bytes. */
const FRAME_BYTES = 15;
/** Size of the buffer that is kept for the next command, bytes. A larger one is given back. */
const KEPT_BYTES = 64 * 1024;
/** Added when the buffer grows, so that short arguments after a large one do not double it. */
const SPARE_BYTES = 1024;

/** Writes a command, or part of one, in the protocol of Redis (RESP), into a buffer that is used again and again. */
export class RespWriter {
  #room = Buffer.allocUnsafe(4096);
  #end = 0;

  get length(): number {
    return this.#end;
  }

  /** Keeps only the first `length` bytes. */
  cut(length: number): void {
    this.#end = length;
  }

  restart(): void {
    this.cut(0);
    if (this.#room.length > KEPT_BYTES) this.#room = Buffer.allocUnsafe(KEPT_BYTES);
  }

  /** Begins a command with this number of arguments, its name included. */
  array(length: number): void {
    this.#reserve(FRAME_BYTES);
    this.#head(STAR, length);
  }

  /** Writes an argument, and returns where its first byte is. */
  text(value: string): number {
    this.#reserve(FRAME_BYTES + value.length * CHARACTER_BYTES_MAX);
    const from = this.#end;
    // Nearly all texts are ASCII: then their length in bytes is known beforehand, and they are written once.
    this.#head(DOLLAR, value.length);
    let at = this.#end;
    const written = this.#room.write(value, at);
    if (written !== value.length) {
      this.#end = from;
      this.#head(DOLLAR, written);
      at = this.#end;
      this.#room.write(value, at);
    }
    this.#end += written;
    this.#lineEnd();
    return at;
  }

  /** Reserves bytes for whole arguments, which the caller fills in, and returns where they begin in {@link room}. */
  claim(bytes: number): number {
    this.#reserve(bytes);
    this.#end += bytes;
    return this.#end - bytes;
  }

  /** The buffer; valid until more is written. */
  get room(): Buffer {
    return this.#room;
  }

  bytes(value: Uint8Array): void {
    this.#reserve(FRAME_BYTES + value.length);
    this.#head(DOLLAR, value.length);
    this.#room.set(value, this.#end);
    this.#end += value.length;
    this.#lineEnd();
  }

  /** Writes an argument: the first `length` bytes of `room`. */
  bytesOf(room: Buffer, length: number): void {
    this.#reserve(FRAME_BYTES + length);
    this.#head(DOLLAR, length);
    room.copy(this.#room, this.#end, 0, length);
    this.#end += length;
    this.#lineEnd();
  }

  argument(value: string | number | Uint8Array): void {
    if (typeof value === "object") this.bytes(value);
    else this.text(typeof value === "string" ? value : String(value));
  }

  /** Writes everything that `other` has. */
  append(other: RespWriter): void {
    this.#reserve(other.#end);
    other.#room.copy(this.#room, this.#end, 0, other.#end);
    this.#end += other.#end;
  }

  /** Returns a copy of everything written. */
  finish(): Buffer {
    const copy = Buffer.allocUnsafe(this.#end);
    this.#room.copy(copy, 0, 0, this.#end);
    return copy;
  }

  #head(mark: number, length: number): void {
    const room = this.#room;
    const from = this.#end;
    room[from] = mark;
    let digits = 1;
    for (let rest = length; rest >= 10; rest = Math.trunc(rest / 10)) digits++;
    let rest = length;
    for (let at = from + digits; at > from; at--) {
      room[at] = ZERO + (rest % 10);
      rest = Math.trunc(rest / 10);
    }
    this.#end = from + 1 + digits;
    this.#lineEnd();
  }

  #lineEnd(): void {
    this.#room[this.#end++] = CR;
    this.#room[this.#end++] = LF;
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#room.length) return;
    const room = Buffer.allocUnsafe(Math.max(this.#room.length * 2, this.#end + bytes + SPARE_BYTES));
    this.#room.copy(room, 0, 0, this.#end);
    this.#room = room;
  }
}
