/** Finds the start of a random key inside any text, as in a bank's `EREF+3fa94c1e07b2KREF+NONREF`. */
import stripAnsi from "strip-ansi";
import type { Doubt, Subject } from "./changed-keys.ts";
import { detached } from "./files.ts";
import { UUID } from "./numbers.ts";
import type { SearchedRow } from "./other-columns.ts";

/** Fewer hexadecimal digits occur by chance. */
const START_LENGTH = 8;
/** The same for a start that directly follows other digits, as in `REF3fa9…`, and how many it may follow. */
const JOINED_LENGTH = 12;
const JOINED_AFTER_MAX = 14;
const RUN = /[\da-f][\da-f-]{7,}/gi;
const WRAP = /(?<=[\da-f])[\s"',;|]{1,4}(?=[\da-f])/gi;

export class CutReferences {
  /** The starts of downstream keys, at both lengths. */
  readonly #references = new Set<string>();
  /** UUIDs of version 7 share their starts, so only a text that ends within one is about it. */
  readonly #uuids = new Set<string>();
  /** By the text that was found, and by whether its row failed. */
  readonly #doubts = { open: new Map<string, Doubt>(), failed: new Map<string, Doubt>() };

  /** @param areMany the subjects are a whole period's, so a short start would match some number by chance */
  constructor(subjects: readonly Subject[], areMany: boolean) {
    for (const subject of subjects) {
      for (const start of referenceStarts(subject)) {
        if (!areMany || start.length === JOINED_LENGTH) this.#references.add(start);
      }
      const uuid = uuidOf(subject);
      if (uuid !== undefined && !areMany) this.#uuids.add(uuid.slice(0, START_LENGTH));
    }
  }

  add(row: SearchedRow): void {
    for (const cell of row.cells) {
      if (cell.length < START_LENGTH) continue;
      const text = stripAnsi(cell);
      for (const run of text.match(RUN) ?? []) this.#search(run.toLowerCase(), row);
      for (const { index, 0: space } of text.matchAll(WRAP)) {
        this.addSplit(text.slice(Math.max(0, index - JOINED_LENGTH), index), text.slice(index + space.length), row);
      }
    }
  }

  /** Searches where two lines or cells meet, because a bank may wrap a text within a reference. */
  addSplit(left: string, right: string, row: SearchedRow): void {
    const head = /^[\da-f]{1,11}/i.exec(right)?.[0];
    const tail = head && /[\da-f]+$/i.exec(left.slice(1 - JOINED_LENGTH))?.[0];
    const run = tail ? `${tail}${head}`.toLowerCase() : "";
    for (let from = 0; from + JOINED_LENGTH <= run.length; from++) {
      const start = run.slice(from, from + JOINED_LENGTH);
      if (this.#references.has(start)) this.#keep(start, row);
    }
  }

  /** After the last file: why the record must not be released, if so. */
  doubt(subject: Subject): Doubt | undefined {
    const { open, failed } = this.#doubts;
    if (open.size + failed.size === 0) return undefined;
    return startsOf(subject)
      .map((start) => open.get(start) ?? (subject.hasRow ? undefined : failed.get(start)))
      .find((doubt) => doubt !== undefined);
  }

  #search(run: string, row: SearchedRow): void {
    for (let from = 0; from <= JOINED_AFTER_MAX && from + START_LENGTH <= run.length; from++) {
      const start = run.slice(from, from + JOINED_LENGTH);
      if (start.length === JOINED_LENGTH && this.#references.has(start)) this.#keep(start, row);
      if (from > 0 && run[from - 1] !== "-") continue;
      const short = start.slice(0, START_LENGTH);
      if (this.#references.has(short)) this.#keep(short, row);
      if (this.#uuids.has(short) && !UUID.test(run)) this.#keep(run.slice(from), row);
    }
  }

  #keep(start: string, { place, owners, hasFailed }: SearchedRow): void {
    const doubts = this.#doubts[hasFailed ? "failed" : "open"];
    // Records that share a row stay undecided anyway.
    if (doubts.has(start) || (owners[0] !== undefined && startsOf(owners[0]).includes(start))) return;
    doubts.set(detached(start), { note: `${place} has the start of this key inside a text`, place });
  }
}

function referenceStarts({ forms }: Subject): string[] {
  return [START_LENGTH, JOINED_LENGTH].map((length) => forms.references[0]?.slice(0, length) ?? "");
}

function uuidOf({ record }: Subject): string | undefined {
  return UUID.exec(record.address.key)?.[0].toLowerCase();
}

function startsOf(subject: Subject): string[] {
  const uuid = uuidOf(subject) ?? "";
  const cuts = Array.from(uuid.slice(START_LENGTH), (_, more) => uuid.slice(0, START_LENGTH + more));
  return [...referenceStarts(subject), ...cuts];
}
