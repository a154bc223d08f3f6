import { type CallName, OUTCOMES, type OutcomeOf } from "./outcomes.ts";

/** Most namespaces with counters of their own. All others share one, so that callers cannot fill the memory. */
const NAMESPACES_MAX = 100;
/**
 * Stands for the namespaces without counters of their own. No namespace can have this name, because it begins with a
 * bracket.
 */
const OTHER_NAMESPACES = "(other)";

/** How often a call had one outcome in a namespace. */
export interface CallCount {
  readonly namespace: string;
  readonly call: CallName;
  /** The outcome in the domain's words, such as `started`. */
  readonly outcome: string;
  readonly count: number;
}

/** Events that an operator should know about, besides the outcome of the call in which they happen. */
export const NOTABLE = {
  takeover: "An attempt took over after a lease lapsed: the previous worker crashed or was too slow.",
  resumed_start: "The running attempt retried its Begin because a response was lost.",
  unguarded_start: "The store was unreachable and `fail_open` let the effect run without a record.",
  late_completion: "An attempt completed after its lease had lapsed, before any takeover.",
  restored_completion: "A completion restored a record that the store had lost.",
  differing_completion: "A completion differed from the stored result. The stored result is kept.",
  success_after_failure: "An attempt reported success for a record that had finished as failed. It stays failed.",
  blocked_retry:
    "A retry with `HOLD` got `UNRESOLVED` for a record that lapsed under `TAKE_OVER`, which was still unknown a " +
    "minute later.",
} as const;
export type Notable = keyof typeof NOTABLE;
const NOTABLE_NAMES = Object.keys(NOTABLE) as readonly Notable[];

/** Labels for the number of an attempt. Attempts above the fifth are counted in groups. */
const ATTEMPT_NAMES = ["1", "2", "3", "4", "5", "6-10", "11+"] as const;

function attemptSlot(attempt: number): number {
  if (attempt <= 5) return attempt - 1;
  return attempt <= 10 ? 5 : 6;
}

/** The index at which each outcome of each call is counted. */
const SLOTS: Readonly<Record<string, Readonly<Record<string, number>>>> = numberOutcomes();
const SLOT_COUNT = Object.values(OUTCOMES).reduce((sum, outcomes) => sum + outcomes.length, 0);

function numberOutcomes() {
  let next = 0;
  return Object.fromEntries(
    Object.entries(OUTCOMES).map(([call, outcomes]) => [
      call,
      Object.fromEntries(outcomes.map((outcome) => [outcome, next++])),
    ]),
  );
}

/** The counters of one namespace. They are arrays with fixed indexes, so that counting allocates nothing. */
interface Counts {
  readonly outcomes: Float64Array;
  readonly starts: Float64Array;
  readonly notable: Float64Array;
}

/** Counts what this process has answered since it started. */
export class CallCounters {
  readonly #byNamespace = new Map<string, Counts>();
  readonly #errors = new Map<string, number>();

  count<Call extends CallName>(namespace: string, call: Call, outcome: OutcomeOf<Call>): void {
    const { outcomes } = this.#countsOf(namespace);
    const slot = SLOTS[call]?.[outcome] ?? 0;
    outcomes[slot] = (outcomes[slot] ?? 0) + 1;
  }

  /** Counts a call that ended with an error status instead of an outcome. */
  countError(code: string): void {
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
  }

  /** Counts an attempt that started, by its number, in addition to {@link count}. */
  countStart(namespace: string, attempt: number): void {
    const { starts } = this.#countsOf(namespace);
    const slot = attemptSlot(attempt);
    starts[slot] = (starts[slot] ?? 0) + 1;
  }

  /** Counts a notable event, in addition to {@link count}. */
  countNotable(namespace: string, event: Notable): void {
    const { notable } = this.#countsOf(namespace);
    const slot = NOTABLE_NAMES.indexOf(event);
    notable[slot] = (notable[slot] ?? 0) + 1;
  }

  /** How often an event has happened in all namespaces. */
  notable(event: Notable): number {
    const slot = NOTABLE_NAMES.indexOf(event);
    return [...this.#byNamespace.values()].reduce((sum, { notable }) => sum + (notable[slot] ?? 0), 0);
  }

  /** The counted outcomes. With `includeZeros`, also the other outcomes of every call that a namespace has made. */
  *calls({ includeZeros = false } = {}): Generator<CallCount> {
    for (const [namespace, { outcomes }] of this.#byNamespace) {
      for (const [call, slots] of Object.entries(SLOTS)) {
        const counts = Object.entries(slots).map(([outcome, slot]) => ({ outcome, count: outcomes[slot] ?? 0 }));
        if (counts.every(({ count }) => count === 0)) continue;
        for (const { outcome, count } of counts) {
          if (count > 0 || includeZeros) yield { namespace, call: call as CallName, outcome, count };
        }
      }
    }
  }

  *starts(): Generator<{ readonly namespace: string; readonly attempt: string; readonly count: number }> {
    for (const [namespace, { starts }] of this.#byNamespace) {
      for (const [slot, attempt] of ATTEMPT_NAMES.entries()) {
        yield { namespace, attempt, count: starts[slot] ?? 0 };
      }
    }
  }

  *notables(): Generator<{ readonly namespace: string; readonly event: Notable; readonly count: number }> {
    for (const [namespace, { notable }] of this.#byNamespace) {
      for (const [slot, event] of NOTABLE_NAMES.entries()) yield { namespace, event, count: notable[slot] ?? 0 };
    }
  }

  errors(): ReadonlyMap<string, number> {
    return this.#errors;
  }

  /** The namespaces with counters of their own. */
  namespaces(): string[] {
    return [...this.#byNamespace.keys()].filter((name) => name !== OTHER_NAMESPACES);
  }

  /** The name under which a namespace is counted. */
  nameOf(namespace: string): string {
    return this.#byNamespace.has(namespace) ? namespace : OTHER_NAMESPACES;
  }

  #countsOf(namespace: string): Counts {
    const known = this.#byNamespace.get(namespace);
    if (known !== undefined) return known;
    const name = this.#byNamespace.size < NAMESPACES_MAX ? namespace : OTHER_NAMESPACES;
    const counts = this.#byNamespace.get(name) ?? noCounts();
    this.#byNamespace.set(name, counts);
    return counts;
  }
}

function noCounts(): Counts {
  return {
    outcomes: new Float64Array(SLOT_COUNT),
    starts: new Float64Array(ATTEMPT_NAMES.length),
    notable: new Float64Array(NOTABLE_NAMES.length),
  };
}
