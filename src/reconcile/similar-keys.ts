/**
 * Finds the keys that a cell may be a changed form of. Providers and shops change the letter case of a reference, drop
 * its punctuation, add a prefix or a suffix, keep only a part, or cut it at a length limit. Such a cell is never
 * matched with a record: it only prevents the conclusion that the provider does not have it.
 */
import { detached } from "./files.ts";
import { SHORT_LIST_MAX } from "./first-visits.ts";
import { KeyFilter } from "./key-filter.ts";
import { KeySearch } from "./key-search.ts";
import { append } from "./record-keys.ts";

/** So many equal letters and digits are no coincidence, wherever they stand in a cell. */
const DISTINCT_LENGTH = 16;
/** A shorter cell starts a key by chance, unless a length limit explains it. */
export const LIMIT_MIN = 8;
/** Fewer characters start a hash by chance, even then. */
const RANDOM_START_MIN = 4;
/** A word that changes between letters and digits more often is an id, in which any number occurs by chance. */
const RUNS_MAX = 4;
/** Most searches whose result is remembered. */
const SEARCHES_MAX = 100_000;

/**
 * `same`: only letter case, accents or punctuation differ. `longer`: the cell contains the key. `part`: the key
 * contains the cell. `cut`: the cell lacks only digits of a counter, or is a very short start, so it is another key
 * unless a length limit explains it.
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
}

/** The same search passes the same list again if it is long, as `FirstVisits` needs. */
type OnFound<Item> = (items: readonly Item[], how: Similarity) => void;

/** The keys of which a text is a part. */
type Around<Item> = Readonly<Record<"part" | "cut", Item[]>>;

function shapeOf(key: string): Shape {
  const isAscii = /^[ -~]*$/.test(key);
  const plain = (isAscii ? key : key.normalize("NFKD").replace(/\p{M}/gu, "")).toLowerCase();
  // A change of script ends a word, because some scripts have no spaces. So does a line break in a JSON string.
  const unescaped = plain.includes("\\") ? plain.replace(/\\[nrt]/g, " ") : plain;
  const words = unescaped.match(isAscii ? /[a-z\d]+/g : /[a-z\d]+|(?:(?![a-z\d])[\p{L}\p{N}])+/gu) ?? [];
  const text = words.join("");
  // Inside a UUID or a hash, any number occurs by chance.
  if (words.length <= 5 && isRandom(text)) return { text, bounds: [0, text.length] };
  const bounds = [0];
  let offset = 0;
  for (const word of words) {
    const before = bounds.length;
    addRuns(word, offset, bounds);
    if (bounds.length - before >= RUNS_MAX) bounds.length = before;
    offset += word.length;
    bounds.push(offset);
  }
  return { text, bounds };
}

function isRandom(text: string): boolean {
  return /^[\da-f]{32,}$/.test(text) && /[a-f]/.test(text);
}

/** False for a word such as `charge`, which is a part of a key by chance. The start of a hash may have no digit. */
export function mayBePart(text: string): boolean {
  return /\d|^[a-f]{8,}$/i.test(text);
}

/** Adds the offsets inside a word at which letters, leading zeros or the other digits of a number start. */
function addRuns(word: string, offset: number, bounds: number[]): void {
  let last: "letters" | "zeros" | "digits" | undefined;
  for (let at = 0; at < word.length; at++) {
    const isLeadingZero: boolean = word[at] === "0" && last !== "digits" && isDigit(word, at + 1);
    const kind = isLeadingZero ? "zeros" : isDigit(word, at) ? "digits" : "letters";
    if (at > 0 && kind !== last) bounds.push(offset + at);
    last = kind;
  }
}

function isDigit(word: string, at: number): boolean {
  return at < word.length && word.charCodeAt(at) <= 0x39;
}

const runsOf = ({ text, bounds }: Shape): string[] => bounds.slice(1).map((end, at) => text.slice(bounds[at], end));

/** A hash of the distinct part at an offset. It rules out most offsets without making a string for each. */
function hashAt(text: string, from: number): number {
  let hash = 0;
  for (let at = from; at < from + DISTINCT_LENGTH; at++) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash >> 2;
}

type Order = (a: string, b: string) => number;

