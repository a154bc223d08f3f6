import { uniqueId } from "../../../base/random.ts";
import { type EpochMs, epochMs } from "../../../base/units.ts";
import { entryOf, type InboxQueue, sourceIdOf } from "../../../domain/inbox/entry.ts";
import type { Loss } from "../../../domain/loss.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import type { KeyedItem, RowItem } from "../../copy/items.ts";
import {
  CopyError,
  CopyInterrupted,
  formatChanged,
  type MergeTarget,
  type Swap,
  type WholeEvent,
} from "../../copy/port.ts";
import { bytesArray } from "../arrays.ts";
import type { Query } from "../connection.ts";
import { withUnseenRecovery } from "../decide-losses.ts";
import { CODE, codeOf } from "../errors.ts";
import { applyChanges, type Change } from "../inbox/changes.ts";
import { LockedSource, type LockRow, lockStatements } from "../inbox/locked-source.ts";
import { readHeads } from "../inbox/rows.ts";
import { readServer } from "../lineage.ts";
import type { Login } from "../login.ts";
import { type Found, inUse, type Meta, publishMeta, raiseFormat, readWriters, saveMeta, startRun } from "../meta.ts";
import { idBytes, idText } from "../rows.ts";
import { CopyDatabase } from "./database.ts";
import { sourceRecords } from "./read.ts";
import { KEYED, keyedValues, replaceBy, storeToken, writeRows } from "./write.ts";

/** Sidecars may wait for the rows of one transaction. */
const ROWS_PER_TRANSACTION = 500;
/** Its rows are not locked in the sidecars' order, so a merge gives way before a deadlock is detected, ms. */
const LOCK_MS = 50;

const SWAP = `
  WITH k AS (SELECT *, ($9::bytea[])[row_number() OVER ()] AS before FROM ${KEYED} k),
  added AS (INSERT INTO onceward.records SELECT rev, due, expires, created, id, namespace, data, body FROM k
    WHERE before IS NULL ON CONFLICT DO NOTHING RETURNING id),
  replaced AS (UPDATE onceward.records r ${replaceBy("k")} FROM k
    WHERE r.id = ANY ($5) AND r.id = k.id AND r.data = k.before RETURNING r.id)
  SELECT id FROM added UNION ALL SELECT id FROM replaced`;

/** @throws {CopyError} */
export async function openPostgresMergeTarget(login: Login): Promise<MergeTarget> {
  const database = new CopyDatabase(login);
  try {
    const found = await database.read();
    if (found !== undefined) requireOpen(database, found.meta);
    return new PostgresMergeTarget(database, found);
  } catch (error) {
    database.close();
    throw error;
  }
}

function requireOpen({ name }: CopyDatabase, { importing, exporting }: Meta): void {
  if (importing) throw new CopyError(`${name} holds an unfinished copy of ${importing.mark.from}: finish it first`);
  if (exporting?.isMoved) throw new CopyError(`${name} has been moved to ${exporting.to}: merge into that store`);
}

class PostgresMergeTarget implements MergeTarget {
  readonly name: string;
  readonly needsSlots = false;
  readonly format: StoreFormat | undefined;
  readonly #database: CopyDatabase;
  /** Only the first write creates it, so that `--check` changes nothing. */
  #hasSchema: boolean;
  /** The row of `onceward.run` at the first write. */
  #run: string | undefined;

  constructor(database: CopyDatabase, found: Found | undefined) {
    this.name = database.name;
    this.#database = database;
    this.#hasSchema = found !== undefined;
    this.format = found?.meta.isNew ? undefined : found?.format;
  }

