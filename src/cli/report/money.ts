import { addDecimals, type Decimal, formatDecimal, parseDecimal, ZERO } from "../../domain/observation/decimal.ts";

/** Digits behind the point where a currency is not known: cents. */
const USUAL_DIGITS = 2;
/** The ISO 4217 currencies with other minor units. `Intl` has display digits instead, which differ for HUF or IDR. */
const OTHER_DIGITS = [
  [0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF"],
  [3, "BHD IQD JOD KWD LYD OMR TND"],
  [4, "CLF UYW"],
] as const;

/** One sum a currency, without rounding; "" is the currency of amounts that name none. */
export class MoneySums {
  readonly #sums = new Map<string, { readonly sum: Decimal; readonly count: number }>();

  add(amount: string, currency = ""): void {
    const decimal = parseDecimal(amount);
    const { sum, count } = this.#sums.get(currency) ?? { sum: ZERO, count: 0 };
    if (decimal !== undefined) this.#sums.set(currency, { sum: addDecimals(sum, decimal), count: count + 1 });
  }

  /**
   * All sums, as `{ currency: "EUR", amount: "12.50" }`. The currency with the most amounts comes first.
   * @param inMinorUnits true if the amounts are in the smallest unit of their currency, such as cents
   */
  list(inMinorUnits: boolean): Money[] {
    const sums = [...this.#sums].sort(([one, a], [other, b]) => b.count - a.count || (one < other ? -1 : 1));
    return sums.map(([currency, { sum }]) => {
      const digits = inMinorUnits ? minorDigits(currency) : 0;
      return { currency, amount: formatDecimal({ units: sum.units, scale: sum.scale + digits }) };
    });
  }
}

export interface Money {
  readonly currency: string;
  readonly amount: string;
}

/** How many digits a currency has behind the point: 2 for EUR, 0 for JPY, 3 for KWD. */
function minorDigits(currency: string): number {
  return OTHER_DIGITS.find(([, codes]) => codes.split(" ").includes(currency))?.[0] ?? USUAL_DIGITS;
}

/** Formats sums for people: `1,234.50 EUR and 200 USD`; empty if there are none. */
export function formatMoney(sums: readonly Money[]): string {
  return sums.map(({ currency, amount }) => `${groupThousands(amount)} ${currency}`.trimEnd()).join(" and ");
}

/** Puts a comma between each three digits before the point. */
function groupThousands(amount: string): string {
  const [whole = "", fraction] = amount.split(".");
  const grouped = whole.replace(/\d(?=(\d{3})+$)/g, "$&,");
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}
