/** What spreadsheets do to keys. A changed key is never matched with a record: it is only recognized and reported. */

/** A spreadsheet keeps this many digits of a number. */
const PRECISION = 15;

/** Removes spaces, and the `="…"` or apostrophe with which an export protects a cell. None of them loses anything. */
export function unwrapped(cell: string): string {
  const text = cell.trim();
  if (/^(?![='])[ -~]*$/.test(text)) return text;
  return (/^="(.*)"$/s.exec(text)?.[1] ?? text.replace(/^'/, "")).normalize("NFC");
}

/** True for `1.2E+15`, in which the digits of a key are lost. */
export function isScientific(cell: string): boolean {
  return /^-?\d([.,]\d+)?E\+\d+$/i.test(cell);
}

/** True for what a spreadsheet or a script leaves in place of a value, such as `#N/A`, `#NAME?`, `####` or `null`. */
export function isErrorValue(cell: string): boolean {
  return /^(#+|#[\p{L}/0]+[!?]|#?n\/?[av]|nan|null|none|undefined)$/iu.test(cell);
}

/** True if a cell shows that its column was not read as numbers. */
export function keepsLeadingZero(cell: string): boolean {
  return /^0\d+$/.test(cell);
}

/** The digits of a cell that is formatted as a whole number, such as `1,234` or `1234.00`; otherwise the cell. */
export function withoutNumberFormat(cell: string): string {
  if (!/^\d[\d.,'’\s]*$/.test(cell)) return cell;
  const whole = cell.replace(/[.,]0{1,2}$/, "");
  return /^\d+$|^\d{1,3}([.,'’\s]\d{3})+$/.test(whole) ? whole.replace(/\D/g, "") : cell;
}

/** The digits that are left of a key after a spreadsheet has read it as a number. Empty if it is no number. */
export function asNumber(key: string): string[] {
  if (!/^\+?\d+$/.test(key)) return [];
  const digits = key.replace(/^\+?0*(?=\d)/, "");
  if (digits.length <= PRECISION) return [digits];
  const unit = 10n ** BigInt(digits.length - PRECISION);
  const value = BigInt(digits);
  const asDouble = Number.isFinite(Number(digits)) ? [BigInt(Number(digits))] : [];
  return [value, value - (value % unit), ((value + unit / 2n) / unit) * unit, ...asDouble].map(String);
}

/** True for a key that a spreadsheet reads as a date, such as `2026-11-30` or `11-3`. */
export function mayBecomeDate(key: string): boolean {
  return /^\d{1,4}[-/.]\d{1,2}([-/.]\d{1,4})?$/.test(key);
}

/** Tells apart the ways to write a date; undefined if the cell is none. */
export function dateStyleOf(cell: string): string | undefined {
  const isDate = mayBecomeDate(cell) || /^(\d{1,2}[-. ]+\p{L}{3}|\p{L}{3}[-. ]\d{2})([-. ]+\d{2,4})?$/u.test(cell);
  return isDate
    ? cell
        .replace(/\d{4}/, "Y")
        .replace(/\d+/g, "n")
        .replace(/\p{L}{3}/u, "M")
    : undefined;
}
