/** The indexes for operators, in `onceward.index_rows`. */

import { type AuditWrite, auditTime } from "../../domain/operator/audit.ts";
import {
  AFTER_ALL,
  type IndexName,
  type IndexStore,
  JOURNAL_WATCHES,
  type NewRow,
  type RowRange,
  SIDECAR_INDEX,
} from "../indexes/port.ts";
import { bytesArray, textArray } from "./arrays.ts";
import type { Query } from "./connection.ts";
import { firstRows } from "./first-rows.ts";
import type { Session } from "./session.ts";

/** Bytes of a row that are in the table's key. Every kind of row is identified by a far shorter prefix. */
const KEY_BYTES = 1000;
/** The audit log is trimmed each time this process has added this share of its limit. */
const TRIM_SHARE = 0.01;

export interface IndexRow {
  readonly name: IndexName;
  readonly key: Buffer;
  readonly rest: Buffer;
}

export function indexRowOf(name: IndexName, row: string): IndexRow {
  const bytes = Buffer.from(row);
  return { name, key: bytes.subarray(0, KEY_BYTES), rest: bytes.subarray(KEY_BYTES) };
}

export function auditRowOf({ log, time, text }: AuditWrite, nowUs: number): IndexRow {
  return indexRowOf(`audit:${log}`, (time ?? auditTime(nowUs)) + text);
}

/** Returns how many of the rows were new. */
export async function insertIndexRows(query: Query, rows: readonly IndexRow[]): Promise<number> {
  const inserted = await query(
    "INSERT INTO onceward.index_rows SELECT * FROM unnest($1::text[], $2::bytea[], $3::bytea[]) " +
      "ON CONFLICT DO NOTHING RETURNING 1",
    [
      textArray(rows.map(({ name }) => name)),
      bytesArray(rows.map(({ key }) => key)),
      bytesArray(rows.map(({ rest }) => rest)),
    ],
  );
  return inserted.length;
}

const keyOf = (row: string) => Buffer.from(row).subarray(0, KEY_BYTES);

export class PostgresIndexes implements IndexStore {
  readonly parts = 1;
  readonly #session: Session;
  /** Audit rows that may still be added before the next trim. */
  readonly #room = new Map<string, number>();

  constructor(session: Session) {
    this.#session = session;
  }

  partOf(): number {
    return 0;
  }

  add(name: IndexName, _part: number, { row, rowsMax, replaces, same }: NewRow): Promise<boolean> {
    const range = [name, keyOf(replaces), keyOf(replaces + AFTER_ALL)];
    const inRange = "FROM onceward.index_rows WHERE name = $1 AND key >= $2 AND key < $3";
    // Every sidecar writes notes, so a stalled one must not block the others. Their limit is therefore not exact.
    const lock = name === SIDECAR_INDEX ? name + replaces : name;
    return this.#write(name, async (query) => {
      await query("SELECT pg_advisory_xact_lock(hashtextextended('onceward ' || $1, 0))", [lock]);
      const old = await query<{ row: Buffer }>(`SELECT key || rest AS row ${inRange}`, range);
      if (old.some((one) => one.row.toString().startsWith(same))) return true;
      if (old.length > 0) await query(`DELETE ${inRange}`, range);
      else {
        const last = "SELECT FROM onceward.index_rows WHERE name = $1 OFFSET $2 LIMIT 1";
        if ((await query(last, [name, rowsMax - 1])).length > 0) return false;
      }
      await insertIndexRows(query, [indexRowOf(name, row)]);
      return true;
    });
  }

  async audit(_part: number, write: AuditWrite): Promise<void> {
    await this.#session.write((query) => insertIndexRows(query, [auditRowOf(write, this.#session.deps.time.nowUs())]));
    this.noteAudit(write);
  }

  /** Must be called for every audit row that was stored, so that its log is trimmed. */
  noteAudit({ log, rowsMax }: AuditWrite): void {
    const room = this.#room.get(log) ?? 0;
    const margin = Math.floor(rowsMax * TRIM_SHARE);
    this.#room.set(log, room > 0 ? room - 1 : margin);
    if (room > 0) return;
    const trim = `DELETE FROM onceward.index_rows WHERE name = $1
      AND key <= (SELECT key FROM onceward.index_rows WHERE name = $1 ORDER BY key DESC OFFSET $2 LIMIT 1)`;
    this.#session.write((query) => query(trim, [`audit:${log}`, rowsMax - margin])).catch(() => this.#room.delete(log));
  }

  async read(name: IndexName, _part: number, { after, before = AFTER_ALL, reverse, limit }: RowRange) {
    const select = "SELECT key, rest FROM onceward.index_rows WHERE name = $1 AND key > $2 AND key < $3";
    const rows = await this.#session.read<{ key: Buffer; rest: Buffer }>(
      firstRows(select, { order: reverse ? "key DESC" : "key", limit: "$4" }),
      [name, keyOf(after ?? ""), keyOf(before), limit],
    );
    return rows.map(({ key, rest }) => Buffer.concat([key, rest]).toString());
  }

  async remove(name: IndexName, _part: number, rows: readonly string[]): Promise<void> {
    const sql = "DELETE FROM onceward.index_rows WHERE name = $1 AND key = ANY($2) AND key || rest = ANY($3)";
    const values = [name, bytesArray(rows.map(keyOf)), bytesArray(rows.map((row) => Buffer.from(row)))];
    await this.#write(name, (query) => query(sql, values));
  }

  #write<Result>(name: IndexName, work: (query: Query) => Promise<Result>): Promise<Result> {
    const isRenewed = name === SIDECAR_INDEX || name === JOURNAL_WATCHES;
    return isRenewed ? this.#session.writeExpendable(work) : this.#session.write(work);
  }
}
