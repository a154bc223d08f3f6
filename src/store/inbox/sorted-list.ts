/** A block that grows to this many items is split in half. Inserting into a block then moves at most 4 KiB. */
const BLOCK_ITEMS_MAX = 512;

/** A sorted set in blocks, so that inserting and deleting cost about the same at any size. */
export class SortedList<Item> {
  readonly #precedes: (a: Item, b: Item) => boolean;
  /** No block is empty. */
  readonly #blocks: Item[][] = [];
  #size = 0;

  constructor(precedes: (a: Item, b: Item) => boolean) {
    this.#precedes = precedes;
  }

  get size(): number {
    return this.#size;
  }

  get first(): Item | undefined {
    return this.#blocks[0]?.[0];
  }

  /** The item must not be in the list. */
  add(item: Item): void {
    const { block, index, items } = this.#locate(item);
    if (this.#size++ === 0) this.#blocks.push(items);
    items.splice(index, 0, item);
    if (items.length >= BLOCK_ITEMS_MAX) this.#blocks.splice(block + 1, 0, items.splice(BLOCK_ITEMS_MAX / 2));
  }

  /** Returns false if the item was not in the list. */
  delete(item: Item): boolean {
    const { block, index, items } = this.#locate(item);
    const found = items[index];
    if (found === undefined || this.#precedes(item, found)) return false;
    items.splice(index, 1);
    if (items.length === 0) this.#blocks.splice(block, 1);
    this.#size--;
    return true;
  }

  /** The first item that does not precede `bound`. */
  firstFrom(bound: Item): Item | undefined {
    const { index, items } = this.#locate(bound);
    return items[index];
  }

  lastBefore(bound: Item): Item | undefined {
    const { block, index, items } = this.#locate(bound);
    return index > 0 ? items[index - 1] : this.#blocks[block - 1]?.at(-1);
  }

  /** Up to `limit` items, starting with {@link firstFrom}. */
  slice(bound: Item, limit: number): Item[] {
    const { block, index, items } = this.#locate(bound);
    const found = items.slice(index, index + limit);
    for (let next = block + 1; next < this.#blocks.length && found.length < limit; next++) {
      found.push(...(this.#blocks[next]?.slice(0, limit - found.length) ?? []));
    }
    return found;
  }

  /** The last `limit` items, in order. */
  tail(limit: number): Item[] {
    const found: Item[] = [];
    for (let block = this.#blocks.length - 1; block >= 0 && found.length < limit; block--) {
      found.unshift(...(this.#blocks[block]?.slice(found.length - limit) ?? []));
    }
    return found;
  }

  /** Where the item is or belongs. */
  #locate(item: Item): { readonly block: number; readonly index: number; readonly items: Item[] } {
    const blocks = this.#blocks;
    const block = firstIndex(blocks.length - 1, (at) => this.#precedes(blocks[at]?.at(-1) ?? item, item));
    const items = blocks[block] ?? [];
    return { block, items, index: firstIndex(items.length, (at) => this.#precedes(items[at] ?? item, item)) };
  }
}

/** Binary search: the first index below `end` for which `isBefore` is false, or else `end`. */
function firstIndex(end: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
