/** Slots at the start; always a power of two. */
const SLOTS_FIRST = 1024;
/** A slot holds the two halves of a hash and a row number. Row 0 marks a free slot. */
const SLOT_LENGTH = 3;

/**
 * Remembers the first row of every key of a file, in 16 to 32 bytes per key however long the keys are. It stores 64-bit
 * hashes, so among a million keys two are confused once in about 40 million files. The result is only reported.
 */
export class FirstRows {
  #slots = new Uint32Array(SLOTS_FIRST * SLOT_LENGTH);
  #size = 0;

  /** Returns the first row that had this key, which is `row` if the key is new. */
  add(key: string, row: number): number {
    let high = 0x811c9dc5;
    let low = key.length;
    for (let index = 0; index < key.length; index++) {
      const unit = key.charCodeAt(index);
      high = mixed(high ^ unit, 0x85ebca6b);
      low = mixed(low + unit, 0xc2b2ae35) ^ high;
    }
    return this.#insert(high >>> 0, low >>> 0, row);
  }

  #insert(high: number, low: number, row: number): number {
    const slots = this.#slots;
    const count = slots.length / SLOT_LENGTH;
    let at = (low & (count - 1)) * SLOT_LENGTH;
    for (; slots[at + 2] !== 0; at = (at + SLOT_LENGTH) % slots.length) {
      if (slots[at] === high && slots[at + 1] === low) return slots[at + 2] ?? row;
    }
    slots[at] = high;
    slots[at + 1] = low;
    slots[at + 2] = row;
    if (++this.#size > 0.75 * count) this.#grow();
    return row;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(old.length * 2);
    this.#size = 0;
    for (let at = 0; at < old.length; at += SLOT_LENGTH) {
      const row = old[at + 2] ?? 0;
      if (row !== 0) this.#insert(old[at] ?? 0, old[at + 1] ?? 0, row);
    }
  }
}

function mixed(value: number, multiplier: number): number {
  const product = Math.imul(value, multiplier);
  return product ^ (product >>> 15);
}
