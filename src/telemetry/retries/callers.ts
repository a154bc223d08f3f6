/** Counts what each caller of an operation does in one window, in bounded memory. */
import { charCodeAt } from "../../base/text.ts";
import type { RecordAddress } from "../../domain/address.ts";

/** Longest name that is kept, in characters. A longer one is cut and ends with a hash of the whole. */
const NAME_LENGTH_MAX = 64;
/** Requests are counted by their number of keys up to this number. */
const KEYS_PER_REQUEST_MAX = 11;
/** A caller's most repeated key is remembered from this many duplicates on, so that few addresses are held. */
const ADDRESS_KEPT_FROM = 20;

export class CallerCounts {
  /** Distinguishes this caller's hashes from those of others in a shared table. */
  readonly salt: number;
  /** More than 1 in a pool of small callers. */
  callers = 1;
  begins = 0;
  /** Begins that created a record. */
  keys = 0;
  /** Distinct keys among the duplicates and mismatches. It can be too high. */
  repeatedKeys = 0;
  /** Without polls that waited for `retry_after`. */
  duplicates = 0;
  /** Duplicates and mismatches of the most repeated key. It can be too low. */
  topDuplicates = 0;
  topAddress: RecordAddress | undefined;
  mismatches = 0;
  /** Duplicates that came before the `retry_after` of the previous one had passed. */
  early = 0;
  completions = 0;
  failures = 0;
  /** Number of keys with the most frequent fingerprint. It can be too low, never too high. */
  topKeys = 0;
  /** At index k, the number of fingerprints with exactly k keys. Undefined until one has two. */
  requestsByKeys: number[] | undefined;
  #requests = 0;
  #top = 0;
  #rival = 0;
  #rivalKeys = 0;

  constructor(salt = 0) {
    this.salt = salt;
  }

  /** New or repeated keys, whichever are more: between half and all of the keys that the caller used. */
  get keysUsed(): number {
    return Math.max(1, this.keys, this.repeatedKeys);
  }

  /** Counts the `nth` duplicate or mismatch of one key. */
  addRepeat(nth: number, address: RecordAddress | undefined): void {
    if (nth === 1) this.repeatedKeys++;
    if (nth <= this.topDuplicates) return;
    this.topDuplicates = nth;
    if (nth >= ADDRESS_KEPT_FROM) this.topAddress = address;
  }

  /** Counts the `nth` key of one fingerprint. */
  addRequestKey(nth: number): void {
    if (nth === 1 && this.requestsByKeys === undefined) this.#requests++;
    else if (nth <= KEYS_PER_REQUEST_MAX + 1) {
      this.requestsByKeys ??= new Array<number>(KEYS_PER_REQUEST_MAX + 1).fill(0).with(1, this.#requests);
      const requests = this.requestsByKeys;
      if (nth > 1) requests[nth - 1] = (requests[nth - 1] ?? 0) - 1;
      if (nth <= KEYS_PER_REQUEST_MAX) requests[nth] = (requests[nth] ?? 0) + 1;
    }
  }

  /** Adds a small caller to this pool. */
  absorb(other: CallerCounts): void {
    this.callers += other.callers;
    this.begins += other.begins;
    this.keys += Math.max(other.keys, other.repeatedKeys);
    this.duplicates += other.duplicates;
    this.mismatches += other.mismatches;
    this.early += other.early;
    this.completions += other.completions;
    this.failures += other.failures;
    this.topKeys = Math.max(this.topKeys, other.topKeys);
  }

  /** Counts a new key under a hash of its fingerprint. A majority vote among the others picks the rival of the top. */
  addFingerprint(hash: number): void {
    if (hash === this.#top) this.topKeys++;
    else if (hash === this.#rival) this.#rivalKeys++;
    else if (this.#rivalKeys > 1) this.#rivalKeys--;
    else {
      this.#rival = hash;
      this.#rivalKeys = 1;
    }
    if (this.#rivalKeys <= this.topKeys) return;
    [this.#top, this.#rival] = [this.#rival, this.#top];
    [this.topKeys, this.#rivalKeys] = [this.#rivalKeys, this.topKeys];
  }
}

/** The callers of all operations. When it is full, those with the fewest calls make room. */
export class CallerTable<Operation> {
  readonly #capacity: number;
  readonly #byOperation = new Map<Operation, Map<string, CallerCounts>>();
  #size = 0;
  #added = 0;
  /** The last lookup. The items of a batch mostly share it. */
  #last: { readonly operation: Operation; readonly name: string; readonly counts: CallerCounts } | undefined;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  countsOf(operation: Operation, name: string): CallerCounts {
    if (this.#last?.operation === operation && this.#last.name === name) return this.#last.counts;
    const short = name.length > NAME_LENGTH_MAX ? shortened(name) : name;
    const counts = this.#byOperation.get(operation)?.get(short) ?? this.#add(operation, short);
    this.#last = { operation, name, counts };
    return counts;
  }

  entries(): Iterable<[Operation, ReadonlyMap<string, CallerCounts>]> {
    return this.#byOperation;
  }

  #add(operation: Operation, name: string): CallerCounts {
    if (this.#size >= this.#capacity) this.#dropQuietest();
    const callers = this.#byOperation.get(operation) ?? new Map<string, CallerCounts>();
    this.#byOperation.set(operation, callers);
    const counts = new CallerCounts(Math.imul(++this.#added, 0x9e3779b1) >> 1);
    // The copy keeps a name that is a slice from holding its whole key in memory.
    callers.set(JSON.parse(JSON.stringify(name)), counts);
    this.#size++;
    return counts;
  }

  /** Drops a quarter of the callers, the oldest first among equals. */
  #dropQuietest(): void {
    const all = [...this.#byOperation.values()];
    const calls = new Float64Array(this.#size);
    let next = 0;
    for (const callers of all) for (const { begins } of callers.values()) calls[next++] = begins;
    let surplus = Math.ceil(this.#capacity / 4);
    const limit = calls.sort()[surplus - 1] ?? 0;
    surplus -= calls.indexOf(limit);
    for (const callers of all) {
      for (const [name, { begins }] of callers) {
        if (begins > limit || (begins === limit && surplus-- <= 0)) continue;
        callers.delete(name);
        this.#size--;
      }
    }
  }
}

/** Continues an FNV-1a hash over a text. */
export function hashText(start: number, text: string): number {
  let hash = start;
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ charCodeAt(text, index), 0x01000193);
  return hash;
}

function shortened(name: string): string {
  const hash = hashText(0x811c9dc5, name);
  return `${name.slice(0, NAME_LENGTH_MAX - 9).toWellFormed()}~${(hash >>> 0).toString(16).padStart(8, "0")}`;
}
