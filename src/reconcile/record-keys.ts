/** The texts under which a provider's export can have a record. */

import stripAnsi from "strip-ansi";
import type { Address } from "./bulk.ts";
import { downstreamKeyOf } from "./downstream-key.ts";
import { has } from "./first-visits.ts";
import { KeySearch } from "./key-search.ts";
import { UUID } from "./numbers.ts";
import { unwrapped } from "./spreadsheet.ts";
import { wholeWords } from "./whole-words.ts";

export interface KeyOptions {
  /** The part that the effect passed to `downstreamKeyOf`, if any. */
  readonly part?: string | undefined;
  /** The provider changes the letter case of keys. */
  readonly ignoreCase?: boolean | undefined;
  /** The key column has the key as a whole word of a text. */
  readonly keyInText?: boolean | undefined;
}

/** The key of a record from the guard or a middleware: the hash of the client's scope, and its `Idempotency-Key`. */
const SCOPED = /^[\da-f]{32}(?:\.\d)?:(.+)$/s;

/** Any amount, date or count may be such a key by chance. */
export const SHORT_NUMBER = /^\d{1,6}$/;

/** The usual limits of a payment's reference: 18 characters for Bacs and Faster Payments, and 35 for SEPA. */
const REFERENCE_LENGTHS = [18, 35];

const NONE: readonly never[] = [];

export interface Forms {
  /** A cell with one of these is about the record. */
  readonly exact: readonly string[];
  /** So is one with the start of its downstream key, at the length of a bank's reference. */
  readonly references: readonly string[];
  /** A short `Idempotency-Key` without its scope, which another client may have used too. */
  readonly bare: string | undefined;
}

/** The console compares the same records again after each of the operator's choices. */
const known = new WeakMap<Address, Forms & { readonly part: string | undefined }>();

export function formsOf(address: Address, part: string | undefined): Forms {
  const before = known.get(address);
  if (before !== undefined && before.part === part) return before;
  const forms = { ...newFormsOf(address, part), part };
  known.set(address, forms);
  return forms;
}

/** For a record that is compared only once. */
export function newFormsOf(address: Address, part: string | undefined): Forms {
  const bare = SCOPED.exec(address.key)?.[1];
  const downstream = downstreamKeyOf(address, part);
  const references = REFERENCE_LENGTHS.map((length) => downstream.slice(0, length));
  const exact = [address.key, downstream];
  // Two clients do not choose such a key by chance.
  const isRandom = bare !== undefined && UUID.test(bare);
  return isRandom ? { exact: [...exact, bare], references, bare: undefined } : { exact, references, bare };
}

/** The texts that match the record. */
export function namesOf({ exact, references }: Forms): readonly string[] {
  return [...exact, ...references];
}

export function keysOf({ exact, bare }: Forms): readonly string[] {
  return bare === undefined ? exact : [...exact, bare];
}

export function append<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** Finds the items whose record a cell names exactly. */
export class KeyIndex<Item> {
  readonly #items = new Map<string, Item[]>();
  /** Rules out most cells of a wide file without hashing them. */
  readonly #lengths = new Set<number>();
  readonly #options: KeyOptions;
  #search: KeySearch | undefined;

  constructor(items: readonly Item[], keysOfItem: (item: Item) => readonly string[], options: KeyOptions) {
    this.#options = options;
    for (const item of items) {
      for (const key of new Set(keysOfItem(item).map((one) => this.#folded(one)))) append(this.#items, key, item);
    }
    for (const key of this.#items.keys()) this.#lengths.add(key.length);
  }

  /** Reads a key cell. Spaces and quotes around it are not part of the key unless a record has them too. */
  match(cell: string): KeyMatch<Item> {
    const written = this.#folded(this.get(cell).length > 0 ? cell : unwrapped(cell));
    const items = this.get(written);
    if (items.length > 0) return { key: written, items };
    const plain = stripAnsi(cell);
    const key = plain === cell ? written : this.#folded(unwrapped(plain));
    if (!this.#options.keyInText) return { key, items };
    this.#search ??= new KeySearch(this.#items.keys());
    const keys = wholeWords(key, this.#search);
    // An empty JSON field is `{}` or `[]`.
    const first = keys[0] ?? (/[\p{L}\p{N}]/u.test(key) ? key : "");
    return { key: first, items: this.#union(keys), text: key };
  }

  /** Returns a stored list if it has all of the items, because copying a long one for each row would be quadratic. */
  #union(keys: readonly string[]): readonly Item[] {
    const [longest = NONE, ...others] = keys.map((key) => this.get(key)).sort((a, b) => b.length - a.length);
    const more = others.flat().filter((item) => !has(longest, item));
    return more.length === 0 ? longest : [...longest, ...new Set(more)];
  }

  get(key: string): readonly Item[] {
    return (this.#lengths.has(key.length) && this.#items.get(this.#folded(key))) || NONE;
  }

  #folded(key: string): string {
    return this.#options.ignoreCase ? key.toLowerCase() : key;
  }
}

interface KeyMatch<Item> {
  /** The key that was found, or else the cell's text without terminal codes. Empty if the cell has no key. */
  readonly key: string;
  readonly items: readonly Item[];
  /** The cell, if it was searched as a text. */
  readonly text?: string;
}

/** A hint searches the cell again for each record that it names, so a longer cell holds its records without one. */
const HINTED_MAX = 4096;

const LOOSER: readonly KeyOptions[] = [
  {},
  { ignoreCase: true },
  { keyInText: true },
  { ignoreCase: true, keyInText: true },
];

/** The fewest options to add so that a key column with this cell would name the record; undefined if none does. */
export function optionsToMatch(cell: string, forms: Forms, given: KeyOptions): KeyOptions | undefined {
  if (cell.length > HINTED_MAX) return undefined;
  return LOOSER.find((added) => new KeyIndex([forms], namesOf, { ...given, ...added }).match(cell).items.length);
}

/** The command line options that stand for these. */
export function flagsOf({ ignoreCase, keyInText }: KeyOptions): string[] {
  return [keyInText && "--key-in-text", ignoreCase && "--ignore-case"].filter((flag) => typeof flag === "string");
}
