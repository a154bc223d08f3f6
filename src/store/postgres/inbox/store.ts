import { invariant } from "../../../base/assert.ts";
import { uniqueId } from "../../../base/random.ts";
import { epochUs, toEpochMs } from "../../../base/units.ts";
import { type Entry, eventIdIn, type InboxQueue, type InboxSource, sourceIdOf } from "../../../domain/inbox/entry.ts";
import { CHUNK_BYTES, type EventHead, type NewEvent } from "../../../domain/inbox/event.ts";
import { unpackHead } from "../../format/event-head.ts";
import type { InboxHealth, LoadedInbox } from "../../inbox/access.ts";
import { type IndexRange, readEntryPage, readEventPage } from "../../inbox/page.ts";
import { encodePayload, newHead } from "../../inbox/payload.ts";
import { isTrimmable, type TrimRule, trimRule } from "../../inbox/retention.ts";
import { decideStep } from "../../inbox/step.ts";
import {
  type Add,
  type AddOptions,
  type AddOutcome,
  type EntrySet,
  type Retention,
  type Selection,
  type StepOutcome,
  type StepRequest,
  TRIM_EVENTS_MAX,
  type TrimOutcome,
} from "../../inbox-port.ts";
import { intArray, textArray, withoutNul } from "../arrays.ts";
import type { Query } from "../connection.ts";
import { storeClosed } from "../errors.ts";
import { firstRows } from "../first-rows.ts";
import { Batches } from "../job-batches.ts";
import type { Session } from "../session.ts";
import {
  addChange,
  applyChanges,
  type Change,
  eraseChange,
  inOrderChange,
  pauseChange,
  replayChange,
  stepChange,
} from "./changes.ts";
import { LockedSource, type LockRow, lockStatements } from "./locked-source.ts";
import { poll } from "./poll.ts";
import { Pool } from "./pool.ts";
import { type EntryRow, headsOf, PARKED, restoreEntries, sourceIn, stateOf } from "./rows.ts";
import { readSources, readStatus } from "./status.ts";
import { Writes } from "./writes.ts";

/** One trim of a source deletes about this much at most, so that it ends within the timeout. */
const TRIM_BYTES_MAX = 16 * 1024 * 1024;

interface ChunkRead {
  readonly sourceId: string;
  readonly uploadId: string;
  readonly index: number;
  readonly bytes: number;
}

interface HeadRead {
  readonly sourceId: string;
  readonly eventId: string;
  readonly bytes: number;
}

const HEADS = `
  SELECT n::int, (SELECT head AS bytes FROM onceward.heads h WHERE (h.source, h.event) = (w.source, w.event))
  FROM unnest($1::text[], $2::text[]) WITH ORDINALITY w (source, event, n)`;

const CHUNKS = `
  SELECT n::int,
    (SELECT bytes FROM onceward.chunks c WHERE (c.source, c.upload, c.index) = (w.source, w.upload, w.index))
  FROM unnest($1::text[], $2::text[], $3::int[]) WITH ORDINALITY w (source, upload, index, n)`;

const NEXT = `
  SELECT onceward.now_us() AS now, (SELECT record FROM onceward.sources WHERE source = $1),
    (SELECT next_us::bigint FROM onceward.paces WHERE namespace = $2 AND target = $3) AS pace, e.*
  FROM (SELECT) one LEFT JOIN (SELECT target, entry, dead, score FROM onceward.entries
    WHERE source = $1 AND target = $3 AND score > 0 ORDER BY score, entry LIMIT 1) e ON true`;

const SETS: Readonly<Record<EntrySet, string>> = {
  line: "NOT dead",
  waiting: "NOT dead",
  parked: `score = ${PARKED}`,
  dead: "dead",
};

/** The inbox in PostgreSQL. The calls that change a source are batched into one transaction, which locks the source. */
export class PostgresInbox implements LoadedInbox {
  readonly #session: Session;
  readonly #pool: Pool;
  /** By the id of their source. */
  readonly #changes = new Map<string, Batches<Change<unknown>, unknown>>();
  readonly #chunks: Batches<ChunkRead, Buffer | undefined>;
  readonly #headReads: Batches<HeadRead, Buffer | undefined>;
  #isClosed = false;

  constructor(session: Session) {
    this.#session = session;
    this.#pool = new Pool(session);
    this.#chunks = new Batches(session.deps.login, (reads) => this.#readChunks(reads));
    this.#headReads = new Batches(session.deps.login, (reads) => this.#readHeads(reads));
  }

