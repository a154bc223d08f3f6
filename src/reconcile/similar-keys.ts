/**
 * Finds the keys that a cell may be a changed form of. Providers and shops change the letter case of a reference, drop
 * its punctuation, add a prefix or a suffix, keep only a part, or cut it at a length limit. Such a cell is never
 * matched with a record: it only prevents the conclusion that the provider does not have it.
 */
import { append } from "./record-keys.ts";

/** So many equal letters and digits are no coincidence, wherever they stand in a cell. */
const DISTINCT_LENGTH = 16;
/** No provider's limit on a reference is lower. */
const LIMIT_MIN = 10;
/** Of a longer cell only the start is searched. */
const CELL_LENGTH_MAX = 1000;

/**
 * `same`: only letter case, accents or punctuation differ. `longer`: the cell contains the key. `part`: the key
 * contains the cell. `cut`: the cell lacks only digits of a counter, so it is another key unless a length limit
 * explains it.
 */
export type Similarity = "same" | "longer" | "part" | "cut";

interface Shape {
  /** The letters and digits, in lower case and without accents. */
  readonly text: string;
  /** The offsets in `text` at which a word or a number starts or ends, ascending. */
  readonly bounds: readonly number[];
}

interface Entry<Item> extends Shape {
  readonly item: Item;
  readonly reversed: string;
}

function shapeOf(key: string): Shape {
  const plain = key.slice(0, CELL_LENGTH_MAX).normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  const words = plain.match(/[\p{L}\p{N}]+/gu) ?? [];
  const text = words.join("");
  // Inside a UUID or a hash, any number occurs by chance.
  if (/^[\da-f]{32,}$/.test(text) && words.length <= 5 && /[a-f]/.test(text)) return { text, bounds: [0, text.length] };
  const bounds = [0];
  for (const word of words) {
    const runs = word.match(/0+(?=\d)|\d+|\D+/g) ?? [];
    for (const run of runs.length <= 4 ? runs : [word]) bounds.push((bounds.at(-1) ?? 0) + run.length);
  }
  return { text, bounds };
}

const runsOf = ({ text, bounds }: Shape): string[] => bounds.slice(1).map((end, at) => text.slice(bounds[at], end));
const reversedOf = (text: string): string => text.split("").reverse().join("");

export class SimilarKeys<Item> {
  readonly #byText = new Map<string, Entry<Item>[]>();
  readonly #byRun = new Map<string, Entry<Item>[]>();
  readonly #lengths = new Set<number>();
  /** The starts of the long keys. */
  readonly #starts = new Set<string>();
  /** The ends of the keys, as long as the lowest limit. */
  readonly #ends = new Set<string>();
  readonly #sorted: { readonly text: Entry<Item>[]; readonly reversed: Entry<Item>[] };

  constructor(keys: Iterable<readonly [key: string, item: Item]>) {
    const entries: Entry<Item>[] = [];
    for (const [key, item] of keys) {
      const shape = shapeOf(key);
      const { text } = shape;
      if (text === "") continue;
      const entry = { ...shape, item, reversed: reversedOf(text) };
      entries.push(entry);
      append(this.#byText, text, entry);
      for (const run of new Set(runsOf(shape))) append(this.#byRun, run, entry);
      this.#lengths.add(text.length);
      if (text.length >= DISTINCT_LENGTH) this.#starts.add(text.slice(0, DISTINCT_LENGTH));
      this.#ends.add(text.slice(-LIMIT_MIN / 2));
    }
    const by = (field: "text" | "reversed") => entries.toSorted((a, b) => (a[field] < b[field] ? -1 : 1));
    this.#sorted = { text: by("text"), reversed: by("reversed") };
  }

  /** Calls `found` for each key that is similar to the cell, perhaps more than once. */
  find(cell: string, found: (item: Item, how: Similarity) => void): void {
    const shape = shapeOf(cell);
    if (shape.text === "") return;
    this.#findInside(shape, found);
    this.#findAround(shape, found);
    if (cell.length < LIMIT_MIN || shape.text.length < LIMIT_MIN / 2) return;
    this.#findCut("text", shape.text, found);
    if (this.#ends.has(shape.text.slice(-LIMIT_MIN / 2))) this.#findCut("reversed", reversedOf(shape.text), found);
  }

  #findInside({ text, bounds }: Shape, found: (item: Item, how: Similarity) => void): void {
    for (let from = 0; from < text.length; from++) {
      const isLong =
        from + DISTINCT_LENGTH <= text.length && this.#starts.has(text.slice(from, from + DISTINCT_LENGTH));
      const isBound = bounds.includes(from);
      if (!isLong && !isBound) continue;
      for (const length of this.#lengths) {
        const to = from + length;
        if (to > text.length || !(length < DISTINCT_LENGTH ? isBound : isLong)) continue;
        // `order-17` is not a longer form of `order-1`.
        if (!bounds.includes(to) && (length < DISTINCT_LENGTH || continuesNumber(text, to))) continue;
        const how = length === text.length ? "same" : "longer";
        for (const { item } of this.#byText.get(text.slice(from, to)) ?? []) found(item, how);
      }
      // A prefix was added, and the end no longer fitted.
      if (isLong && from > 0) this.#findCut("text", text.slice(from), found);
    }
  }

  #findAround(shape: Shape, found: (item: Item, how: Similarity) => void): void {
    const { text } = shape;
    const candidates = runsOf(shape).map((run) => this.#byRun.get(run) ?? []);
    for (const key of candidates.reduce((fewest, one) => (one.length < fewest.length ? one : fewest))) {
      const isAt = (from: number) => key.text.startsWith(text, from) && key.bounds.includes(from + text.length);
      if (key.text !== text && key.bounds.some(isAt)) found(key.item, "part");
    }
  }

  #findCut(field: "text" | "reversed", start: string, found: (item: Item, how: Similarity) => void): void {
    const sorted = this.#sorted[field];
    let [low, high] = [0, sorted.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((sorted[middle]?.[field] ?? "") <= start) low = middle + 1;
      else high = middle;
    }
    for (let key = sorted[low]; key?.[field].startsWith(start); key = sorted[++low]) {
      found(key.item, continuesNumber(key[field], start.length) ? "cut" : "part");
    }
  }
}

/** True if the text ends with a counter, of which only some digits are before the offset. */
function continuesNumber(text: string, offset: number): boolean {
  // A random id, in which digits and letters alternate, ends with digits only by chance.
  return /^\d{2,7}$/.test(text.slice(offset - 1)) && text.split(/\D+/).length < 5;
}
