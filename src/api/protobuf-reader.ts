/**
 * Decodes the protobuf field types that the API uses. `npm run generate` copies this file from src/api/ into the
 * TypeScript client.
 */
const VARINT = 0;
const FIXED64 = 1;
const LENGTH = 2;
const FIXED32 = 5;
/** The maximum length of a varint, in bytes. */
const VARINT_BYTES_MAX = 10;

/** The character that decoding substitutes for invalid UTF-8. */
const REPLACEMENT = "\ufffd";
/** A marker in the list of paths of invalid strings. The paths after it belong to a nested message. */
const WITHIN = "";
/** The maximum length of that list. A request with one such path is rejected, so more add nothing but memory. */
const INVALID_PATHS_MAX = 100;
/**
 * The most names that a decoder keeps of a map. So many exceed the 8 KiB of a result's metadata, which is then dropped
 * or rejected, so more add nothing but memory.
 */
export const MAP_NAMES_MAX = 8194;
/** The maximum length of a cached string, in bytes. Decoding a longer string is faster than comparing it. */
const CACHED_BYTES_MAX = 64;
const ASCII = /^[ -~]*$/;

/**
 * Caches the last value of a string field that is the same in most messages, so that a repeated value needs no new
 * string.
 */
export class CachedString {
  #text = "";
  readonly #bytes: Buffer = Buffer.alloc(CACHED_BYTES_MAX);

