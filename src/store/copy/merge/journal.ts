/**
 * The marks that a merge adds to the target's journals. The source's own marks cannot be copied: its setting must not
 * replace the target's, and its journal says nothing about the target's records.
 */
import { toEpochMs } from "../../../base/units.ts";
import type { Loss } from "../../../domain/loss.ts";
import { type Mark, Marks, markRow } from "../../../domain/operator/journal-marks.ts";
import { isFinished, type StoredRecord } from "../../../domain/record.ts";
import { JOURNAL_MARKS, JOURNAL_WATCHES } from "../../indexes/port.ts";
import type { Item, RowItem } from "../items.ts";
import { readRecord } from "../records.ts";

export class MergedJournal {
  /** The rows of the source's marks. */
  readonly #marks: string[] = [];
  /** The period in which the source's records have finished, ms. A finished record does not store its namespace. */
  readonly #finished = { from: Infinity, to: 0 };
  /** When the target's data begins, ms; 0 if that is unknown. */
  #targetBegins = Infinity;

  /** Notes the source's marks and finished records, and returns the rows that can be copied as they are. */
  read(items: readonly Item[]): RowItem[] {
    const rows: RowItem[] = [];
    for (const item of items) {
      if (item.kind === "record") this.#noteRecord(readRecord(item)?.record);
      if (item.kind !== "row" || item.index === JOURNAL_WATCHES) continue;
      if (item.index === JOURNAL_MARKS) this.#marks.push(item.row);
      else rows.push(item);
    }
    return rows;
  }

  /** @param losses of one of the target's shards. The time before its data is a loss without a start. */
  noteTargetLosses(losses: readonly Loss[]): void {
    const begins = Math.max(0, ...losses.filter(({ from }) => from === 0).map(({ to }) => toEpochMs(to)));
    this.#targetBegins = Math.min(this.#targetBegins, begins);
  }

  /** The periods in which the source has outcomes without rows. @param lastWriteAt the source's, ms */
  holes(lastWriteAt: number): RowItem[] {
    const source = Marks.fromRows(this.#marks);
    const { from, to } = this.#finished;
    const except = this.#namespaces(source);
    const holes = except.flatMap((namespace) =>
      source.holes(namespace, 0).flatMap((hole): Mark[] => {
        const end = Math.min(hole.to, Math.max(lastWriteAt + 1, to));
        // Before its journal, only the records that the source still has come into the target.
        const isStart = hole.reason === "NOT_STARTED" || hole.reason === "EXPIRED";
        const start = isStart ? Math.max(hole.from, from) : hole.from;
        const reason = isStart ? "NOT_WRITTEN" : hole.reason;
        return start < end ? [{ kind: "hole", namespace, reason, from: start, to: end }] : [];
      }),
    );
    return rowsOf(from < to ? [...holes, { kind: "merged", from, to, except }] : holes);
  }

  /** The periods before the target's data that the source's journals cover, as after a flush. */
  coverage(lastWriteAt: number): RowItem[] {
    const source = Marks.fromRows(this.#marks);
    const to = Math.min(lastWriteAt, Number.isFinite(this.#targetBegins) ? this.#targetBegins : 0);
    return rowsOf(
      this.#namespaces(source).map((namespace) => {
        const start = source.holes(namespace, 0).filter(({ from, reason }) => from === 0 && reason !== "LOST");
        const from = Math.min(to, Math.max(0, ...start.map((hole) => hole.to)));
        return { kind: "covered", namespace, from, to, keepMs: source.keepMs(namespace) };
      }),
    );
  }

  #namespaces(source: Marks): string[] {
    return source.namespaces().filter((namespace) => source.keepMs(namespace) > 0);
  }

  #noteRecord(record: StoredRecord | undefined): void {
    if (record === undefined || !isFinished(record)) return;
    this.#finished.from = Math.min(this.#finished.from, record.finishedAt);
    this.#finished.to = Math.max(this.#finished.to, record.finishedAt + 1);
  }
}

function rowsOf(marks: readonly Mark[]): RowItem[] {
  return marks.map((mark) => ({ kind: "row", index: JOURNAL_MARKS, row: markRow(mark).row }));
}
