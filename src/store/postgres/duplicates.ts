import type { Decision, StoredRecord } from "../../domain/record.ts";
import { CREATED_OFFSET, DUPLICATES_OFFSET } from "../format/record.ts";
import { bytesArray, longArray } from "./arrays.ts";
import { type Query, UNLESS_LOCKED } from "./connection.ts";
import type { Draft } from "./draft.ts";
import { idBytes, newRevision } from "./rows.ts";
import { IN_BACKGROUND } from "./sweep.ts";

/** Most records with unwritten counts. Duplicates of further records are not counted. */
const PENDING_RECORDS_MAX = 1000;

/** The number that a field of the packed record holds. */
const field = (offset: number, bytes: number) =>
  `('x' || encode(substring(r.data FROM ${offset + 1} FOR ${bytes}), 'hex'))::bit(${8 * bytes})::bigint`;

/**
 * Returns the positions, from 1, of the records that it skipped because another transaction was changing them. A record
 * that was created again since its duplicates were counted does not get them.
 */
const ADD = `
  WITH d AS (SELECT * FROM unnest($1::bytea[], $2::bigint[], $3::bigint[]) WITH ORDINALITY u (id, created, count, n)),
  added AS (
    UPDATE onceward.records r SET rev = $4, data = overlay(r.data PLACING
      substring(int8send(least(${field(DUPLICATES_OFFSET, 4)} + d.count, 4294967295)) FROM 5)
      FROM ${DUPLICATES_OFFSET + 1})
    FROM d, LATERAL (SELECT ctid FROM onceward.records WHERE id = d.id FOR NO KEY UPDATE SKIP LOCKED) free
    WHERE r.ctid = free.ctid AND ${field(CREATED_OFFSET, 6)} = d.created AND ${IN_BACKGROUND}
    RETURNING d.n)
  SELECT n FROM d WHERE n NOT IN (SELECT n FROM added)
    AND created = (SELECT ${field(CREATED_OFFSET, 6)} FROM onceward.records r WHERE r.id = d.id)`;

export function plusDuplicates(record: StoredRecord, count: number): StoredRecord {
  return count > 0 ? { ...record, duplicates: record.duplicates + count } : record;
}

/**
 * Collects the counts of duplicates, so that a replay writes nothing. A failure loses them. They must be written
 * between two batches, or a batch could miss a count or add it again.
 */
export class DuplicateCounter {
  #counts = new Map<string, { readonly createdAt: StoredRecord["createdAt"]; count: number }>();

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  /** The duplicates that the record does not have yet. A row that this batch has written already has them. */
  unstored(id: string, record: StoredRecord | undefined, draft: Draft): number {
    if (record === undefined || draft.written.has(id)) return 0;
    const counted = this.#counts.get(id);
    return counted?.createdAt === record.createdAt ? counted.count : 0;
  }

  /** Counts a duplicate that wrote nothing. A write has stored the `unstored` duplicates, so they are subtracted. */
  noteDecision(id: string, record: StoredRecord, { write, duplicate }: Decision<unknown>, unstored: number): void {
    if (write === undefined) this.#add(id, record, duplicate ? 1 : 0);
    else this.#add(id, record, -unstored);
  }

  /** @param count negative for duplicates that were stored with the record */
  #add(id: string, { createdAt }: Pick<StoredRecord, "createdAt">, count: number): void {
    const counted = this.#counts.get(id);
    if (counted?.createdAt === createdAt) counted.count += count;
    else if (count > 0 && this.#counts.size < PENDING_RECORDS_MAX) this.#counts.set(id, { createdAt, count });
    if (counted?.count === 0) this.#counts.delete(id);
  }

  async write(query: Query): Promise<void> {
    const ids = [...this.#counts.keys()];
    const counts = [...this.#counts.values()];
    this.#counts = new Map();
    const columns = [longArray(counts.map(({ createdAt }) => createdAt)), longArray(counts.map(({ count }) => count))];
    await query(`${UNLESS_LOCKED} SELECT`);
    const skipped = await query<{ n: string }>(ADD, [bytesArray(ids.map(idBytes)), ...columns, newRevision()]);
    for (const { n } of skipped) {
      const id = ids[Number(n) - 1];
      const counted = counts[Number(n) - 1];
      if (id !== undefined && counted !== undefined) this.#add(id, counted, counted.count);
    }
  }
}
