/**
 * Counts how often each 32-bit hash is seen, in fixed memory and constant time. A hash has two possible slots, and a
 * new hash replaces the one with the lower count. So frequent and recent hashes stay, and a count can be too low.
 */
export class RecentCounts {
  /** For each slot, a hash and its count. */
  readonly #slots: Int32Array;

  /** @param capacity the number of slots, a power of two. Each takes 8 bytes. */
  constructor(capacity: number) {
    this.#slots = new Int32Array(2 * capacity);
  }

  /** Counts a sighting, and returns the hash's count including it. */
  add(hash: number): number {
    const slots = this.#slots;
    const first = ((Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) >>> 12) << 2) & (slots.length - 1);
    const second = first + 2;
    let at = slots[first] === hash ? first : second;
    if (slots[at] !== hash) {
      if ((slots[first + 1] ?? 0) < (slots[second + 1] ?? 0)) at = first;
      slots[at] = hash;
      slots[at + 1] = 0;
    }
    const count = (slots[at + 1] ?? 0) + 1;
    slots[at + 1] = count;
    return count;
  }

  clear(): void {
    this.#slots.fill(0);
  }
}