  /** Returns the cached string if the bytes from `start` to `end` encode the same value. */
  at(bytes: Buffer, start: number, end: number): string | undefined {
    if (this.#text.length !== end - start) return undefined;
    const last = this.#bytes;
    for (let at = start; at < end; at++) if (bytes[at] !== last[at - start]) return undefined;
    return this.#text;
  }

  /** Caches a value for the next message, if the value is short and ASCII. */
  keep(text: string, bytes: Buffer, start: number, end: number): void {
    if (end - start > CACHED_BYTES_MAX || !ASCII.test(text)) return;
    bytes.copy(this.#bytes, 0, start, end);
    this.#text = text;
  }
}

/**
 * Reads the fields of one message. Protobuf allows a message to arrive in several pieces: `into` is the result of the
 * earlier pieces, and this piece is merged into it.
 */
export type ReadMessage<T> = (reader: ProtobufReader, into?: T | null) => T;

/** Thrown when the bytes are not a valid protobuf message. */
export class Unreadable extends Error {}

/**
 * Reads a message field by field. {@link next} returns a field's number, and the caller then calls the method for that
 * field's type.
 */
export class ProtobufReader {
  readonly #bytes: Buffer;
  #at = 0;
  #end: number;
  #wireType = 0;
  #numberAt = 0;
  #invalid: string[] | undefined;
  /** The map that was read last, and the number of its names. */
  #map: object | undefined;
  #mapNames = 0;
  /** The number of the current field. */
  field = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  /** Advances to the next field of the current message and returns its number, or 0 at the end of the message. */
  next(): number {
    if (this.#at >= this.#end) {
      if (this.#at > this.#end) throw new Unreadable("a field extends past the end of its message");
      return 0;
    }
    const first = this.#bytes[this.#at] ?? 0;
    // Field numbers up to 15 have a one-byte tag.
    const isShort = first < 0x80;
    if (isShort) this.#at++;
    const tag = isShort ? first : this.#varint();
    const field = isShort ? tag >>> 3 : Math.floor(tag / 8);
    if (field === 0) throw new Unreadable("field 0");
    this.#wireType = tag & 7;
    this.field = field;
    return field;
  }

  /** Enters a nested message, so that {@link next} returns 0 at its end. Pass the return value to {@link leave}. */
  enter(): number {
    const end = this.#endOfLength();
    const outer = this.#end;
    this.#end = end;
    if (this.#invalid !== undefined) this.#invalid.push(WITHIN);
    return outer;
  }

  /**
   * Leaves a nested message that has been read to its end. `name` is the name of the field that holds the message, and
   * prefixes its paths in {@link invalidUtf8}. Without `name`, its invalid strings are not reported.
   */
  leave(outer: number, name?: string): void {
    this.#end = outer;
    if (this.#invalid !== undefined) this.#nameInvalid(this.#invalid, name);
  }

  /**
   * Reads a nested message, and merges it into `into` if an earlier piece of it has been read. See {@link leave} for
   * `name`.
   */
  message<T>(read: ReadMessage<T>, into?: T | null, name?: string): T {
    const outer = this.enter();
    const value = read(this, into);
    this.leave(outer, name);
    return value;
  }

  /** Reads one entry of a `map<string, string>` into `map`. */
  mapEntry(map: Record<string, string>, name?: string): void {
    if (map !== this.#map) this.#mapNames = 0;
    this.#map = map;
    if (this.#mapNames === MAP_NAMES_MAX) {
      this.skip();
      return;
    }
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
    if (!(key in map)) this.#mapNames++;
    map[key] = value;
  }

  boolean(): boolean {
    return this.#number() !== 0;
  }

  /** Reads an unsigned integer. A larger value is truncated to its lowest 32 bits. */
  uint32(): number {
    const value = this.#number();
    return value <= 0xffff_ffff ? value : Number(BigInt.asUintN(32, this.#exact()));
  }

  int32(): number {
    const value = this.#number();
    return value <= 0x7fff_ffff ? value : Number(BigInt.asIntN(32, this.#exact()));
  }

  /** Reads an enum value, and returns its name. A value that this version does not know is returned as a number. */
  member<Name extends string>(names: readonly Name[]): Name {
    const value = this.int32();
    return names[value] ?? (value as unknown as Name); // proto-loader also returns a number, despite its types
  }

  /** Reads an unsigned 64-bit integer as a decimal string. */
  uint64(): string {
    const value = this.#number();
    return String(Number.isSafeInteger(value) ? value : this.#exact());
  }

  /** Reads a signed 64-bit integer as a decimal string. */
  int64(): string {
    const value = this.#number();
    return String(Number.isSafeInteger(value) ? value : BigInt.asIntN(64, this.#exact()));
  }

  /** Reads an unsigned 64-bit integer, which loses precision above 2^53. Use it for counts, lengths and times. */
  number(): number {
    return this.#number();
  }

  /** Reads an unsigned 64-bit integer exactly. */
  bigint(): bigint {
    const value = this.#number();
    return Number.isSafeInteger(value) ? BigInt(value) : this.#exact();
  }

  /** Calls `read` for each number of a repeated field. Accepts both the packed and the unpacked encoding. */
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
   * Reads a string, in which invalid UTF-8 becomes replacement characters. If `name` is given, {@link invalidUtf8} then
   * reports the field under that name.
   */
  text(name?: string): string {
    const end = this.#endOfLength();
    const start = this.#at;
    this.#at = end;
    return this.#decode(start, end, name);
  }

  /** Like {@link text}, for a field that usually has the same value as in the previous message. */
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

  /** Reads bytes without copying them. The returned view keeps the whole message in memory. */
  bytes(): Buffer {
    const end = this.#endOfLength();
    const view = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return view;
  }

  /**
   * Returns the paths of the current message's strings that were not valid UTF-8, and forgets those paths. Returns
   * undefined if all strings were valid.
   */
  invalidUtf8(): readonly string[] | undefined {
    if (this.#invalid === undefined) return undefined;
    const paths = this.#invalid.splice(this.#invalid.lastIndexOf(WITHIN) + 1);
    if (this.#invalid.length === 0) this.#invalid = undefined;
    return paths.length === 0 ? undefined : paths;
  }

  /** Skips the current field, such as a field that this version does not know. */
  skip(): void {
    if (this.#wireType === VARINT) this.#varint();
    else if (this.#wireType === LENGTH) this.#at = this.#endOfLength();
    else if (this.#wireType === FIXED64) this.#at += 8;
    else if (this.#wireType === FIXED32) this.#at += 4;
    else throw new Unreadable(`wire type ${this.#wireType}`);
  }

  #decode(start: number, end: number, name: string | undefined): string {
    const text = this.#bytes.toString("utf8", start, end);
    if (name === undefined || (this.#invalid?.length ?? 0) >= INVALID_PATHS_MAX) return text;
    // Decoding turns invalid UTF-8 into replacement characters, so two different keys could become the same string.
    // Record the field, so that the caller can reject it.
    if (text.includes(REPLACEMENT) && !Buffer.from(text).equals(this.#bytes.subarray(start, end))) {
      this.#invalid ??= [];
      this.#invalid.push(name);
    }
    return text;
  }

  /** Prefixes the paths of a nested message's invalid strings with `name`. Drops those paths if there is no `name`. */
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

  /** Decodes the last varint again as a `bigint`, without losing precision. */
  #exact(): bigint {
    let exact = 0n;
    let shift = 0n;
    for (let at = this.#numberAt; at < this.#at; at++, shift += 7n)
      exact |= BigInt((this.#bytes[at] ?? 0) & 0x7f) << shift;
    return BigInt.asUintN(64, exact);
  }

  /** Reads a varint. A value above 2^53 loses precision. */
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

  /** Rejects a field whose wire type differs from the schema, because its bytes would be misread. */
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
