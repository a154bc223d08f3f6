/**
 * PostgreSQL as the source of a copy. A backup reads one snapshot. A move needs no log of changes, because each row
 * has the id of the transaction that wrote it. Rows are only deleted when they have expired.
 */
import type { StoreFormat } from "../../../domain/store-format.ts";
import {
  type Closing,
  CopyError,
  CopyInterrupted,
  type CopySource,
  emptySurvey,
  formatChanged,
  type Page,
  type SourceMark,
  type Survey,
} from "../../copy/port.ts";
import { noteUnplaced } from "../../copy/records.ts";
import type { Query } from "../connection.ts";
import { withUncheckedRecovery } from "../decide-losses.ts";
import type { Login } from "../login.ts";
import { type Export, type Found, mayHaveLeases, publishMeta, readMeta, readWriters } from "../meta.ts";
import { CopyDatabase } from "./database.ts";
import {
  blockCount,
  countJournalRows,
  inBlocks,
  readInbox,
  readIndexRows,
  readJournalRows,
  readRows,
  sourceRecords,
} from "./read.ts";

const SURVEY_BLOCKS = 4096;
/** Transaction ids can be compared only while they are less than 2^31 apart. */
const TRANSACTIONS_MAX = 2n ** 30n;

/**
 * `since` is the oldest running transaction. `generation` changes if rows may have moved or been replaced without being
 * written: after a recovery, or when a table is rewritten.
 */
const HORIZON = `SELECT pg_snapshot_xmin(pg_current_snapshot())::text AS since,
  concat((SELECT xid FROM onceward.run WHERE xid = xmin), ' ', pg_relation_filenode('onceward.records'), ' ',
    pg_relation_filenode('onceward.index_rows')) AS generation`;

type Horizon = Pick<Export, "since" | "generation">;

async function readHorizon(query: Query): Promise<Horizon> {
  const [horizon = { since: "0", generation: "" }] = await query<Horizon>(HORIZON);
  return horizon;
}

/** @throws {CopyError} */
export async function openPostgresSource(login: Login): Promise<CopySource> {
  const database = new CopyDatabase(login);
  try {
    const found = await database.read();
    if (found === undefined)
      throw new CopyError(`there is no store in ${database.name}: check the name of the database`);
    const { meta } = found;
    if (meta.importing)
      throw new CopyError(`${database.name} holds an unfinished copy of ${meta.importing.mark.from}: finish it first`);
    return new PostgresSource(database, found, await readHorizon(database.query));
  } catch (error) {
    database.close();
    throw error;
  }
}

class PostgresSource implements CopySource {
  readonly name: string;
  readonly format: StoreFormat;
  readonly isLive = true;
  readonly slotsKnownSince: number;
  readonly mark: SourceMark | undefined;
  readonly hasAllChanges: boolean;
  readonly #database: CopyDatabase;
  #export: Export | undefined;
  #snapshot: CopyDatabase | undefined;
  /** True while this process copies a source that serves, and will later read what has changed. */
  #tracksChanges = false;
  /** Whether the source was stopped during the last round over its changes; undefined before the first one. */
  #caughtUpStopped: boolean | undefined;

  constructor(database: CopyDatabase, { meta, format }: Found, now: Horizon) {
    const { exporting, slotsKnownSince = 0 } = meta;
    this.format = format;
    this.name = database.name;
    this.slotsKnownSince = slotsKnownSince;
    this.mark = exporting && { id: exporting.id, to: exporting.to, isMoved: exporting.isMoved };
    this.hasAllChanges =
      exporting?.generation === now.generation && BigInt(now.since) - BigInt(exporting.since) < TRANSACTIONS_MAX;
    this.#database = database;
    this.#export = exporting;
  }

