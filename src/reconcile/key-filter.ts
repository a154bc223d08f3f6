/**
 * A Bloom filter that rules out most cells of an export without making a string. It skips ASCII punctuation and ignores
 * the case of ASCII letters. Its `true` may be wrong, but never its `false`.
 */

/** A key is recognized in a text by so many of its last characters, which differ most between keys. */
const ANCHOR_LENGTH = 8;
/** A text is recognized in a key by all of its pieces of this length. */
const PIECE_LENGTH = 6;
/** The pieces of 10,000 records set about a million of these bits. */
const BITS_LOG2 = 23;
const BASE = 0x01000193;
const POWERS = Int32Array.from({ length: ANCHOR_LENGTH + 1 }, (_, n) => Number(BigInt(BASE) ** BigInt(n) % 2n ** 32n));

export class KeyFilter {
  readonly #anchors = new Uint8Array(2 ** BITS_LOG2 / 8);
  readonly #pieces = new Uint8Array(2 ** BITS_LOG2 / 8);
  readonly #anchorLengths: number[] = [];
  /** Of the text that was read last: the hash of each prefix, and the number of its letters and digits. */
  #hashes = new Int32Array(1);
  #length = 0;

  /** @param needed how many of the key's first characters a text must have to contain it */
  add(key: string, needed: number): void {
    this.read(key);
    const end = Math.min(this.#length, needed);
    const length = Math.min(end, ANCHOR_LENGTH);
    if (!this.#anchorLengths.includes(length)) this.#anchorLengths.push(length);
    set(this.#anchors, this.#bit(end - length, length));
    for (let from = 0; from + PIECE_LENGTH <= this.#length; from++) set(this.#pieces, this.#bit(from, PIECE_LENGTH));
  }

  /** Sets the text that the other methods are about. */
  read(text: string): void {
    if (this.#hashes.length <= text.length) this.#hashes = new Int32Array(2 * text.length);
    let hash = 0;
    let length = 0;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      const lower = code | 0x20;
      if (code < 0x80 && (code < 0x30 || code > 0x39) && (lower < 0x61 || lower > 0x7a)) continue;
      hash = (Math.imul(hash, BASE) + lower) | 0;
      this.#hashes[++length] = hash;
    }
    this.#length = length;
  }

  mayContainKey(): boolean {
    for (const length of this.#anchorLengths) {
      for (let from = 0; from + length <= this.#length; from++) {
        if (has(this.#anchors, this.#bit(from, length))) return true;
      }
    }
    return false;
  }

  mayBePartOfKey(): boolean {
    for (let from = 0; from + PIECE_LENGTH <= this.#length; from++) {
      if (!has(this.#pieces, this.#bit(from, PIECE_LENGTH))) return false;
    }
    return this.#length > 0;
  }

  #bit(from: number, length: number): number {
    const hash = (this.#hashes[from + length] ?? 0) - Math.imul(this.#hashes[from] ?? 0, POWERS[length] ?? 0);
    return Math.imul(hash, 0x9e3779b1) >>> (32 - BITS_LOG2);
  }
}

function set(bits: Uint8Array, bit: number): void {
  bits[bit >> 3] = (bits[bit >> 3] ?? 0) | (1 << (bit & 7));
}

function has(bits: Uint8Array, bit: number): boolean {
  return ((bits[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0;
}
