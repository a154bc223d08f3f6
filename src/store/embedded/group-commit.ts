import { HighChurnMap } from "../../base/high-churn-map.ts";
import type { FencingToken } from "../../base/units.ts";
import { afterRunning } from "../../base/wait.ts";
import type { Stream } from "../../domain/stream.ts";
import type { StoredEntry } from "./entry.ts";
import { TOKEN_KEY } from "./keys.ts";
import type { Write } from "./leveldb/database.ts";
import type { RunningRecordCache } from "./running-cache.ts";

/**
 * Size in bytes from which a flush takes no more changes, so that one caller's large results do not delay all others.
 */
const FLUSH_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Entries from which a flush takes no more changes. Handing over a thousand entries takes about 1 ms of the event loop.
 */
const FLUSH_ENTRIES_MAX = 4000;
/** Longest time that a write to disk may take before its callers receive an error, ms. */
export const WRITE_MS_MAX = 10_000;
/** Bytes that the database adds to each entry, approximately. */
const ENTRY_BYTES = 32;

/** A stream after a change. */
export interface ChangedStream {
  readonly id: string;
  readonly stream: Stream;
}

/** A record after a change, and the writes that the change needs. */
export interface PendingChange {
  readonly id: string;
  /** The new entry; undefined if the record was removed. */
  readonly entry: StoredEntry | undefined;
  /** The record's stream, if it changes too. */
  readonly stream?: ChangedStream | undefined;
  readonly writes: readonly Write[];
  readonly lastToken?: FencingToken | undefined;
  /** True for clean-up writes. No answer waits until they are on disk. */
  readonly housekeeping?: boolean;
  /** Called when the change is on disk. */
  readonly onDurable?: (() => void) | undefined;
}

/** The latest state of a record that may not be on disk yet. */
export interface Pending {
  readonly entry: StoredEntry | undefined;
  /** The flush that has to finish before an answer based on this entry is sent; undefined if there is none. */
  readonly answerAfter: Flush | undefined;
}

/** The latest state of a stream that may not be on disk yet. */
interface PendingStream {
  readonly stream: Stream;
  readonly answerAfter: Flush;
}

/** A group of changes that are written to disk together. */
export interface Flush {
  /** Resolves when they are on disk, and rejects when that is unknown. */
  readonly done: Promise<void>;
}

interface QueuedFlush extends Flush {
  readonly writes: Write[];
  readonly ids: string[];
  readonly streamIds: string[];
  readonly onDurable: (() => void)[];
  readonly resolve: () => void;
  readonly reject: (cause: unknown) => void;
  bytes: number;
  lastToken: FencingToken | undefined;
}

export interface GroupCommitDeps {
  /** Writes all entries or none. They are on disk when it resolves. */
  readonly write: (writes: readonly Write[]) => Promise<void>;
  /** Called once after a failed write, when its changes and all later ones have been dropped. */
  readonly onFailure: (cause: unknown) => void;
  /** Makes the error that the callers of dropped changes receive. */
  readonly toError: (cause: unknown) => Error;
  /** Longest time that a write may take, ms. */
  readonly writeMsMax: number;
  /** Cache of running records, which is updated with every record that reaches the disk. */
  readonly running?: RunningRecordCache;
}

/**
 * Group commit: the changes of one turn of the event loop are written to disk together, and the next ones are collected
 * meanwhile. Until they are on disk, later decisions find them here. No other lock is needed, because the event loop
 * runs one decision at a time.
 */
export class GroupCommit {
  readonly #deps: GroupCommitDeps;
  readonly #pending = new HighChurnMap<string, Pending & { readonly flush: QueuedFlush }>();
  readonly #streams = new HighChurnMap<string, PendingStream & { readonly flush: QueuedFlush }>();
  /** Flushes that are not being written yet, the oldest first. The last one collects new changes. */
  readonly #queue: QueuedFlush[] = [];
  #writing: QueuedFlush | undefined;
  #scheduled = false;

  constructor(deps: GroupCommitDeps) {
    this.#deps = deps;
  }

  /** The latest state of a record; undefined if it is on disk. */
  pending(id: string): Pending | undefined {
    return this.#pending.get(id);
  }

  /** The latest state of a stream; undefined if it is on disk. */
  pendingStream(id: string): PendingStream | undefined {
    return this.#streams.get(id);
  }

