/** Collects the verdict on each key of a statement. */
import { exactUtcText } from "../base/clock.ts";
import { inWholeSeconds, type Period, periodText } from "./period.ts";
import type { Known } from "./verify-records.ts";
import type { Row, StatementRows } from "./verify-rows.ts";
import { DIFFERENCES, type DifferenceKind, verdictOf } from "./verify-verdict.ts";

const HOUR_MS = 3_600_000;

export interface Difference {
  readonly kind: DifferenceKind;
  /** The record's key, or else the key cell. Empty for a row without a key. */
  readonly key: string;
  readonly stream: string;
  /** Such as `row 7`, or with several files `row 7 of may.csv`. */
  readonly rows: readonly string[];
  /** More about the cause; it may be empty. */
  readonly note: string;
  /** `key` and `stream` are those of a record. */
  readonly hasRecord: boolean;
}

export interface Unchecked {
  readonly key: string;
  readonly stream: string;
  /** The period that the files would have to cover, as `FROM..TO`. */
  readonly needs: string;
}

export class Findings {
  matched = 0;
  /** A row happened, and names a record. */
  hasSuccess = false;
  /** A row names a record that the journal did not list. */
  hasOutsideRecord = false;
  /** The first such row that happened: its key and its note. */
  late: string | undefined;
  readonly unchecked: Unchecked[] = [];
  readonly #differences: Difference[] = [];
  readonly #statement: StatementRows;
  readonly #period: Period;
  readonly #margin: number;

  constructor(statement: StatementRows, period: Period, margin: number) {
    this.#statement = statement;
    this.#period = period;
    this.#margin = margin;
  }

  addRecord({ key, stream }: Pick<Difference, "key" | "stream">, known: readonly Known[], read: readonly Row[]): void {
    // The amendment confirms that a row of another kind is the return.
    const isReturned = known.every(({ state, isAmended }) => state === "FAILED" && isAmended);
    const rows = read.map((row): Row => (isReturned && row.isOther ? { place: row.place, meaning: "failed" } : row));
    const { counts, ...found } = this.#summaryOf(rows);
    this.hasSuccess ||= counts.happened > 0;
    const verdict = verdictOf(known, counts, this.#period, this.#margin);
    if (verdict.kind === "matched") this.matched++;
    else if (verdict.kind === "unchecked") {
      this.unchecked.push({ key, stream, needs: periodText(inWholeSeconds(verdict.needs)) });
    } else if ("note" in verdict) {
      const note = verdict.note || found.note;
      this.#differences.push({ kind: verdict.kind, key, stream, rows: found.rows, note, hasRecord: true });
    }
  }

  /** For a record that the journal did not list. It cannot explain a payment, which may be the second one. */
  addOutside(key: string, known: Known, read: readonly Row[]): void {
    const { counts, rows } = this.#summaryOf(read);
    const { kind } = verdictOf([known], counts, this.#period, this.#margin);
    // Get does not show whether an operator has confirmed a return.
    const mayBeReturned = kind === "RECORD_FAILED" && counts.failed > 0;
    this.hasOutsideRecord = true;
    if (!mayBeReturned && (kind !== "matched" || counts.happened === 0)) {
      this.addRecord({ key, stream: "" }, [known], read);
      return;
    }
    const { from, to } = this.#period;
    const hours = Math.ceil(Math.max(from - known.finishedAt, known.createdAt - to) / HOUR_MS);
    const advice =
      hours > 0 ? `. If this row is that payment, it needs --margin ${hours}h` : ", but is not in the journal";
    const note = `its record ${known.state.toLowerCase()} at ${exactUtcText(known.finishedAt)}${advice}`;
    this.late ??= `${key}, ${note}`;
    this.#differences.push({ kind: "NO_RECORD", key, stream: "", rows, note, hasRecord: true });
  }

  addStray(key: string, read: readonly Row[]): void {
    const { counts, rows, note } = this.#summaryOf(read);
    const common = { key, stream: "", rows, hasRecord: false };
    if (counts.happened > 0) {
      this.#differences.push({ kind: "NO_RECORD", ...common, note: key === "" ? "the row has no key" : "" });
      return;
    }
    const failed = "it did not happen and has no record in the period, so it may return an earlier payment";
    this.#differences.push({ kind: "UNDECIDED", ...common, note: note || failed });
  }

  differences(): Difference[] {
    const kinds = Object.keys(DIFFERENCES);
    return this.#differences.toSorted((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind));
  }

  #summaryOf(read: readonly Row[]) {
    const rows = read.map((row) => this.#statement.settled(row));
    const counts = { happened: 0, failed: 0, undecided: 0 };
    for (const { meaning } of rows) counts[meaning]++;
    return { counts, rows: rows.map(({ place }) => place), note: rows.find(({ note }) => note)?.note ?? "" };
  }
}
