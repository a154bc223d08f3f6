import type { Watch } from "./port.ts";

/** The callbacks that wait for the end of an attempt, by id of its record. */
export class Watchers {
  readonly #byId = new Map<string, Set<() => void>>();

  add(id: string, wake: () => void): Watch {
    const watchers = this.#byId.get(id) ?? new Set();
    // The wrapper makes each watcher distinct. Otherwise a function that is added twice would be in the set only once.
    const own = () => wake();
    this.#byId.set(id, watchers.add(own));
    return {
      close: () => {
        watchers.delete(own);
        if (watchers.size === 0 && this.#byId.get(id) === watchers) this.#byId.delete(id);
      },
    };
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  wake(id: string): void {
    for (const wake of this.#byId.get(id) ?? []) wake();
  }
}
