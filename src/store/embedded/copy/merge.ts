/** An open embedded store as the target of a merge. It writes through the store's group commit, so calls can go on. */
import type { Clock } from "../../../base/clock.ts";
import type { EpochMs } from "../../../base/units.ts";
import type { InboxQueue } from "../../../domain/inbox/entry.ts";
import type { Loss } from "../../../domain/loss.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import { type KeyedItem, NO_BYTES, type RowItem } from "../../copy/items.ts";
import type { MergeTarget, Swap, WholeEvent } from "../../copy/port.ts";
import { readStream } from "../../copy/records.ts";
import type { LazyInbox } from "../../inbox/access.ts";
import { writeLosses } from "../../losses.ts";
import type { DuplicateCounter } from "../duplicates.ts";
import type { GroupCommit } from "../group-commit.ts";
import type { EmbeddedInbox } from "../inbox/store.ts";
import { indexKey, LOSSES_KEY, streamKey } from "../keys.ts";
import type { Write } from "../leveldb/database.ts";
import type { ReopeningDatabase } from "../leveldb/reopening-database.ts";
import { lookUp } from "../lookup.ts";
import type { KnownLosses } from "../losses.ts";
import { addRecord, removeRecord } from "./record-writes.ts";

/** Other calls are served between two steps of this many items. */
const ITEMS_PER_STEP = 250;

export interface MergeDeps {
  readonly directory: string;
  readonly format: StoreFormat;
  readonly clock: Clock;
  readonly disk: ReopeningDatabase;
  readonly commit: GroupCommit;
  readonly counts: DuplicateCounter;
  readonly losses: KnownLosses;
  readonly inbox: LazyInbox;
  readonly raiseToken: (token: number) => Promise<void>;
  readonly close: () => Promise<void>;
}

export class EmbeddedMergeTarget implements MergeTarget {
  readonly name: string;
  readonly needsSlots = false;
  readonly format: StoreFormat;
  readonly raiseToken: MergeDeps["raiseToken"];
  readonly close: MergeDeps["close"];
  readonly #deps: MergeDeps;

  constructor(deps: MergeDeps) {
    this.#deps = deps;
    this.name = `embedded:${deps.directory}`;
    ({ format: this.format, raiseToken: this.raiseToken, close: this.close } = deps);
  }

  async now(): Promise<EpochMs> {
    return this.#deps.clock.now();
  }

  async read(items: readonly KeyedItem[]): Promise<(Buffer | undefined)[]> {
    await this.#deps.commit.settled();
    return this.#inSteps(items, (item) => this.#onDisk(item));
  }

  swap(swaps: readonly Swap[]): Promise<boolean[]> {
    return this.#inSteps(swaps, (swap) => this.#swap(swap));
  }

  addRows(rows: readonly RowItem[]): Promise<void> {
    return this.#write(rows.map(({ index, row }) => ({ key: indexKey(index, row), value: NO_BYTES })));
  }

  async hasEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    const inbox = await this.#deps.inbox.find();
    return Promise.all(events.map(async (event) => Boolean(await inbox?.head(event, event.head.position.eventId))));
  }

  async isPaused({ namespace, source, target }: InboxQueue): Promise<boolean> {
    const sources = (await (await this.#deps.inbox.find())?.sources(namespace)) ?? [];
    const queues = sources.find((one) => one.source === source)?.queues ?? [];
    return queues.some((queue) => queue.target === target && queue.paused);
  }

  async addEvents(events: readonly WholeEvent[]): Promise<boolean[]> {
    if (events.length === 0) return [];
    const inbox = (await this.#deps.inbox.open()) as EmbeddedInbox; // as `openEmbeddedStore` loads it
    return inbox.restore(events);
  }

  async finish(change: (losses: readonly Loss[]) => readonly Loss[]): Promise<void> {
    const { losses, disk } = this.#deps;
    await this.#write([{ key: LOSSES_KEY, value: Buffer.from(writeLosses(change(losses.all))) }]);
    losses.read(disk.database());
  }

  #onDisk({ kind, id }: KeyedItem): Buffer | undefined {
    const database = this.#deps.disk.database();
    return kind === "record" ? lookUp(database, id)?.bytes : database.read(streamKey(id));
  }

  /** Nothing else runs between comparing and writing. A change that is not on disk yet counts as a difference. */
  #swap({ item, before }: Swap): boolean {
    const { commit, counts, clock, disk } = this.#deps;
    const { id } = item;
    if (item.kind === "record" ? commit.pending(id) : commit.pendingStream(id)) return false;
    const stored = this.#onDisk(item);
    if (stored !== undefined && !before?.equals(stored)) return false;
    if (item.kind === "stream") {
      const stream = readStream(item.bytes);
      const writes = [{ key: streamKey(id), value: item.bytes }];
      if (stream === undefined) commit.addWrites(writes);
      else commit.addStream({ id, stream }, writes);
      return true;
    }
    const writes: Write[] = [];
    if (stored !== undefined) removeRecord(id, lookUp(disk.database(), id), writes);
    const entry = addRecord(item, clock.now(), writes);
    counts.clear(id);
    commit.add({ id, entry, writes });
    return true;
  }

  async #write(writes: readonly Write[]): Promise<void> {
    this.#deps.disk.database(); // throws while the disk is in trouble
    await this.#deps.commit.addWrites(writes).done;
  }

  async #inSteps<Value, Result>(values: readonly Value[], act: (value: Value) => Result): Promise<Result[]> {
    const results: Result[] = [];
    for (let at = 0; at < values.length; at += ITEMS_PER_STEP) {
      results.push(...values.slice(at, at + ITEMS_PER_STEP).map(act));
      await Promise.all([this.#deps.commit.settled(), new Promise(setImmediate)]);
    }
    return results;
  }
}