  requireFormat3(): Promise<void> {
    return this.#write(async (query, found) => {
      if (found.format < 3 && !found.meta.isNew) throw formatChanged(this.name);
      await raiseFormat(query, found);
    });
  }

  async now(): Promise<EpochMs> {
    const [row] = await this.#database.query<{ now: Date }>("SELECT now()");
    return epochMs(Number(row?.now));
  }

  raiseToken(token: number): Promise<void> {
    return this.#write(async (query, { meta }) => {
      await storeToken(query, token);
      await publishMeta(query, meta);
    });
  }

  async read(items: readonly KeyedItem[]): Promise<(Buffer | undefined)[]> {
    const sql = "SELECT id, data FROM onceward.records WHERE id = ANY($1)";
    const ids = items.map(({ id }) => idBytes(id));
    const rows = this.#hasSchema
      ? await this.#database.query<{ id: Buffer; data: Buffer }>(sql, [bytesArray(ids)])
      : [];
    const found = new Map(rows.map(({ id, data }) => [idText(id), data]));
    return items.map(({ id }) => found.get(id));
  }

  async swap(swaps: readonly Swap[]): Promise<boolean[]> {
    const written = new Set<string>();
    for (let at = 0; at < swaps.length; at += ROWS_PER_TRANSACTION) {
      const part = swaps.slice(at, at + ROWS_PER_TRANSACTION);
      const rows = await this.#write(async (query, { nowUs }) => {
        await query(`SET LOCAL lock_timeout = ${LOCK_MS}`);
        const values = keyedValues(
          part.map(({ item }) => item),
          nowUs / 1000,
        );
        return query<{ id: Buffer }>(SWAP, [...values, bytesArray(part.map(({ before }) => before))]);
      }).catch((error: Error) => (codeOf(error.cause) === CODE.lockTimeout ? [] : Promise.reject(error)));
      for (const { id } of rows) written.add(idText(id));
    }
    return swaps.map(({ item }) => written.has(item.id));
  }

  addRows(rows: readonly RowItem[]): Promise<void> {
    return this.#write((query) => writeRows(query, rows));
  }

  hasEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    return bySource(events, async (own, sourceId) => {
      const ids = own.map(({ head }) => head.position.eventId);
      const heads = await readHeads(this.#database.query, sourceId, this.#hasSchema ? ids : []);
      return ids.map((id) => heads.has(id));
    });
  }

  async isPaused(queue: InboxQueue): Promise<boolean> {
    const sources = this.#hasSchema ? await sourceRecords(this.#database.query) : [];
    return sources.some((one) => sourceIdOf(one) === sourceIdOf(queue) && one.paused?.includes(queue.target));
  }

  addEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    return bySource(events, (own) =>
      this.#write(async (query) => {
        const [at] = own;
        const locked = at && new LockedSource(query, at, await query<LockRow>(lockStatements(at)));
        return locked ? applyChanges(locked, own.map(restoreChange)) : [];
      }),
    );
  }

  finish(change: (losses: readonly Loss[]) => readonly Loss[]): Promise<void> {
    return this.#write((query, found) => {
      const meta = inUse(found.meta, found.nowUs);
      return publishMeta(query, { ...meta, losses: change(meta.losses ?? []) });
    });
  }

  async close(): Promise<void> {
    this.#database.close();
  }

  /** A recovery since the first write may have lost that write, so the merge then starts again. */
  async #write<Result>(work: (query: Query, found: Found) => Promise<Result>): Promise<Result> {
    return this.#database.withMeta(async (query, before) => {
      requireOpen(this.#database, before.meta);
      const found = before.isSameRun || this.#run !== undefined ? before : await settleRecovery(query, before);
      const [{ xid } = { xid: "" }] = await query<{ xid: string }>("SELECT xid FROM onceward.run WHERE xid = xmin");
      this.#run ??= xid;
      if (xid !== this.#run) throw new CopyInterrupted(`${this.name} was recovered during the merge`);
      this.#hasSchema = true;
      return work(query, found);
    });
  }
}

async function settleRecovery(query: Query, found: Found): Promise<Found> {
  const meta = withUnseenRecovery({ ...found, ...(await readWriters(query)), server: await readServer(query) });
  await startRun(query);
  await saveMeta(query, meta);
  return { ...found, meta, isSameRun: true };
}

async function bySource(
  events: readonly WholeEvent[],
  act: (own: readonly WholeEvent[], sourceId: string) => Promise<readonly boolean[]>,
): Promise<boolean[]> {
  const results = new Map<WholeEvent, boolean | undefined>();
  for (const [sourceId, own] of Map.groupBy(events, sourceIdOf)) {
    const found = await act(own, sourceId);
    for (const [n, event] of own.entries()) results.set(event, found[n]);
  }
  return events.map((event) => results.get(event) === true);
}

function restoreChange(event: WholeEvent): Change<boolean> {
  const { head, chunks, entries } = event;
  return {
    bytes: head.payloadBytes,
    eventIds: [head.position.eventId],
    reach: () => entries.map(({ target }) => ({ target, entries: [entryOf(head.position)] })),
    apply(locked) {
      if (locked.head(head.position.eventId) !== undefined) return { result: () => false };
      const uploadId = uniqueId();
      for (const [index, bytes] of chunks.entries()) locked.writes.addChunk(uploadId, index, bytes);
      locked.source.restoreEvent(locked.writes, { ...event, head: { ...head, uploadId } });
      return { result: () => true };
    },
  };
}
