/** The two sides of `onceward copy`. */
import type { EpochMs } from "../../base/units.ts";
import type { InboxQueue, InboxSource } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import type { Loss } from "../../domain/loss.ts";
import type { StoreFormat } from "../../domain/store-format.ts";
import type { Retention } from "../inbox-port.ts";
import type { Counts, Item, KeyedItem, RowItem } from "./items.ts";

/** A copy cannot go on. The message names the cause and the fix, and never has a password. */
export class CopyError extends Error {}

/** A server was lost or replaced. The copy can go on with new connections. */
export class CopyInterrupted extends CopyError {}

/** Another process may be going on with the copy, so this one must leave both sides alone. */
export class CopyTakenOver extends CopyError {}

/** What a source holds. */
export interface Survey extends Counts {
  inboxBytes: number;
  /** 0 if the source cannot count them. */
  journalRows: number;
  /** Records that do not say whether they had a stream, and when the last of them expires, ms. */
  readonly unplaced: { count: number; lastExpiry: number };
}

export interface Page {
  readonly items: readonly Item[];
  /** Where to continue once these items are written; undefined if that has not changed. */
  readonly position?: string | undefined;
}

/** What is known about the data before it is read. */
export interface Origin {
  readonly format: StoreFormat;
  /** Records that ended before this time do not say whether they had a stream, ms; 0 if all slots are known. */
  readonly slotsKnownSince: number;
}

/** What is read last, because it must cover all items. */
export interface Closing {
  /** The highest fencing token. */
  readonly token: number;
  readonly losses: readonly Loss[];
  /** False only if lease nodes have certainly never been used with this data. */
  readonly mayHaveLeases: boolean;
}

/** The copy that a source belongs to. */
export interface SourceMark {
  readonly id: string;
  /** The target without credentials. */
  readonly to: string;
  /** True if the source no longer serves, or some of its shards do not. */
  readonly isMoved: boolean;
}

export interface CopySource extends Origin {
  /** Its address without credentials. */
  readonly name: string;
  /** True if sidecars may use it during the copy. */
  readonly isLive: boolean;
  /** Set for a backup, which is never marked. */
  readonly backupId?: string;
  readonly mark: SourceMark | undefined;
  /** False if some changes since `start` were not recorded. */
  readonly hasAllChanges: boolean;
  /** True if it has no room to record changes. */
  readonly isFull?: boolean;
  /** Whether sidecars use it now; undefined if it cannot tell. Only a live store has it. Call it before any read. */
  isServed?(): Promise<boolean | undefined>;
  /**
   * The data has every write before this time, ms. It comes from the data and not from a clock, because the source
   * may be a snapshot, or a replica that lags. Call it before anything is read.
   */
  lastWriteAt(): Promise<number>;
  /**
   * Checks all keys, or the whole file. It must run before `readRest`.
   * @throws {CopyError} if any data cannot be copied.
   */
  survey(onProgress: (seen: number) => void): Promise<Survey>;
  /**
   * Marks the source. From here on it records its changes, or cannot change. With `isMoved`, `freeze` follows at once,
   * and must succeed even if no change can be recorded.
   */
  start(mark: SourceMark): Promise<void>;
  /** Streams, then records. @param position of an earlier page; empty to start at the beginning */
  readRecords(position: string): AsyncIterable<Page>;
  /** The rows of all journals. */
  readJournal(): AsyncIterable<Page>;
  /** What has changed since it was read. A page counts as copied when the next one is requested. */
  readChanges(): AsyncIterable<Page>;
  /** Stops all sidecars from using the source. */
  freeze(): Promise<void>;
  /** The data whose changes are not recorded: the inbox, and the console's indexes. */
  readRest(): AsyncIterable<Page>;
  closing(): Promise<Closing>;
  /** Removes the mark, so that the source serves again. */
  release(): Promise<void>;
  close(): Promise<void>;
}

/** An unfinished copy, as its target stores it. */
export interface TargetMark {
  readonly id: string;
  /** The source without credentials. */
  readonly from: string;
  readonly format: StoreFormat;
  readonly position: string;
  readonly counts: Counts;
  /** The source's journal has been read once, so only its changes remain. */
  readonly hasJournal?: boolean;
  /** The data must be deleted before the target is used again. */
  readonly isAborted: boolean;
  /** An earlier run may have opened the target, which has lost that, and with it all writes since. */
  readonly mayHaveServed?: boolean;
}

export interface TargetRoom {
  /** Of memory; Infinity if there is no limit. */
  readonly freeBytes: number;
  /** What sidecars will warn about. */
  readonly warnings: readonly string[];
}