  async add(at: InboxSource, event: NewEvent, options: AddOptions): Promise<AddOutcome> {
    const { chunks, ...payload } = encodePayload(event);
    const template = newHead(event, { ...payload, uploadId: uniqueId() });
    const [first, ...later] = chunks;
    const outcome = await this.#change(at, addChange(template, later.length === 0 ? first : undefined, options));
    if (outcome !== undefined) return outcome;
    // The source is locked only after the upload. If the transaction fails, no chunk is left behind.
    const upload = async (query: Query) => {
      for (const [n, chunk] of later.entries()) {
        await query("INSERT INTO onceward.chunks VALUES ($1, $2, $3, $4)", [
          sourceIdOf(at),
          template.uploadId,
          n + 1,
          chunk,
        ]);
      }
      const locked = new LockedSource(query, at, await query<LockRow>(lockStatements(at)));
      const [stored = { kind: "accepted" } as const] = await applyChanges(locked, [
        addChange(template, first, options),
      ]);
      if (stored.kind !== "accepted") {
        await query("DELETE FROM onceward.chunks WHERE source = $1 AND upload = $2", [
          sourceIdOf(at),
          template.uploadId,
        ]);
      }
      return stored;
    };
    return this.#session.write(upload, { connection: this.#pool.uploads });
  }

  addInOrder(at: InboxSource, adds: readonly Add[], isCancelled: () => boolean): Promise<AddOutcome[]> {
    const changes = adds.map(({ event, options }) => {
      const { chunks, ...payload } = encodePayload(event);
      invariant(chunks.length === 1, "an event that is added with others has one chunk");
      const template = newHead(event, { ...payload, uploadId: uniqueId() });
      return { ...addChange(template, chunks[0], options), limits: options.limits };
    });
    return this.#change(at, inOrderChange(changes, isCancelled));
  }

  replay(at: InboxSource, eventId: string, options: AddOptions & { readonly run: string }) {
    return this.#change(at, replayChange(eventId, options));
  }

  async step(queue: InboxQueue, request: StepRequest): Promise<StepOutcome> {
    const mayBeIdle = request.results.length === 0 && this.#changes.get(sourceIdOf(queue))?.isIdle !== false;
    const idle = mayBeIdle ? await this.#stepIfIdle(queue, request) : undefined;
    return idle ?? this.#change(queue, stepChange(queue.target, request));
  }

  setPaused(queue: InboxQueue, isPaused: boolean) {
    return this.#change(queue, pauseChange(queue.target, isPaused));
  }

  erase(at: InboxSource, eventId: string) {
    return this.#change(at, eraseChange(eventId));
  }