  /**
   * Requires a writer, a connection with onceward's name, and a sidecar's check since the last recovery. A restored
   * dump has writers too, and a pooler's idle connections keep the name of this command.
   */
  async isServed(): Promise<boolean | undefined> {
    const { query } = this.#database;
    const others = await query<{ ours: boolean }>(`
      SELECT application_name IN ('onceward', current_setting('application_name')) AS ours FROM pg_stat_activity
      WHERE datname = current_database() AND usesysid IS NOT NULL AND pid <> pg_backend_pid()`);
    if (others.length === 0) return false;
    const { writers } = await readWriters(query);
    const isSameRun = (await this.#database.read())?.isSameRun;
    return (isSameRun && others.some(({ ours }) => ours) && writers.some(({ closed }) => !closed)) || undefined;
  }

  async lastWriteAt(): Promise<number> {
    const { writers } = await readWriters(this.#database.query);
    return Math.floor(writers.reduce((last, { at }) => Math.max(last, at), 0) / 1000);
  }

  async survey(onProgress: (seen: number) => void): Promise<Survey> {
    const { query } = this.#database;
    const survey = emptySurvey();
    for (let block = 0, end = await blockCount(query); block < end; block += SURVEY_BLOCKS) {
      const sql = `SELECT count(*) AS rows, count(expires) AS records
        FROM onceward.records WHERE ${inBlocks(block, SURVEY_BLOCKS)}`;
      const [counts] = await query<Record<"rows" | "records", string>>(sql);
      survey.records += Number(counts?.records);
      survey.streams += Number(counts?.rows) - Number(counts?.records);
      onProgress(survey.records);
    }
    const context = { slotsKnownSince: this.slotsKnownSince, now: ((await this.#database.read())?.nowUs ?? 0) / 1000 };
    for await (const { items } of this.slotsKnownSince > 0 ? readRows(query, {}) : []) {
      for (const item of items) if (item.kind === "record") noteUnplaced(survey, item, context);
      onProgress(survey.records);
    }
    for (const { backlogBytes, keptBytes } of await sourceRecords(query)) survey.inboxBytes += backlogBytes + keptBytes;
    survey.events = Number((await query<{ count: string }>("SELECT count(*) FROM onceward.events"))[0]?.count);
    survey.journalRows = await countJournalRows(query, (rows) => onProgress(survey.records + rows));
    return survey;
  }

  async start({ id, to }: Omit<SourceMark, "isMoved">): Promise<void> {
    const isMoved = this.mark?.isMoved === true;
    this.#endSnapshot();
    this.#tracksChanges = !isMoved;
    // This can invalidate the row of `onceward.run` that a restore has left, and so change the generation.
    await this.#database.withMeta(async () => {});
    const horizon = await readHorizon(this.#database.query);
    await this.#change(() => ({ id, to, isMoved, ...horizon }));
  }

  async *readRecords(position: string): AsyncGenerator<Page> {
    // An earlier snapshot would hide rows that were written before the mark's horizon.
    if (position !== "") this.#endSnapshot();
    this.#tracksChanges ||= position !== "" && this.#export?.isMoved === false;
    yield* readRows(await this.#reader(), { from: Number(position) });
  }

  async *readJournal(): AsyncGenerator<Page> {
    yield* readJournalRows(await this.#reader());
  }

  /** Each round scans the tables, so there is only one before the source is stopped, and one afterwards. */
  async *readChanges(): AsyncGenerator<Page> {
    const marked = this.#export;
    if (marked === undefined || this.#caughtUpStopped === marked.isMoved) return;
    this.#endSnapshot();
    const query = marked.isMoved ? await this.#inSnapshot() : this.#database.query;
    const { since, generation } = await readHorizon(query);
    if (generation !== marked.generation && !this.mark?.isMoved) {
      throw new CopyInterrupted(`${this.name} was recovered or rewritten during the copy`);
    }
    for await (const { items } of readRows(query, { since: marked.since })) yield { items };
    yield* readJournalRows(query, marked.since);
    this.#caughtUpStopped = marked.isMoved;
    await this.#change((stored) => ({ ...this.#requireOwn(stored), since }));
  }

  async freeze(): Promise<void> {
    await this.#change((stored) => ({ ...this.#requireOwn(stored), isMoved: true }));
    this.#endSnapshot();
    this.#tracksChanges = false;
  }

  async *readRest(): AsyncGenerator<Page> {
    const query = await this.#inSnapshot();
    yield* readIndexRows(query);
    yield* readInbox(query);
  }

  async closing(): Promise<Closing> {
    const query = await this.#inSnapshot();
    const found = await readMeta(query);
    const { writers, token } = await readWriters(query);
    const losses = withUncheckedRecovery({ ...found, writers });
    if (this.#export?.isMoved) this.#requireOwn(found.meta.exporting?.isMoved ? found.meta.exporting : undefined);
    return { token, losses, mayHaveLeases: mayHaveLeases({ ...found.meta, losses }) };
  }

  release(): Promise<void> {
    return this.#change(() => undefined);
  }

  async close(): Promise<void> {
    this.#endSnapshot();
    this.#database.close();
  }

  async #reader(): Promise<Query> {
    return this.#tracksChanges ? this.#database.query : this.#inSnapshot();
  }

  async #inSnapshot(): Promise<Query> {
    if (this.#snapshot !== undefined) return this.#snapshot.query;
    this.#snapshot = await this.#database.snapshot();
    if ((await this.#snapshot.read())?.format !== this.format) throw formatChanged(this.name);
    return this.#snapshot.query;
  }

  #endSnapshot(): void {
    this.#snapshot?.close();
    this.#snapshot = undefined;
  }

  #requireOwn(stored: Export | undefined): Export {
    if (stored !== undefined && stored.id === this.#export?.id) return stored;
    throw new CopyError(`the copy of ${this.name} was aborted or started again by another process`);
  }

  async #change(change: (stored: Export | undefined) => Export | undefined): Promise<void> {
    this.#export = await this.#database.withMeta(async (query, { meta }) => {
      const exporting = change(meta.exporting);
      await publishMeta(query, { ...meta, exporting });
      return exporting;
    });
  }
}