  /** Adds a change of a record. */
  add(change: PendingChange): Flush {
    const flush = this.#enqueue(change.writes);
    if (change.stream !== undefined) this.#setPendingStream(change.stream, flush);
    if (change.lastToken !== undefined) flush.lastToken = change.lastToken;
    if (change.onDurable !== undefined) flush.onDurable.push(change.onDurable);
    flush.ids.push(change.id);
    this.#pending.set(change.id, { entry: change.entry, answerAfter: change.housekeeping ? undefined : flush, flush });
    return flush;
  }

  /** Adds a change of a stream that changes no record. */
  addStream(changed: ChangedStream, writes: readonly Write[]): Flush {
    const flush = this.#enqueue(writes);
    this.#setPendingStream(changed, flush);
    return flush;
  }

  #setPendingStream({ id, stream }: ChangedStream, flush: QueuedFlush): void {
    flush.streamIds.push(id);
    this.#streams.set(id, { stream, answerAfter: flush, flush });
  }

  /** Adds writes that change no record. */
  cleanUp(writes: readonly Write[]): void {
    this.#enqueue(writes);
  }

  /** Adds writes whose caller keeps track of what is pending. */
  addWrites(writes: readonly Write[], lastToken?: FencingToken): Flush {
    const flush = this.#enqueue(writes);
    if (lastToken !== undefined) flush.lastToken = lastToken;
    return flush;
  }

  /** Settles with the flush that holds the latest change; at once if there is none. */
  async settled(): Promise<void> {
    await (this.#queue.at(-1) ?? this.#writing)?.done;
  }

  #enqueue(writes: readonly Write[]): QueuedFlush {
    const flush = this.#currentFlush();
    for (const write of writes) {
      flush.writes.push(write);
      flush.bytes += ENTRY_BYTES + write.key.length + (write.value?.length ?? 0);
    }
    return flush;
  }

  #currentFlush(): QueuedFlush {
    const last = this.#queue.at(-1);
    if (last !== undefined && last.bytes < FLUSH_BYTES_MAX && last.writes.length < FLUSH_ENTRIES_MAX) return last;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    promise.catch(() => {}); // no caller waits for a flush that only cleans up
    const lists = { writes: [], ids: [], streamIds: [], onDurable: [] };
    const next = { done: promise, resolve, reject, ...lists, bytes: 0, lastToken: undefined };
    this.#queue.push(next);
    this.#schedule();
    return next;
  }

  /**
   * Starts the next write in a later turn. Callers that were just answered may call again in this turn, and their
   * changes join that write.
   */
  #schedule(): void {
    if (this.#scheduled || this.#writing !== undefined || this.#queue.length === 0) return;
    this.#scheduled = true;
    setImmediate(() => this.#start());
  }

  #start(): void {
    this.#scheduled = false;
    const flush = this.#queue.shift();
    if (flush === undefined) return;
    this.#writing = flush;
    const onTimeout = () => this.#fail(flush, new Error("the disk is not responding"));
    const cancelTimeout = afterRunning(this.#deps.writeMsMax, onTimeout);
    if (flush.lastToken !== undefined) flush.writes.push({ key: TOKEN_KEY, value: tokenValue(flush.lastToken) });
    this.#deps.write(flush.writes).then(
      () => {
        cancelTimeout();
        this.#succeed(flush);
      },
      (cause) => {
        cancelTimeout();
        this.#fail(flush, cause);
      },
    );
  }

  #succeed(flush: QueuedFlush): void {
    if (this.#writing !== flush) return; // the write came too late, and its changes were dropped
    this.#writing = undefined;
    for (const id of flush.ids) {
      const pending = this.#pending.get(id);
      if (pending?.flush !== flush) continue;
      this.#pending.delete(id);
      this.#deps.running?.update(id, pending.entry);
    }
    for (const id of flush.streamIds) if (this.#streams.get(id)?.flush === flush) this.#streams.delete(id);
    flush.resolve();
    this.#schedule();
    for (const call of flush.onDurable) call();
  }

  /** Drops a failed flush and all later changes, because they may be based on it. */
  #fail(flush: QueuedFlush, cause: unknown): void {
    if (this.#writing !== flush) return;
    const droppedFlushes = [flush, ...this.#queue.splice(0)];
    this.#writing = undefined;
    this.#pending.clear();
    this.#streams.clear();
    this.#deps.running?.clear();
    const error = this.#deps.toError(cause);
    for (const dropped of droppedFlushes) dropped.reject(error);
    this.#deps.onFailure(cause);
  }
}

function tokenValue(token: FencingToken): Buffer {
  const value = Buffer.allocUnsafe(8);
  value.writeBigUInt64BE(token, 0);
  return value;
}