  list(queue: InboxQueue, set: EntrySet, selection: Selection) {
    const select = `SELECT entry, dead, score FROM onceward.entries
      WHERE source = $1 AND entry > $2 AND entry < $3 AND target = $5 AND ${SETS[set]}`;
    const sql = firstRows(select, { order: "entry", limit: "$4" });
    const rows = async (range: IndexRange) => {
      const found = await this.#session.read<EntryRow>(sql, [...rangeValues(queue, range), withoutNul(queue.target)]);
      return found.map((row) => ({ entry: row.entry, state: stateOf(row) }));
    };
    return readEntryPage({ rows, heads: (entries) => this.#heads(queue, entries) }, set, selection);
  }

  events(at: InboxSource, selection: Selection) {
    const select = "SELECT position FROM onceward.events WHERE source = $1 AND position > $2 AND position < $3";
    const sql = firstRows(select, { order: "position", limit: "$4" });
    const positions = async (range: IndexRange) =>
      (await this.#session.read<{ position: Entry }>(sql, rangeValues(at, range))).map(({ position }) => position);
    return readEventPage({ positions, heads: (entries) => this.#heads(at, entries) }, selection);
  }

  async head(at: InboxSource, eventId: string) {
    return unpackHead(await this.#headReads.add({ sourceId: sourceIdOf(at), eventId, bytes: 0 }));
  }

  chunk(at: InboxSource, { uploadId, payloadBytes }: EventHead, index: number) {
    return this.#chunks.add({ sourceId: sourceIdOf(at), uploadId, index, bytes: Math.min(payloadBytes, CHUNK_BYTES) });
  }

  async sources(namespace: string) {
    const statuses = [];
    for (const summary of await readSources(this.#session, namespace))
      statuses.push(await readStatus(this.#session, summary));
    return statuses;
  }

  async trim(namespace: string, retention: ReadonlyMap<string, Retention>): Promise<TrimOutcome> {
    const total = { deleted: 0, more: false };
    for (const { source, oldestKeptAt, now } of await readSources(this.#session, namespace)) {
      const { record } = source;
      const rule = trimRule(retention.get(record.source) ?? record.retention, now, undefined);
      if (oldestKeptAt === undefined || !isTrimmable(rule, { ...record, acceptedAt: oldestKeptAt })) continue;
      const { deleted, more } = await this.#locking(record, [], (locked, query) => trimSource(locked, query, rule));
      total.deleted += deleted;
      total.more ||= more;
    }
    return total;
  }

  /** The store's own status covers the inbox. */
  health(): InboxHealth {
    return { problem: "", warnings: [], gaps: [] };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#changes.values()].map((batches) => batches.settled()));
  }

  #change<Result>(at: InboxSource, change: Change<Result>): Promise<Result> {
    if (this.#isClosed) return Promise.reject(storeClosed());
    const id = sourceIdOf(at);
    const batches =
      this.#changes.get(id) ??
      new Batches(this.#session.deps.login, (all) => {
        const eventIds = all.flatMap((one) => one.eventIds);
        return this.#locking(at, eventIds, (locked) => applyChanges(locked, all));
      });
    this.#changes.set(id, batches);
    return batches.add(change) as Promise<Result>; // each change gets its own result
  }

  #locking<Result>(
    at: InboxSource,
    eventIds: readonly string[],
    work: (locked: LockedSource, query: Query) => Promise<Result>,
  ): Promise<Result> {
    return this.#session.write<Result, LockRow>((query, rows) => work(new LockedSource(query, at, rows), query), {
      connection: this.#pool.work,
      first: lockStatements(at, eventIds),
    });
  }

  /** Decides a step on the queue's next entry, without a lock. Undefined if it would claim that entry. */
  async #stepIfIdle(queue: InboxQueue, request: StepRequest): Promise<StepOutcome | undefined> {
    type Next = Pick<LockRow, "record" | "now"> & { readonly pace: string | null } & (
        | EntryRow
        | { readonly entry: null }
      );
    const { namespace, target } = queue;
    const sourceId = sourceIdOf(queue);
    const values = [sourceId, namespace, target];
    const [row] = await poll<Next>(this.#session, { text: NEXT, values, sourceId, connection: this.#pool.polls });
    const source = sourceIn(row?.record, queue);
    const nowUs = epochUs(Number(row?.now));
    if (row?.entry) restoreEntries(source, [row]);
    const pace = { nextUs: Number(row?.pace ?? 0) };
    const storedUs = pace.nextUs;
    const { claimed, ...outcome } = decideStep(
      { source, target, pace, nowUs, headOf: () => undefined },
      new Writes(),
      request,
    );
    return claimed.length > 0 || pace.nextUs !== storedUs
      ? undefined
      : { ...outcome, claims: [], now: toEpochMs(nowUs) };
  }

  #heads(at: InboxSource, entries: readonly Entry[]) {
    return headsOf(this.#session.read, sourceIdOf(at), entries);
  }

  async #readHeads(reads: readonly HeadRead[]): Promise<Array<Buffer | undefined>> {
    const values = [textArray(reads.map(({ sourceId }) => sourceId)), textArray(reads.map(({ eventId }) => eventId))];
    return bytesInOrder(await this.#session.read(HEADS, values));
  }

  async #readChunks(reads: readonly ChunkRead[]): Promise<Array<Buffer | undefined>> {
    const values = [
      textArray(reads.map(({ sourceId }) => sourceId)),
      textArray(reads.map(({ uploadId }) => uploadId)),
      intArray(reads.map(({ index }) => index)),
    ];
    return bytesInOrder(await this.#session.read(CHUNKS, values, this.#pool.work));
  }
}

function bytesInOrder(rows: Array<{ n: number; bytes: Buffer | null }>): Array<Buffer | undefined> {
  return rows.sort((a, b) => a.n - b.n).map(({ bytes }) => bytes ?? undefined);
}

function rangeValues(at: InboxSource, { after, before, limit }: IndexRange): unknown[] {
  return [sourceIdOf(at), withoutNul(after), withoutNul(before), limit];
}

async function trimSource(locked: LockedSource, query: Query, rule: TrimRule): Promise<TrimOutcome> {
  const { source, writes } = locked;
  const oldest = await query<{ position: Entry; kept: string }>(
    `SELECT position, kept FROM onceward.events
    WHERE source = $1 AND kept IS NOT NULL ORDER BY kept, position LIMIT $2`,
    [source.id, TRIM_EVENTS_MAX],
  );
  await locked.loadHeads(oldest.map(({ position }) => eventIdIn(position)));
  let deleted = 0;
  let bytes = 0;
  for (const { position, kept } of oldest) {
    const acceptedAt = Number(kept);
    if (bytes >= TRIM_BYTES_MAX || !isTrimmable(rule, { acceptedAt, keptBytes: source.record.keptBytes })) break;
    const head = locked.headOf(position);
    source.deleteEvent(writes, { acceptedAt, position }, head);
    [deleted, bytes] = [deleted + 1, bytes + (head?.payloadBytes ?? 0)];
  }
  await locked.save();
  return { deleted, more: deleted === TRIM_EVENTS_MAX || bytes >= TRIM_BYTES_MAX };
}