export type TargetState =
  | { readonly kind: "empty" }
  /** `copyId` is that of the finished copy that it came from, and `movedTo` the store that has replaced it, if any. */
  | {
      readonly kind: "in_use";
      readonly copyId: string | undefined;
      readonly movedTo?: string | undefined;
      /** A database belongs to a store with other shards, so nothing can be merged into it either. */
      readonly isForeign?: boolean;
    }
  /** `isIntact` is false if a server may have lost some of the data. `isOpening` is true if a shard is open already. */
  | { readonly kind: "importing"; readonly mark: TargetMark; readonly isIntact: boolean; readonly isOpening: boolean };

/** Writes reject once another process has claimed the target. */
export interface CopyTarget {
  readonly name: string;
  /** True if a record is found by its slot, so that a wrong slot loses it. */
  readonly needsSlots: boolean;
  /** Changes no data. */
  inspect(): Promise<TargetState>;
  /** Tries everything that the pause needs, after `inspect`, and changes no data. @throws {CopyError} */
  verify?(): Promise<TargetRoom>;
  /** Takes over the target, which no sidecar serves until `open`. */
  claim(mark: TargetMark): Promise<void>;
  /** Deletes all data but the mark. Like `claim`, `write` and `open`, it leaves out shards that are open. */
  clear(): Promise<void>;
  write(items: readonly Item[]): Promise<void>;
  saveMark(mark: TargetMark): Promise<void>;
  open(closing: Closing & Pick<Origin, "slotsKnownSince">): Promise<void>;
  close(): Promise<void>;
}

/** A write that happens only if the target has no value for the item, or still the value `before`. */
export interface Swap {
  readonly item: KeyedItem;
  readonly before: Buffer | undefined;
}

/** An inbox event with all that belongs to it. */
export interface WholeEvent extends InboxSource {
  /** Its number of open entries is that of `entries`. */
  readonly head: EventHead;
  /** Empty if the event was erased. */
  readonly chunks: readonly Buffer[];
  /** `isPaused` is true if the entry's queue must be paused. */
  readonly entries: readonly { target: string; run: string; isDead: boolean; isPaused: boolean }[];
  /** For a source that the target does not have. */
  readonly retention: Retention;
}

/**
 * A store that sidecars may use during `onceward copy --merge`. It only compares and writes: `merge/decide.ts` decides.
 * A method that takes a list returns one result for each element, in the same order.
 */
export interface MergeTarget extends Pick<CopyTarget, "name" | "needsSlots" | "close"> {
  /** Undefined if no sidecar has chosen one yet. */
  readonly format: StoreFormat | undefined;
  /**
   * Called before the first write of data in format 3. Sets that format where none is chosen yet, and makes every later
   * write fail if the store loses it. Absent for a store that always has a format and cannot lose it.
   */
  requireFormat3?(): Promise<void>;
  /** Only for a store in memory. Its writes then throw a `CopyError` instead of leaving sidecars without room. */
  room?(): Promise<TargetRoom>;
  now(): Promise<EpochMs>;
  /** Makes all later fencing tokens higher than this one. */
  raiseToken(token: number): Promise<void>;
  /** The packed records and streams with these ids, even if expired. A compact tombstone is returned as a record. */
  read(items: readonly KeyedItem[]): Promise<(Buffer | undefined)[]>;
  /** Each swap is atomic, and stores the item's bytes as they are, with its body. False if it was not written. */
  swap(swaps: readonly Swap[]): Promise<boolean[]>;
  /** Ignores rows that exist. */
  addRows(rows: readonly RowItem[]): Promise<void>;
  /** True if the source has an event with that id, in any state. */
  hasEvents(events: readonly WholeEvent[]): Promise<boolean[]>;
  isPaused(queue: InboxQueue): Promise<boolean>;
  /**
   * Adds each event atomically, in this order, with its source's next arrival number and without checking the limits.
   * False if an event with that id exists.
   */
  addEvents(events: readonly WholeEvent[]): Promise<boolean[]>;
  /**
   * Checks that all writes are still there and durable, and then changes the losses of each shard atomically.
   * @throws {CopyError}
   */
  finish(change: (losses: readonly Loss[]) => readonly Loss[]): Promise<void>;
}

export function emptySurvey(): Survey {
  return { records: 0, streams: 0, events: 0, inboxBytes: 0, journalRows: 0, unplaced: { count: 0, lastExpiry: 0 } };
}

/** The copy starts again, because it would otherwise put ciphertext into a store or backup of a lower format. */
export function formatChanged(store: string): CopyInterrupted {
  return new CopyInterrupted(`the format of ${store} has changed during this command`);
}

export function unknownKey(source: string, key: string): CopyError {
  return new CopyError(
    `${source} has the key ${JSON.stringify(key.slice(0, 80))}, which this version cannot copy: ` +
      "use the version of onceward that wrote it, or delete the key if it is not onceward's",
  );
}
