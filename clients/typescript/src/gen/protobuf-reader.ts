/** Reads the fields that the contract has. The TypeScript client has a copy of this file: `npm run generate`. */
const VARINT = 0;
const FIXED64 = 1;
const LENGTH = 2;
const FIXED32 = 5;
/** Bytes of the longest number there is. */
const VARINT_BYTES_MAX = 10;

/** What a decoder leaves where bytes were no UTF-8. */
const REPLACEMENT = "\ufffd";
/** Stands between the paths of bad texts where a message within begins. */
const WITHIN = "";
/** Longest text that is compared with the one before, bytes: reading a longer one anew is faster. */
const CACHED_BYTES_MAX = 64;
const ASCII = /^[ -~]*$/;

/** The last value of a text that most messages have in common: no new string is made where it comes again. */
export class CachedString {
  #text = "";
  readonly #bytes: Buffer = Buffer.alloc(CACHED_BYTES_MAX);

  /** The last value, if these bytes say the same. */
  at(bytes: Buffer, start: number, end: number): string | undefined {
    if (this.#text.length !== end - start) return undefined;
    const last = this.#bytes;
    for (let at = start; at < end; at++) if (bytes[at] !== last[at - start]) return undefined;
    return this.#text;
  }

  /** Keeps a value for the next message, if it is short and ASCII. */
  keep(text: string, bytes: Buffer, start: number, end: number): void {
    if (end - start > CACHED_BYTES_MAX || !ASCII.test(text)) return;
    bytes.copy(this.#bytes, 0, start, end);
    this.#text = text;
  }
}

/** Reads the fields of one message. `into` is what an earlier piece of the same message held. */
export type ReadMessage<T> = (reader: ProtobufReader, into?: T | null) => T;

/** Thrown when bytes are no message. */
export class Unreadable extends Error {}

/** Reads a message field by field: {@link next} says which comes, and the caller what it is. */
export class ProtobufReader {
  readonly #bytes: Buffer;
  #at = 0;
  #end: number;
  #wireType = 0;
  #numberAt = 0;
  #invalid: string[] | undefined;
  /** Number of the field at hand. */
  field = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  /** Goes on to the next field of the message at hand and returns its number; 0 at the end of the message. */
  next(): number {
    if (this.#at >= this.#end) {
      if (this.#at > this.#end) throw new Unreadable("a field extends past the end of its message");
      return 0;
    }
    const first = this.#bytes[this.#at] ?? 0;
    // Fields up to the fifteenth have a tag of one byte.
    const isShort = first < 0x80;
    if (isShort) this.#at++;
    const tag = isShort ? first : this.#varint();
    const field = isShort ? tag >>> 3 : Math.floor(tag / 8);
    if (field === 0) throw new Unreadable("field 0");
    this.#wireType = tag & 7;
    this.field = field;
    return field;
  }

  /** Goes into a message within: {@link next} is 0 at its end. Returns what {@link leave} needs. */
  enter(): number {
    const end = this.#endOfLength();
    const outer = this.#end;
    this.#end = end;
    if (this.#invalid !== undefined) this.#invalid.push(WITHIN);
    return outer;
  }

  /**
   * Leaves a message that was read to its end. `name` is its field's in the paths of {@link invalidUtf8}; left out,
   * none of its texts is named there.
   */
  leave(outer: number, name?: string): void {
    this.#end = outer;
    if (this.#invalid !== undefined) this.#nameInvalid(this.#invalid, name);
  }

  /** Reads a message within, and adds it to `into`, if an earlier piece of it has come. `name` as in {@link leave}. */
  message<T>(read: ReadMessage<T>, into?: T | null, name?: string): T {
    const outer = this.enter();
    const value = read(this, into);
    this.leave(outer, name);
    return value;
  }

  /** Reads an entry of a map from text to text. */
  mapEntry(map: Record<string, string>, name?: string): void {
    const end = this.#endOfLength();
    const outer = this.#end;
    this.#end = end;
    let key = "";
    let value = "";
    while (this.next() !== 0) {
      if (this.field === 1) key = this.text(name);
      else if (this.field === 2) value = this.text(name && `${name}.${key}`);
      else this.skip();
    }
    this.#end = outer;
    map[key] = value;
  }

  boolean(): boolean {
    return this.#number() !== 0;
  }

  /** An unsigned number; of more than 32 bits only the lowest 32 count. */
  uint32(): number {
    const value = this.#number();
    return value <= 0xffff_ffff ? value : Number(BigInt.asUintN(32, this.#exact()));
  }

  int32(): number {
    const value = this.#number();
    return value <= 0x7fff_ffff ? value : Number(BigInt.asIntN(32, this.#exact()));
  }

  /** The member of an enum by its number. One that this version does not know stays a number. */
  member<Name extends string>(names: readonly Name[]): Name {
    const value = this.int32();
    return names[value] ?? (value as unknown as Name); // as proto-loader has it, whose types say otherwise too
  }

  /** A number of 64 bits as decimal digits. */
  uint64(): string {
    const value = this.#number();
    return String(Number.isSafeInteger(value) ? value : this.#exact());
  }

  /** Reads a number of 64 bits that is below 0 where the highest bit is set, as decimal text. */
  int64(): string {
    const value = this.#number();
    return String(Number.isSafeInteger(value) ? value : BigInt.asIntN(64, this.#exact()));
  }

  /** A number of 64 bits that loses its last digits beyond 2^53: for counts, lengths and times. */
  number(): number {
    return this.#number();
  }

  /** A number of 64 bits. */
  bigint(): bigint {
    const value = this.#number();
    return Number.isSafeInteger(value) ? BigInt(value) : this.#exact();
  }

  /** Calls `read` for each number of a list: they stand one behind the other, or each is a field of its own. */
  numbers(read: () => void): void {
    if (this.#wireType === VARINT) {
      read();
      return;
    }
    this.message(() => {
      this.#wireType = VARINT;
      while (this.#at < this.#end) read();
    });
  }

  /**
   * Reads a text. `name` is the field's in the paths of {@link invalidUtf8}; left out, bytes that are no UTF-8 are fine
   * as replacement characters.
   */
  text(name?: string): string {
    const end = this.#endOfLength();
    const start = this.#at;
    this.#at = end;
    return this.#decode(start, end, name);
  }

  /** Reads the text of a field that mostly holds what it held in the message before. */
  cachedText(cached: CachedString, name?: string): string {
    const end = this.#endOfLength();
    const start = this.#at;
    this.#at = end;
    const last = cached.at(this.#bytes, start, end);
    if (last !== undefined) return last;
    const text = this.#decode(start, end, name);
    cached.keep(text, this.#bytes, start, end);
    return text;
  }

  /** Returns a view. As long as it is used, the whole message stays in memory. */
  bytes(): Buffer {
    const end = this.#endOfLength();
    const view = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return view;
  }

  /** Takes the paths of the texts in the message at hand that were no UTF-8; undefined = all were. */
  invalidUtf8(): readonly string[] | undefined {
    if (this.#invalid === undefined) return undefined;
    const paths = this.#invalid.splice(this.#invalid.lastIndexOf(WITHIN) + 1);
    if (this.#invalid.length === 0) this.#invalid = undefined;
    return paths.length === 0 ? undefined : paths;
  }

  /** Passes over a field that this version does not know. */
  skip(): void {
    if (this.#wireType === VARINT) this.#varint();
    else if (this.#wireType === LENGTH) this.#at = this.#endOfLength();
    else if (this.#wireType === FIXED64) this.#at += 8;
    else if (this.#wireType === FIXED32) this.#at += 4;
    else throw new Unreadable(`wire type ${this.#wireType}`);
  }

  #decode(start: number, end: number, name: string | undefined): string {
    const text = this.#bytes.toString("utf8", start, end);
    if (name === undefined) return text;
    // What was no UTF-8 has become replacement characters, and two different keys would be one.
    if (text.includes(REPLACEMENT) && !Buffer.from(text).equals(this.#bytes.subarray(start, end))) {
      this.#invalid ??= [];
      this.#invalid.push(name);
    }
    return text;
  }

  /** Puts the name of the message that was left before its paths, or drops them where it has none. */
  #nameInvalid(paths: string[], name: string | undefined): void {
    const start = paths.lastIndexOf(WITHIN);
    const own = paths.splice(Math.max(start, 0)).filter((path) => path !== WITHIN);
    if (name !== undefined) for (const path of own) paths.push(`${name}.${path}`);
  }

  #number(): number {
    this.#expect(VARINT);
    this.#numberAt = this.#at;
    return this.#varint();
  }

  /** The number read last, whatever its size. */
  #exact(): bigint {
    let exact = 0n;
    let shift = 0n;
    for (let at = this.#numberAt; at < this.#at; at++, shift += 7n)
      exact |= BigInt((this.#bytes[at] ?? 0) & 0x7f) << shift;
    return BigInt.asUintN(64, exact);
  }

  /** What is over 2^53 loses its last digits. */
  #varint(): number {
    let byte = this.#byte();
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    const last = this.#at + VARINT_BYTES_MAX - 1;
    for (let scale = 128; byte >= 0x80; scale *= 128) {
      if (this.#at >= last) throw new Unreadable("a number is too long");
      byte = this.#byte();
      value += (byte & 0x7f) * scale;
    }
    return value;
  }

  /** A field of another type than the contract's would be read as something else. */
  #expect(wireType: number): void {
    if (this.#wireType !== wireType) throw new Unreadable(`field ${this.field} is of wire type ${this.#wireType}`);
  }

  #endOfLength(): number {
    this.#expect(LENGTH);
    const length = this.#varint();
    const end = this.#at + length;
    if (end > this.#end) throw new Unreadable("a field extends past the end of its message");
    return end;
  }

  #byte(): number {
    const byte = this.#at < this.#end ? this.#bytes[this.#at++] : undefined;
    if (byte === undefined) throw new Unreadable("a number extends past the end of its message");
    return byte;
  }
}
