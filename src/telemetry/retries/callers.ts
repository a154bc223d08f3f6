/** Counts what each caller of an operation does in one window, in bounded memory. */

/** Longest name that is kept, in characters. A longer one is cut and ends with a hash of the whole. */
const NAME_LENGTH_MAX = 64;

export class CallerCounts {
  begins = 0;
  /** Begins that created a record. */
  keys = 0;
  duplicates = 0;
  mismatches = 0;
  /** Duplicates that came before the `retry_after` of the previous one had passed. */
  early = 0;
  completions = 0;
  failures = 0;
  /** Number of keys with the most frequent fingerprint. It can be too low, never too high. */
  topKeys = 0;
  #top = 0;
  #rival = 0;
  #rivalKeys = 0;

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
    const counts = new CallerCounts();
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

function shortened(name: string): string {
  let hash = 0x811c9dc5;
  for (let index = 0; index < name.length; index++) hash = Math.imul(hash ^ name.charCodeAt(index), 0x01000193);
  return `${name.slice(0, NAME_LENGTH_MAX - 9).toWellFormed()}~${(hash >>> 0).toString(16).padStart(8, "0")}`;
}
