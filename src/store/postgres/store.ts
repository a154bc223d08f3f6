import { monotonicMs } from "../../base/clock.ts";
import { type EpochMs, epochMs } from "../../base/units.ts";
import { runEvery } from "../../base/wait.ts";
import { locationOf, type RecordAddress, type StreamAddress } from "../../domain/address.ts";
import type { LazyInbox } from "../inbox/access.ts";
import type {
  CensusPage,
  CensusQuery,
  IdempotencyStore,
  ListPage,
  ListQuery,
  LossConfirmation,
  StoreStatus,
  Watch,
} from "../port.ts";
import { type StreamTransition, type Transition, TransitionStore } from "../transitions.ts";
import { Batcher } from "./batcher.ts";
import { type CallDeps, recordCall, streamCall } from "./calls.ts";
import { DuplicateCounter } from "./duplicates.ts";
import { SHARD } from "./errors.ts";
import { PostgresFormats } from "./formats.ts";
import { PostgresIndexes } from "./index-rows.ts";
import { LargeBodies } from "./large-bodies.ts";
import { countUnfinished, listUnfinished } from "./list.ts";
import { mayHaveLeases, readWriters, withLossAccepted } from "./meta.ts";
import { dropSamples } from "./samples.ts";
import type { Session } from "./session.ts";
import { StatusReporter } from "./status.ts";
import { Sweep } from "./sweep.ts";
import { Waiters } from "./waiters.ts";

/** How often a sidecar that does not serve checks the database, ms. */
const CHECK_MS = 500;
/** A sidecar without calls reads this often, and commits this often, ms. A lost commit shows a loss of others too. */
const PROBE_MS = 1000;
const HEARTBEAT_MS = 5000;

/** How often the background work runs, ms. */
export interface Periods {
  readonly sweepMs: number;
  readonly duplicatesMs: number;
  readonly inspectMs: number;
}

/** Stores records in PostgreSQL. The domain decides in this process, and SQL only compares and writes. */
export class PostgresStore extends TransitionStore implements IdempotencyStore {
  readonly inbox: LazyInbox;
  readonly indexes: PostgresIndexes;
  readonly formats: PostgresFormats;
  readonly lossConfirmation: LossConfirmation = {
    waiting: () => {
      const { obstacle } = this.#session;
      return obstacle?.awaitsOperator ? [{ name: SHARD, reason: obstacle.reason }] : [];
    },
    accept: async () => {
      await this.#session.changeMeta(({ meta, nowUs }) => withLossAccepted(meta, nowUs));
    },
  };
  readonly #session: Session;
  readonly #deps: CallDeps;
  readonly #waiters: Waiters;
  readonly #batcher: Batcher;
  readonly #sweep: Sweep;
  readonly #reporter: StatusReporter;
  readonly #timers: ReadonlyArray<() => void>;
  #mayHaveSamples = true;
  #closed: Promise<void> | undefined;

  constructor(session: Session, inbox: LazyInbox, { sweepMs, duplicatesMs, inspectMs }: Periods) {
    super();
    this.inbox = inbox;
    this.indexes = new PostgresIndexes(session);
    this.formats = new PostgresFormats(session);
    this.#session = session;
    this.#deps = {
      session,
      duplicates: new DuplicateCounter(),
      indexes: this.indexes,
      bodies: new LargeBodies(session),
    };
    this.#waiters = new Waiters(session);
    this.#batcher = new Batcher(session, (id, row) => this.#waiters.notice(id, row));
    this.#sweep = new Sweep(session);
    this.#reporter = new StatusReporter(session);
    this.#timers = [
      runEvery(CHECK_MS, () => this.#monitor()),
      runEvery(duplicatesMs, () => this.#writeDuplicates()),
      this.#whileServing(inspectMs, () => this.#inspect(inspectMs)),
      this.#whileServing(sweepMs, async () => {
        while (session.obstacle === undefined && (await this.#sweep.step()));
      }),
    ];
  }

  list(query: ListQuery): Promise<ListPage> {
    return listUnfinished(this.#session, query);
  }

  async lastTokenAt(): Promise<EpochMs> {
    const { token } = await readWriters((sql, values) => this.#session.read(sql, values));
    return epochMs(Math.floor(token / 1000));
  }

  census(query: CensusQuery): Promise<CensusPage> {
    return countUnfinished(this.#session, query);
  }

  watch(at: RecordAddress, wake: () => void): Watch {
    return this.#waiters.watch(locationOf(at).id, wake);
  }

  shardOf(): string {
    return SHARD;
  }

  async firstLeases(nodes: string): Promise<boolean> {
    if (this.#session.obstacle !== undefined) throw this.#session.obstacle.error;
    const before = await this.#session.changeMeta(({ meta }) =>
      meta.leaseNodes ? meta : { ...meta, leaseNodes: nodes },
    );
    return !mayHaveLeases(before);
  }

  status(): StoreStatus {
    return this.inbox.addHealth(this.#reporter.status(this.#sweep.removed));
  }

  async close(): Promise<void> {
    this.#closed ??= this.#closeAll();
    await this.#closed;
  }

  protected record<Outcome extends { readonly kind: string }>(at: RecordAddress, transition: Transition<Outcome>) {
    return new Promise<Outcome>((resolve, reject) => {
      this.#batcher.add(recordCall(this.#deps, { at, transition }, { resolve, reject }));
    });
  }

  protected stream<Outcome>(at: StreamAddress, transition: StreamTransition<Outcome>) {
    return new Promise<Outcome>((resolve, reject) => {
      this.#batcher.add(streamCall(this.#deps, { at, transition }, { resolve, reject }));
    });
  }

  #monitor(): void {
    const now = monotonicMs();
    if (this.#session.needsCheck) void this.#session.check();
    else if (now - this.#session.committedAt >= HEARTBEAT_MS) this.#batcher.probe("heartbeat");
    else if (now - this.#batcher.sentAt >= PROBE_MS) this.#batcher.probe("read");
    if (this.#session.writeProblem !== undefined) this.#session.checkWrites();
    this.status(); // logs new warnings
  }

  async #inspect(inspectMs: number): Promise<void> {
    const session = this.#session;
    await session.inspect(inspectMs / 2);
    // The rest reads whole tables, and with them every deleted row that an old snapshot keeps.
    if (session.memo !== undefined) return;
    this.#sweep.rewind();
    await this.#sweep.deleteOldWriters();
    this.#mayHaveSamples &&= await dropSamples(session);
  }

  #writeDuplicates(): void {
    const { duplicates } = this.#deps;
    if (!duplicates.isEmpty) this.#batcher.between((query) => duplicates.write(query));
  }

  /** Repeats `work`, one run at a time. Returns the function that stops it. */
  #whileServing(everyMs: number, work: () => Promise<unknown>): () => void {
    let isRunning = false;
    return runEvery(everyMs, () => {
      if (isRunning || this.#session.obstacle !== undefined) return;
      isRunning = true;
      void work()
        .catch((error: unknown) => this.#session.noteFailure(error))
        .finally(() => (isRunning = false));
    });
  }

  async #closeAll(): Promise<void> {
    for (const stop of this.#timers) stop();
    await this.inbox.close();
    this.#writeDuplicates();
    await this.#batcher.close();
    await this.#session.close();
  }
}