const byStart: Order = (a, b) => (a < b ? -1 : Number(a > b));
const byEnd: Order = (a, b) => {
  for (let back = 1; back <= Math.min(a.length, b.length); back++) {
    const difference = a.charCodeAt(a.length - back) - b.charCodeAt(b.length - back);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
};

export class SimilarKeys<Item> {
  readonly #filter = new KeyFilter();
  readonly #byText = new Map<string, Item[]>();
  readonly #byRun = new Map<string, Entry<Item>[]>();
  readonly #shortLengths = new Set<number>();
  readonly #long: KeySearch;
  readonly #longest: number;
  /** The hashes of the long keys' starts. */
  readonly #starts = new Set<number>();
  readonly #byStart: readonly Entry<Item>[];
  readonly #byEnd: readonly Entry<Item>[];
  /** The searches that went through many keys. */
  readonly #searches = new Map<string, Around<Item>>();

  constructor(keys: Iterable<readonly [key: string, item: Item]>) {
    const entries: Entry<Item>[] = [];
    for (const [key, item] of keys) {
      const { text, bounds } = shapeOf(key);
      if (text === "") continue;
      const entry = { text, bounds: bounds.slice(), item }; // the copy has no spare capacity
      entries.push(entry);
      this.#filter.add(text, DISTINCT_LENGTH);
      append(this.#byText, text, item);
      if (bounds.length > 2) for (const run of new Set(runsOf(entry))) append(this.#byRun, run, entry);
      if (text.length < DISTINCT_LENGTH) this.#shortLengths.add(text.length);
      else this.#starts.add(hashAt(text, 0));
    }
    this.#long = new KeySearch([...this.#byText.keys()].filter(({ length }) => length >= DISTINCT_LENGTH));
    this.#longest = entries.reduce((most, { text }) => Math.max(most, text.length), 0);
    this.#byStart = entries.toSorted((a, b) => byStart(a.text, b.text));
    this.#byEnd = entries.toSorted((a, b) => byEnd(a.text, b.text));
  }

  /** Calls `found` with the keys that are similar to the cell. A key may be passed more than once. */
  find(cell: string, found: OnFound<Item>): void {
    const mayContainKey = this.#mayContainKey(cell);
    const mayBePart = this.#filter.mayBePartOfKey();
    if (!mayContainKey && !mayBePart) return;
    const shape = shapeOf(cell);
    const { text } = shape;
    if (mayContainKey) this.#findInside(shape, found);
    if (!mayBePart) return;
    this.#findAround(shape, found);
    if (cell.length < LIMIT_MIN || text.length < LIMIT_MIN / 2) {
      const keys = after(this.#byStart, text, byStart, (key) => key.startsWith(text));
      const isChance = (key: Shape) => text.length < RANDOM_START_MIN && isRandom(key.text);
      this.#search(`short ${text}`, found, keys, (key) => (isChance(key) ? undefined : "cut"));
      return;
    }
    this.#findByStart(text, found);
    this.#search(
      `end ${text}`,
      found,
      after(this.#byEnd, text, byEnd, (key) => key.endsWith(text)),
      (key) => (splitsNumber(key.text, key.text.length - text.length) ? "cut" : "part"),
    );
  }

  /** The same for only the keys that the cell contains. */
  findInside(cell: string, found: OnFound<Item>): void {
    if (this.#mayContainKey(cell)) this.#findInside(shapeOf(cell), found);
  }

  /**
   * For each whole key that the cell contains, the stored list of its items.
   * @param afterLabel a short key with a digit may also start within a word of letters, as `A17` does in `REFA1 7`
   */
  inside(cell: string, afterLabel = false): Set<readonly Item[]> {
    const lists = new Set<readonly Item[]>();
    if (!this.#mayContainKey(cell)) return lists;
    const shape = shapeOf(cell);
    this.#findInside(shape, (items, how) => (how === "same" || how === "longer") && lists.add(items));
    const { text, bounds } = shape;
    for (let at = 1; afterLabel && at + 1 < bounds.length; at++) {
      const wordEnd = bounds[at] ?? 0;
      const wordStart = Math.max(bounds[at - 1] ?? 0, wordEnd - DISTINCT_LENGTH);
      if (/\d/.test(text.slice(wordStart, wordEnd))) continue;
      for (let from = wordStart + 1; from < wordEnd; from++) this.#addShort(shape, from, at + 1, lists);
    }
    return lists;
  }

  /** Adds the short keys with a digit that start at the offset, and end at one of the bounds from `first` on. */
  #addShort({ text, bounds }: Shape, from: number, first: number, lists: Set<readonly Item[]>): void {
    for (let at = first; (bounds[at] ?? Infinity) - from < DISTINCT_LENGTH; at++) {
      const length = (bounds[at] ?? 0) - from;
      const key = this.#shortLengths.has(length) ? text.slice(from, from + length) : "";
      const items = this.#byText.get(key);
      if (items !== undefined && /\d/.test(key)) lists.add(items);
    }
  }

  #mayContainKey(cell: string): boolean {
    this.#filter.read(/[^ -~]|\\/.test(cell) ? shapeOf(cell).text : cell);
    return this.#filter.mayContainKey();
  }

  #findInside({ text, bounds }: Shape, found: OnFound<Item>): void {
    const report = (key: string) => {
      const items = this.#byText.get(key);
      if (items !== undefined) found(items, key.length === text.length ? "same" : "longer");
    };
    // `order-17` is not a longer form of `order-1`.
    for (const [at, from] of bounds.entries()) {
      for (let next = at + 1; next < bounds.length; next++) {
        const length = (bounds[next] ?? 0) - from;
        if (length >= DISTINCT_LENGTH) break;
        if (this.#shortLengths.has(length)) report(text.slice(from, from + length));
      }
    }
    let boundSet: ReadonlySet<number> | undefined;
    const long = this.#long.find(text, ({ length }, from) => {
      boundSet ??= new Set(bounds);
      return boundSet.has(from + length) || !splitsNumber(text, from + length);
    });
    for (const key of long) report(key);
    // A prefix was added, and the end no longer fitted.
    for (let from = Math.max(1, text.length - this.#longest + 1); from + DISTINCT_LENGTH <= text.length; from++) {
      if (this.#starts.has(hashAt(text, from))) this.#findByStart(text.slice(from), found);
    }
  }

  #findAround(shape: Shape, found: OnFound<Item>): void {
    const { text } = shape;
    const runs = runsOf(shape);
    const candidates = runs.map((run) => this.#byRun.get(run) ?? []);
    const fewest = candidates.reduce((some, one) => (one.length < some.length ? one : some));
    this.#search(`around ${runs.join(" ")}`, found, fewest, (key) => {
      const isAt = (from: number) => key.text.startsWith(text, from) && key.bounds.includes(from + text.length);
      return key.text.length > text.length && key.bounds.some(isAt) ? "part" : undefined;
    });
  }

  #findByStart(start: string, found: OnFound<Item>): void {
    const keys = after(this.#byStart, start, byStart, (key) => key.startsWith(start));
    const isInCounter = ({ text, bounds }: Shape) =>
      (bounds.at(-2) ?? 0) <= start.length && splitsNumber(text, start.length);
    this.#search(`start ${start}`, found, keys, (key) => (isInCounter(key) ? "cut" : "part"));
  }

  /** Every key may start with a word that every row has, so a long search is made only once. */
  #search(
    name: string,
    found: OnFound<Item>,
    keys: Iterable<Entry<Item>>,
    howOf: (key: Entry<Item>) => keyof Around<Item> | undefined,
  ): void {
    let around = this.#searches.get(name);
    if (around === undefined) {
      around = { part: [], cut: [] };
      let count = 0;
      for (const key of keys) {
        const how = howOf(key);
        if (how !== undefined) around[how].push(key.item);
        count++;
      }
      if (count > SHORT_LIST_MAX && this.#searches.size < SEARCHES_MAX) this.#searches.set(detached(name), around);
    }
    if (around.part.length > 0) found(around.part, "part");
    if (around.cut.length > 0) found(around.cut, "cut");
  }
}

/** The entries that sort after the text, for as long as they match. */
function* after<Item>(
  sorted: readonly Entry<Item>[],
  text: string,
  order: Order,
  matches: (key: string) => boolean,
): Generator<Entry<Item>> {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (order(sorted[middle]?.text ?? "", text) <= 0) low = middle + 1;
    else high = middle;
  }
  for (let entry = sorted[low]; entry !== undefined && matches(entry.text); entry = sorted[++low]) yield entry;
}

/** True if the offset is inside a counter at the start or the end of the text. */
function splitsNumber(text: string, offset: number): boolean {
  const isCounter = [text.slice(offset - 1), text.slice(0, offset + 1)].some((part) => /^\d{2,7}$/.test(part));
  // A random id, in which digits and letters alternate, starts or ends with digits only by chance.
  return isCounter && text.split(/\D+/).length < 5;
}

/** The item that all the lists consist of; undefined if they have none or several. */
export function soleItem<Item>(lists: readonly (readonly Item[])[]): Item | undefined {
  const first = lists[0]?.[0];
  return lists.every((list) => list.every((item) => item === first)) ? first : undefined;
}
