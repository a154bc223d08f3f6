/** Tells the whole numbers of a text from the digits of its decimal numbers, dates, times and ids. */

export const DATE = /\d{1,4}[-/.]\d\d?[-/.]\d{2,4}|\d\d?[- ]\p{L}{3}[- ]\d{2,4}|\p{L}{3} \d\d?, \d{4}/u;
export const TIME = /\d\d?:\d\d(:\d\d(\.\d+)?)? ?([AP]M)? ?(Z|[A-Z]{3,4}|[+-]\d\d:?\d\d)?/;
export const UUID = /[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}/i;

const NO_NUMBERS = new RegExp(String.raw`(?<!\d)(${UUID.source}|${DATE.source}|${TIME.source})(?!\d)`, "giu");
/** With the commas around it: `4711,12,paid` is a row of a table with another separator, and not a German amount. */
const DIGITS = /(?:(?<=\S),)?\d[\d.,'’]*(?:(?<=\d)|(?<=,)(?=\S))/g;
const DECIMAL = /^(\d+\.\d+|\d+,\d\d?|\d{1,3}([.,'’])\d{3}(\2\d{3})*((?!\2)[.,]\d\d?)?)$/;
const WHOLE = /(?<![a-z\d_])\d+(?![a-z\d_])/gi;

/** `Order 17 of 30.11.2026, 19.99 EUR, ch_2` has only 17. */
export function wholeNumbers(text: string): readonly string[] {
  const withoutDecimals = (digits: string) =>
    DECIMAL.test(digits) ? " " : digits.replace(/[^,]+/g, (part) => (DECIMAL.test(part) ? " " : part));
  return text.replace(NO_NUMBERS, " ").replace(DIGITS, withoutDecimals).match(WHOLE) ?? [];
}
