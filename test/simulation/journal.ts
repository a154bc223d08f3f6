/** Compares a run's journal with the effects at its target. */

/** In ms since 1970. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

export interface Comparison {
  /** The keys of the journal's successes, once for each row. */
  readonly rows: readonly string[];
  /** The holes that the run explains. */
  readonly holes: readonly Period[];
  /** The successes that were acknowledged, each with the period in which the store recorded it. */
  readonly successes: readonly (Period & { readonly key: string })[];
  /** How often each effect is at the target. */
  readonly effects: ReadonlyMap<string, number>;
}

/** Returns a line for each success without a row outside the holes, and for each row without its effect. */
export function journalViolations({ rows, holes, successes, effects }: Comparison): string[] {
  const byKey = Map.groupBy(rows, (key) => key);
  const isInHole = (one: Period) => holes.some(({ from, to }) => from <= one.to && one.from <= to);
  const missing = successes.filter((one) => !byKey.has(one.key) && !isInHole(one));
  const surplus = [...byKey].filter(([key, { length }]) => length > (effects.get(key) ?? 0));
  return [
    ...missing.map(({ key }) => `no journal row: ${key} succeeded outside every hole`),
    ...surplus.map(([key, { length }]) => `no effect: ${key} has ${length} rows, and ${effects.get(key) ?? 0} effects`),
    ...(rows.length === 0 ? ["empty journal: the comparison proves nothing"] : []),
  ];
}

export function countByKey(rows: readonly { readonly key: string }[]): Map<string, number> {
  return new Map([...Map.groupBy(rows, ({ key }) => key)].map(([key, { length }]) => [key, length]));
}

/** The holes that `onceward list` has printed on stderr, each with its explanation. */
export function printedHoles(stderr: string): (Period & { readonly why: string })[] {
  const found = stderr.matchAll(/the journal may lack outcomes(?: from (\S+))?(?: until (\S+))?: (.*)/g);
  return [...found].map(([, from, to, why = ""]) => {
    return { from: from ? Date.parse(from) : 0, to: to ? Date.parse(to) : Infinity, why };
  });
}
