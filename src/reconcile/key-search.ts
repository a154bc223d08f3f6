/** Finds many keys in a text. A rolling hash compares a key of any length in one step, without making a string. */

const BASE = 0x01000193;

/** The lengths of the keys that have one first character, ascending, each with `BASE` to the power of it. */
type Lengths = readonly { readonly length: number; readonly power: number }[];

export class KeySearch {
  readonly #byHash = new Map<number, string[]>();
  readonly #byFirst = new Map<number, Lengths>();
  /** Of the text that was read last: the hash of each prefix. */
  #hashes = new Int32Array(1);

  /** @param keys distinct, and not empty */
  constructor(keys: Iterable<string>) {
    const lengths = new Map<number, Set<number>>();
    for (const key of keys) {
      const hash = small(this.#read(key)[key.length] ?? 0);
      this.#byHash.set(hash, [...(this.#byHash.get(hash) ?? []), key]);
      const first = key.charCodeAt(0);
      lengths.set(first, (lengths.get(first) ?? new Set<number>()).add(key.length));
    }
    for (const [first, all] of lengths) {
      const sorted = [...all].sort((a, b) => a - b);
      this.#byFirst.set(
        first,
        sorted.map((length) => ({ length, power: powerOf(length) })),
      );
    }
  }

  /** The keys that the text has at an offset that `isMatch` accepts, in the order in which they start. */
  find(text: string, isMatch: (key: string, from: number) => boolean): Set<string> {
    const found = new Set<string>();
    const hashes = this.#read(text);
    for (let from = 0; from < text.length; from++) {
      const lengths = this.#byFirst.get(text.charCodeAt(from));
      if (lengths === undefined) continue;
      for (const { length, power } of lengths) {
        if (from + length > text.length) break;
        const keys = this.#byHash.get(small((hashes[from + length] ?? 0) - Math.imul(hashes[from] ?? 0, power)));
        if (keys === undefined) continue;
        for (const key of keys) if (!found.has(key) && isMatch(key, from) && text.startsWith(key, from)) found.add(key);
      }
    }
    return found;
  }

  #read(text: string): Int32Array {
    if (this.#hashes.length <= text.length) this.#hashes = new Int32Array(2 * text.length);
    const hashes = this.#hashes;
    for (let at = 0; at < text.length; at++) hashes[at + 1] = Math.imul(hashes[at] ?? 0, BASE) + text.charCodeAt(at);
    return hashes;
  }
}

/** V8 stores a number of 30 bits without an allocation. */
function small(hash: number): number {
  return hash & 0x3fffffff;
}

function powerOf(exponent: number): number {
  let power = 1;
  for (let n = 0; n < exponent; n++) power = Math.imul(power, BASE);
  return power;
}
