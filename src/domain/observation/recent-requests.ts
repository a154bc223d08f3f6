import type { Effect } from "./effect.ts";

/** 64 bits that identify a request, as two unsigned numbers. */
export interface Identity {
  readonly high: number;
  readonly low: number;
}

/** One more request of some identity; times are in ms. */
export interface Sighting {
  readonly at: number;
  readonly endedAt: number;
  readonly effect: Effect;
}

/** What is known of the equal requests before one. */
export interface Earlier {
  /** When the latest of them began. */
  readonly lastAt: number;
  /** When the last of them had ended. */
  readonly endedAt: number;
  readonly hasDone: boolean;
  readonly hasUnknown: boolean;
}

/** Places at the start; always a power of two, so that a mask finds the place of an identity. */
const PLACES_MIN = 1024;
/** Above this share of taken places a search would take long. */
const LOAD_MAX = 0.75;
/** If no more than this share is still within the window, the table keeps its size. */
const LOAD_AFTER = 0.5;
const TAKEN = 1;
const DONE = 2;
const UNKNOWN = 4;

function newColumns(places: number) {
  return {
    high: new Uint32Array(places),
    low: new Uint32Array(places),
    firstAt: new Float64Array(places),
    /** The latest start and the last end, in ms after `firstAt`. */
    lastAfter: new Uint32Array(places),
    endedAfter: new Uint32Array(places),
    flags: new Uint8Array(places),
  };
}

/**
 * Remembers requests for a time after the first equal one, 25 bytes each and outside of the heap: a busy day has ten
 * million. It grows with the requests of that time, not with all that it has seen.
 */
export class RecentRequests {
  readonly #windowMs: number;
  #columns = newColumns(PLACES_MIN);
  #taken = 0;
  #latest = 0;

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Adds a request, and returns what was known of its equals; undefined if it is the first within the window. */
  add(identity: Identity, sighting: Sighting): Earlier | undefined {
    const { at, endedAt, effect } = sighting;
    if (at > this.#latest) this.#latest = at;
    if (this.#taken >= this.#columns.flags.length * LOAD_MAX) this.#makeRoom();
    const { high, low, firstAt, lastAfter, endedAfter, flags } = this.#columns;
    const place = this.#placeOf(identity);
    const before = flags[place] ?? 0;
    const first = firstAt[place] ?? 0;
    const earlier =
      before === 0 || at - first > this.#windowMs
        ? undefined
        : {
            lastAt: first + (lastAfter[place] ?? 0),
            endedAt: first + (endedAfter[place] ?? 0),
            hasDone: (before & DONE) !== 0,
            hasUnknown: (before & UNKNOWN) !== 0,
          };
    const start = earlier === undefined ? at : first;
    if (before === 0) this.#taken++;
    high[place] = identity.high;
    low[place] = identity.low;
    firstAt[place] = start;
    lastAfter[place] = Math.max(at, earlier?.lastAt ?? 0) - start;
    endedAfter[place] = Math.max(endedAt, earlier?.endedAt ?? 0) - start;
    const flag = effect === "done" ? DONE : effect === "unknown" ? UNKNOWN : 0;
    flags[place] = TAKEN | flag | (earlier === undefined ? 0 : before);
    return earlier;
  }

  /** The place of an identity, or the free one where it belongs. */
  #placeOf({ high: wantedHigh, low: wantedLow }: Identity): number {
    const { high, low, flags } = this.#columns;
    const mask = flags.length - 1;
    let place = wantedLow & mask;
    while (flags[place] !== 0 && (low[place] !== wantedLow || high[place] !== wantedHigh)) place = (place + 1) & mask;
    return place;
  }

  /** Drops what is older than the window, and doubles the table if that is not enough. */
  #makeRoom(): void {
    const old = this.#columns;
    const isRecent = (place: number) =>
      old.flags[place] !== 0 && this.#latest - (old.firstAt[place] ?? 0) <= this.#windowMs;
    let recent = 0;
    for (let place = 0; place < old.flags.length; place++) if (isRecent(place)) recent++;
    this.#columns = newColumns(recent > old.flags.length * LOAD_AFTER ? old.flags.length * 2 : old.flags.length);
    this.#taken = recent;
    const names = Object.keys(old) as (keyof typeof old)[];
    for (let from = 0; from < old.flags.length; from++) {
      if (!isRecent(from)) continue;
      const to = this.#placeOf({ high: old.high[from] ?? 0, low: old.low[from] ?? 0 });
      for (const name of names) this.#columns[name][to] = old[name][from] ?? 0;
    }
  }
}
