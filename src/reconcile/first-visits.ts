/** Going through a list of this length again costs less than remembering it. */
export const SHORT_LIST_MAX = 8;

const NONE: readonly never[] = [];

interface Rest<Item> {
  readonly items: readonly Item[];
  /** Why they were left. */
  readonly except: readonly Item[];
}

/**
 * Any number of rows can name or resemble the same long list of records. This keeps the work linear, by returning each
 * record of such a list only once for each purpose. A list is known by its identity, and a short one is not remembered.
 */
export class FirstVisits<Item> {
  readonly #rests = new WeakMap<readonly Item[], Map<unknown, Rest<Item>>>();

  /** @param except items to leave for a later call */
  of(list: readonly Item[], purpose: unknown, except: readonly Item[] = NONE): readonly Item[] {
    if (list.length <= SHORT_LIST_MAX) return except.length === 0 ? list : list.filter((one) => !has(except, one));
    const rests = this.#rests.get(list) ?? new Map<unknown, Rest<Item>>();
    const rest = rests.get(purpose) ?? { items: list, except: [] };
    if (rest.items.length === 0 || rest.except === except) return [];
    this.#rests.set(list, rests.set(purpose, { items: rest.items.filter((one) => has(except, one)), except }));
    return rest.items.filter((one) => !has(except, one));
  }
}

const sets = new WeakMap<readonly unknown[], ReadonlySet<unknown>>();

/** Like `includes`, but reads a long list only once. */
export function has<Item>(list: readonly Item[], item: Item): boolean {
  if (list.length <= SHORT_LIST_MAX) return list.includes(item);
  const set = sets.get(list) ?? new Set(list);
  sets.set(list, set);
  return set.has(item);
}
