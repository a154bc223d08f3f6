/** Reads numbers and amounts as people write them: `30s`, `30 sec`, `1h30m`, `0.5m`, `64Ki`, `1 000`. */

export interface Units {
  /** The size of each unit, the smallest first. */
  readonly factors: Readonly<Record<string, number>>;
  /** Other names of units, and their sizes. The names are in lower case. */
  readonly aliases: Readonly<Record<string, number>>;
}

/**
 * All numbers that a text may mean. There is mostly one, and none if it is no number. There are two if a point
 * stands before three digits, which may separate thousands or decimals.
 */
export function possibleNumbers(text: string): readonly number[] {
  const ungrouped = text.replace(/(?<=\d)[ '’_](?=\d{3}(?!\d))/g, "");
  const [, whole, fraction] = /^\+?(\d{1,15})(?:\.(\d{1,9}))?$/.exec(ungrouped) ?? [];
  if (whole === undefined) return [];
  if (fraction === undefined) return [Number(whole)];
  const decimal = Number(`${whole}.${fraction}`);
  const isAmbiguous = fraction.length === 3 && /^[1-9]\d{0,2}$/.test(whole);
  return isAmbiguous ? [decimal, Number(whole + fraction)] : [decimal];
}

/**
 * Matches a number and its unit. Several of them are added, the largest unit first; in another order the text is a list
 * or a mistake.
 */
const PART = /(\d(?:[\d.'’_ ]*\d)?) *([a-z]+)(?: +and +| *)/giy;

/** All amounts that a text may mean, in the smallest unit; none if it cannot be read. */
export function possibleAmounts(text: string, units: Units): readonly number[] {
  let sums: readonly number[] = [0];
  let end = 0;
  let last = Number.POSITIVE_INFINITY;
  for (const [part, number = "", name = ""] of text.matchAll(PART)) {
    const factor = factorOf(name, units);
    if (factor === undefined || factor >= last) return [];
    last = factor;
    sums = sums.flatMap((sum) => possibleNumbers(number).map((reading) => sum + roundIfClose(reading * factor)));
    end += part.length;
  }
  return end > 0 && end === text.length ? sums : [];
}

function factorOf(name: string, { factors, aliases }: Units): number | undefined {
  const lower = name.toLowerCase();
  const own = Object.entries(factors).find(([unit]) => unit.toLowerCase() === lower)?.[1];
  return own ?? (Object.hasOwn(aliases, lower) ? aliases[lower] : undefined);
}

/** Removes rounding errors: the product of `1.1h` should be a whole number of ms, but doubles miss it slightly. */
function roundIfClose(value: number): number {
  return Math.abs(value - Math.round(value)) < 1e-6 ? Math.round(value) : value;
}

/** Formats an amount in the largest unit that leaves a whole number. */
export function showAmount(value: number, { factors }: Units): string {
  const entries = Object.entries(factors).reverse();
  const [unit, factor] = entries.find(([, each]) => value !== 0 && value % each === 0) ?? entries.at(-1) ?? ["", 1];
  return `${value / factor}${unit}`;
}
