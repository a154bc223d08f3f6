/** Something that was counted often. */
export interface HeavyHitter<T> {
  readonly what: T;
  /** The highest possible count. */
  readonly count: number;
  /** By how much `count` may be too high, because it includes the count of a replaced entry. */
  readonly error: number;
}

interface Counter<T> {
  key: string;
  what: T;
  count: number;
  error: number;
}

/**
 * Finds the most frequent items in bounded memory with the Space-Saving algorithm (Metwally, Agrawal, El Abbadi 2005).
 * Every item that makes up more than 1/capacity of all sightings is included. A new item replaces one of the rarest.
 * Counting a known item takes one look-up and one addition; the entry to replace is found by a pointer that goes round,
 * as in the clock algorithm.
 */
export class HeavyHitters<T> {
  readonly #capacity: number;
  readonly #byKey = new Map<string, Counter<T>>();
  readonly #counters: Counter<T>[] = [];
  #hand = 0;
  /** No counter is lower than this. */
  #lowest = 1;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  add(key: string, what: T): void {
    const counter = this.#byKey.get(key);
    if (counter !== undefined) counter.count++;
    else if (this.#counters.length < this.#capacity) this.#addCounter({ key, what, count: 1, error: 0 });
    else this.#replace(this.#rarest(), key, what);
  }

  /** All items, the most frequent first. */
  all(): HeavyHitter<T>[] {
    const items = this.#counters.map(({ what, count, error }) => ({ what, count, error }));
    return items.sort((a, b) => b.count - a.count);
  }

  #addCounter(counter: Counter<T>): void {
    this.#counters.push(counter);
    this.#byKey.set(counter.key, counter);
  }

  #replace(counter: Counter<T>, key: string, what: T): void {
    this.#byKey.delete(counter.key);
    this.#byKey.set(key, counter);
    counter.error = counter.count;
    counter.count++;
    counter.key = key;
    counter.what = what;
  }

  /** One of the rarest items. It is mostly the next one at the pointer; only after a full round all are examined. */
  #rarest(): Counter<T> {
    const counters = this.#counters;
    for (let steps = 0; steps < counters.length; steps++) {
      const counter = counters[this.#hand];
      this.#hand = (this.#hand + 1) % counters.length;
      if (counter !== undefined && counter.count <= this.#lowest) return counter;
    }
    this.#lowest = counters.reduce((lowest, { count }) => Math.min(lowest, count), Number.POSITIVE_INFINITY);
    return this.#rarest();
  }
}
