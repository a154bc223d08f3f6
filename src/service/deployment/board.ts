/**
 * Sidecars that share a store compare their settings through notes, which they write to an index of the store. A note
 * has a subject, such as a namespace, and its content is the sidecar's settings for that subject.
 *
 * A row of the index consists of the subject's digest, the content's digest, a copy number, and the note as JSON.
 * Sidecars with the same content share at most three rows (copies), however many sidecars there are.
 */
import * as z from "zod";
import type { Clock } from "../../base/clock.ts";
import { sha256 } from "../../base/sha256.ts";
import { AFTER_ALL, FIRST_SLOT, type IndexStore, REMOVED_ROWS_MAX, SIDECAR_INDEX } from "../../store/indexes/port.ts";

/** How often a sidecar renews its notes, ms. */
export const RENEW_MS = 60_000;
/** How long a note stays valid, ms. */
export const NOTE_LIFE_MS = 3 * RENEW_MS;
/** A row of this age has missed a renewal, so another sidecar with the same content may overwrite it, ms. */
const TAKE_OVER_MS = 1.5 * RENEW_MS;
/**
 * The age at which a row is deleted, ms. It is much longer than `NOTE_LIFE_MS`, so that a sidecar whose clock is wrong
 * by minutes does not delete a valid row.
 */
const DELETE_MS = 15 * RENEW_MS;
/**
 * The copy numbers. Each copy is written by a different sidecar. With a single copy, the note would disappear when its
 * author stops or changes its settings, although other sidecars still have the same content.
 */
const COPIES = [0, 1, 2];
const ROWS_MAX = 20_000;
const DIGEST_LENGTH = 12;

const NOTE = z.object({
  /** Identifies the author. It is random for each process, because two sidecars can have the same name. */
  id: z.string(),
  name: z.string(),
  at: z.int(),
  copy: z.int(),
  values: z.record(z.string(), z.string()),
  /**
   * The names of the values that no call has needed yet. `replicas.ts` also uses this field, for the webhook paths that
   * were added recently.
   */
  unused: z.array(z.string()),
});

export type Note = z.output<typeof NOTE>;
export type Author = Pick<Note, "id" | "name">;
export type Content = Pick<Note, "values" | "unused">;

export function digest(text: string): string {
  return sha256(text).toString("base64url").slice(0, DIGEST_LENGTH);
}

export class Board {
  readonly #indexes: IndexStore;
  readonly #clock: Clock;
  readonly #author: Author;
  readonly #part: number;
  /** This sidecar's last row, by subject. */
  readonly #written = new Map<string, string>();
  #sweptTo = "";

  constructor(indexes: IndexStore, clock: Clock, author: Author) {
    this.#indexes = indexes;
    this.#clock = clock;
    this.#author = author;
    this.#part = indexes.partOf(FIRST_SLOT);
  }

  async read(subject: string): Promise<Note[]> {
    const after = digest(subject);
    const range = { after, before: after + AFTER_ALL, limit: ROWS_MAX };
    const rows = await this.#indexes.read(SIDECAR_INDEX, this.#part, range);
    return rows.flatMap((row) => noteIn(row) ?? []).filter((note) => this.#ageOf(note) < NOTE_LIFE_MS);
  }

  /** Makes sure that the subject has a note with this content, and returns all its notes, even if a write fails. */
  async exchange(subject: string, content: Content): Promise<Note[]> {
    const notes = await this.read(subject);
    const prefix = prefixOf(subject, content);
    const same = notes.filter((note) => prefixOf(subject, note) === prefix && this.#ageOf(note) < TAKE_OVER_MS);
    const own = same.find(({ id }) => id === this.#author.id);
    const copy = own?.copy ?? COPIES.find((free) => same.every((note) => note.copy !== free));
    const isDue = copy !== undefined && (own === undefined || this.#ageOf(own) >= RENEW_MS / 2);
    try {
      if (!this.#written.get(subject)?.startsWith(prefix + copy)) await this.withdraw((one) => one === subject);
      if (isDue) await this.write(subject, content, copy);
    } catch {
      return notes; // the store reports its own problems
    }
    // Read again after writing, so that if two sidecars start together, at least one sees the other.
    return same.length === 0 ? this.read(subject) : notes;
  }

  async write(subject: string, content: Content, copy = 0): Promise<void> {
    const replaces = prefixOf(subject, content) + copy;
    const row = replaces + JSON.stringify({ ...this.#author, at: this.#clock.now(), copy, ...content });
    await this.#indexes.add(SIDECAR_INDEX, this.#part, { row, replaces, same: row, rowsMax: ROWS_MAX });
    this.#written.set(subject, row);
  }

  /**
   * Removes this sidecar's rows for the selected subjects. Another sidecar that has the same content writes its own row
   * at its next comparison.
   */
  async withdraw(isWithdrawn: (subject: string) => boolean): Promise<void> {
    const own = [...this.#written].filter(([subject]) => isWithdrawn(subject)).slice(0, REMOVED_ROWS_MAX);
    await this.#remove(own.map(([, row]) => row));
    for (const [subject] of own) this.#written.delete(subject);
  }

  /**
   * Reads the next page of the index, and deletes the rows that have not been renewed for `DELETE_MS`. A sidecar that
   * is killed leaves such rows behind.
   */
  async sweep(): Promise<void> {
    const rows = await this.#indexes.read(SIDECAR_INDEX, this.#part, { after: this.#sweptTo, limit: REMOVED_ROWS_MAX });
    this.#sweptTo = rows[REMOVED_ROWS_MAX - 1] ?? "";
    await this.#remove(rows.filter((row) => this.#ageOf(noteIn(row) ?? { at: 0 }) >= DELETE_MS));
  }

  #ageOf({ at }: Pick<Note, "at">): number {
    return Math.abs(this.#clock.now() - at);
  }

  async #remove(rows: readonly string[]): Promise<void> {
    if (rows.length > 0) await this.#indexes.remove(SIDECAR_INDEX, this.#part, rows);
  }
}

function prefixOf(subject: string, { values, unused }: Content): string {
  return digest(subject) + digest(JSON.stringify([values, unused]));
}

function noteIn(row: string): Note | undefined {
  try {
    return NOTE.parse(JSON.parse(row.slice(2 * DIGEST_LENGTH + 1)));
  } catch {
    return undefined;
  }
}
