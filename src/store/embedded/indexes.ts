import type { Clock } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { type AuditWrite, auditTime } from "../../domain/operator/audit.ts";
import { AFTER_ALL, type IndexName, type IndexStore, type NewRow, type RowRange } from "../indexes/port.ts";
import type { GroupCommit } from "./group-commit.ts";
import { indexKey } from "./keys.ts";
import type { Write } from "./leveldb/database.ts";
import type { ReopeningDatabase } from "./leveldb/reopening-database.ts";

/** Rows that are read or deleted at a time while an index is counted or trimmed. */
const STEP_ROWS = 1000;
/** The audit log is counted each time it has grown by this share of its limit, and trimmed to leave as much room. */
const TRIM_SHARE = 0.01;
const EMPTY = Buffer.alloc(0);

interface IndexDeps {
  readonly disk: ReopeningDatabase;
  readonly commit: GroupCommit;
  readonly clock: Clock;
}

/** Keeps each row of an index as a key without a value. */
export class EmbeddedIndexes implements IndexStore {
  readonly parts = 1;
  readonly #deps: IndexDeps;
  /** Sizes of the indexes that `add` has written to. LevelDB cannot count. */
  readonly #sizes = new Map<IndexName, number>();
  /** Audit rows that may still be added before the next trim. */
  readonly #room = new Map<IndexName, number>();
  /** Changes that depend on a read run one after another. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(deps: IndexDeps) {
    this.#deps = deps;
  }

  partOf(): number {
    return 0;
  }

  add(name: IndexName, part: number, { row, rowsMax, replaces, same }: NewRow): Promise<boolean> {
    return this.#inTurn(async () => {
      const from = indexKey(name, replaces);
      const old = await this.#rows(name, { gte: from, lt: indexKey(name, replaces + AFTER_ALL) }, rowsMax);
      if (old.some((one) => one.startsWith(same))) return true;
      const size = this.#sizes.get(name) ?? (await this.read(name, part, { limit: rowsMax })).length;
      this.#sizes.set(name, size);
      if (old.length === 0 && size >= rowsMax) return false;
      this.#sizes.delete(name); // stays unknown if the write fails
      await this.#write([...deletions(name, old), { key: indexKey(name, row), value: EMPTY }]);
      this.#sizes.set(name, size + 1 - old.length);
      return true;
    });
  }

  async audit(_part: number, write: AuditWrite): Promise<void> {
    this.#deps.disk.database(); // rejects while the disk is in trouble
    await this.#write([this.auditWrite(write)]);
  }

  /** Returns the write of an audit row, which the caller must commit in this turn of the event loop. */
  auditWrite({ log, time, text, rowsMax }: AuditWrite): Write {
    const name: IndexName = `audit:${log}`;
    const room = this.#room.get(name) ?? 0;
    const margin = Math.floor(rowsMax * TRIM_SHARE);
    this.#room.set(name, room > 0 ? room - 1 : margin);
    if (room === 0) this.#inTurn(() => this.#trim(name, rowsMax - margin)).catch(() => this.#room.delete(name));
    return { key: indexKey(name, (time ?? auditTime(this.#deps.clock.nowUs())) + text), value: EMPTY };
  }

  read(name: IndexName, _part: number, { after, before = AFTER_ALL, reverse = false, limit }: RowRange) {
    const gte = indexKey(name, after === undefined ? "" : `${after}\0`);
    return this.#rows(name, { gte, lt: indexKey(name, before), reverse }, limit);
  }

  remove(name: IndexName, _part: number, rows: readonly string[]): Promise<void> {
    return this.#inTurn(() => {
      this.#sizes.delete(name);
      return this.#write(deletions(name, rows));
    });
  }

  async #rows(name: IndexName, range: { gte: Buffer; lt: Buffer; reverse?: boolean }, limit: number) {
    const { disk, commit } = this.#deps;
    try {
      await commit.settled();
      const start = indexKey(name, "").length;
      return (await disk.database().keys(range, limit)).map((key) => key.toString("utf8", start));
    } catch (cause) {
      throw cause instanceof OncewardError ? cause : disk.toError(cause);
    }
  }

  /** Deletes all rows but the newest `kept`. */
  async #trim(name: IndexName, kept: number): Promise<void> {
    let before: string | undefined;
    for (let seen = 0; seen === 0 || before !== undefined; seen += STEP_ROWS) {
      const rows = await this.read(name, 0, { before, reverse: true, limit: STEP_ROWS });
      await this.#write(deletions(name, rows.slice(Math.max(0, kept - seen))));
      before = rows[STEP_ROWS - 1];
    }
  }

  async #write(writes: readonly Write[]): Promise<void> {
    if (writes.length > 0) await this.#deps.commit.addWrites(writes).done;
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#last.then(change);
    this.#last = changed.catch(() => {});
    return changed;
  }
}

function deletions(name: IndexName, rows: readonly string[]): Write[] {
  return rows.map((row) => ({ key: indexKey(name, row), value: undefined }));
}
