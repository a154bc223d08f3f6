import { detached } from "./files.ts";
import { asNumber, dateStyleOf, keepsLeadingZero, mayBecomeDate, withoutNumberFormat } from "./spreadsheet.ts";

const FIX = "Use the provider's original file, or import the key column as text";

interface Cell {
  readonly text: string;
  /** Such as `row 7`. */
  readonly row: string;
}

/**
 * Finds records whose key a spreadsheet may have changed in the file, such as `007` into `7`. Reporting such a record
 * as missing would invite a second charge, and the changed key may be that of another record.
 */
export class SpreadsheetKeys {
  /** The records' keys, by the digits that a spreadsheet makes of them. */
  readonly #keysByDigits = new Map<string, string[]>();
  /** For a record's key, the first cell that may be a changed form of it. */
  readonly #cellByKey = new Map<string, Cell>();
  readonly #cellByDateStyle = new Map<string, Cell>();
  readonly #keysInFile = new Set<string>();
  readonly #hasDateKeys: boolean = false;
  #keepsLeadingZeros = false;

  constructor(keys: Iterable<string>) {
    for (const key of new Set(keys)) {
      this.#hasDateKeys ||= mayBecomeDate(key);
      for (const digits of new Set(asNumber(key))) {
        this.#keysByDigits.set(digits, [...(this.#keysByDigits.get(digits) ?? []), key]);
      }
    }
  }

  add(text: string, row: string): void {
    this.#keepsLeadingZeros ||= keepsLeadingZero(text);
    const style = this.#hasDateKeys ? dateStyleOf(text) : undefined;
    if (style !== undefined && !this.#cellByDateStyle.has(style)) this.#cellByDateStyle.set(style, { text, row });
    if (this.#keysByDigits.size === 0) return;
    for (const key of this.keysLike(text)) {
      if (key === text) this.#keysInFile.add(key);
      else if (!this.#cellByKey.has(key)) this.#cellByKey.set(key, { text: detached(text), row });
    }
  }

  /** The keys that a spreadsheet may have saved as this text. */
  keysLike(text: string): readonly string[] {
    return this.#keysByDigits.get(withoutNumberFormat(text)) ?? [];
  }

  /** After the last row: returns a function that says why the file proves nothing about a key, if so. */
  doubts(): (key: string, isFound: boolean) => string | undefined {
    const ifMissing = new Map<string, string>();
    const ifFound = new Map<string, string>();
    for (const [key, { text, row }] of this.#keepsLeadingZeros ? [] : this.#cellByKey) {
      if (this.#keysInFile.has(key)) continue;
      const doubt = `${row} has ${text}, which is what a spreadsheet makes of the key ${key}. ${FIX}`;
      ifMissing.set(key, doubt);
      ifFound.set(text, doubt);
    }
    return (key, isFound) => (isFound ? ifFound.get(key) : (ifMissing.get(key) ?? this.#dateDoubt(key)));
  }

  #dateDoubt(key: string): string | undefined {
    if (!mayBecomeDate(key)) return undefined;
    const [, cell] = [...this.#cellByDateStyle].find(([style]) => style !== dateStyleOf(key)) ?? [];
    return cell && `${cell.row} has ${cell.text}: a spreadsheet may have turned keys into dates. ${FIX}`;
  }
}
