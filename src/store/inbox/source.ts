import { type Entry, entryOf, eventIdIn, type InboxSource, positionIn, sourceIdOf } from "../../domain/inbox/entry.ts";
import { countedBytes, type EventHead, erasedHead } from "../../domain/inbox/event.ts";
import { EMPTY, type InboxDisk, type Writes } from "../embedded/inbox/disk.ts";
import { chunkKey, entryKey, eventKey, headKey, keptKey, sourceKey } from "../embedded/inbox/keys.ts";
import { packHead, unpackHead } from "../format/event-head.ts";
import {
  type AddOptions,
  type EntryResult,
  type Full,
  GAP_ENTRIES,
  type Retention,
  type Shortage,
} from "../inbox-port.ts";
import { Queue } from "./queue.ts";

/** What is stored about a source. */
export interface SourceRecord extends InboxSource {
  arrival: number;
  backlogBytes: number;
  backlogEntries: number;
  keptBytes: number;
  keptEvents: number;
  /** From the last `add`. */
  retention: Retention;
  /** The targets whose queues are paused. Version 0.1.0 ignores this field and preserves it. */
  paused?: readonly string[];
}

/** The entries that an event lacks. */
export interface Addition extends AddOptions {
  readonly kind: "room";
  readonly entry: Entry;
  readonly nowUs: number;
}

interface PlanContext {
  readonly run: string;
  readonly shortage: Shortage | undefined;
  readonly nowUs: number;
}

/** A source's counts and queues. Its methods change memory at once, and add the same change to `writes`. */
export class Source {
  readonly id: string;
  readonly record: SourceRecord;
  readonly queues = new Map<string, Queue>();
  /** No kept event was accepted earlier. Reads start here, because LevelDB is slow to skip deleted keys. */
  keptFrom = 0;
  /** The earliest accept time among the events that were delivered since the last trim began. */
  newlyKeptFrom = Infinity;

  constructor(record: SourceRecord) {
    this.id = sourceIdOf(record);
    this.record = record;
  }

  static empty({ namespace, source }: InboxSource): Source {
    const counts = { arrival: 0, backlogBytes: 0, backlogEntries: 0, keptBytes: 0, keptEvents: 0 };
    return new Source({ namespace, source, ...counts, retention: { keepMs: 0, keepBytes: 0 } });
  }

  queue(target: string): Queue {
    const queue = this.queues.get(target) ?? new Queue();
    this.queues.set(target, queue);
    return queue;
  }

  isPaused(target: string): boolean {
    return this.record.paused?.includes(target) ?? false;
  }

  /** Returns whether it changed anything. */
  setPaused(writes: Writes, target: string, isPaused: boolean): boolean {
    if (this.isPaused(target) === isPaused) return false;
    const others = this.record.paused?.filter((one) => one !== target) ?? [];
    this.record.paused = isPaused ? [...others, target] : others;
    this.#write(writes);
    return true;
  }

  headOf(disk: InboxDisk, entry: Entry): EventHead | undefined {
    return unpackHead(disk.readHead(headKey(this.id, eventIdIn(entry))), entry);
  }

  /** Decides whether the event's missing entries fit. `redis/scripts/inbox/add.lua` implements the same rules. */
  plan(
    head: EventHead,
    { targets, limits, order, run, shortage, nowUs }: AddOptions & PlanContext,
  ): Addition | Full | { readonly kind: "present" } {
    const entry = entryOf(head.position, run);
    const missing = [...new Set(targets)].filter((target) => !this.queues.get(target)?.has(entry));
    if (missing.length === 0) return { kind: "present" };
    const mayCloseGap = missing.some((target) => this.queues.get(target)?.precedesParked(entry));
    const entriesMax = limits.backlogEntries + (mayCloseGap ? GAP_ENTRIES : 0);
    // The allowance is for the body, so the rest of the event comes on top.
    const bytesMax =
      limits.backlogBytes + (mayCloseGap ? limits.bodyBytesMax + countedBytes(head) - head.bodyBytes : 0);
    const { backlogBytes, backlogEntries } = this.record;
    if (shortage !== undefined && !mayCloseGap) return { kind: "full", limit: shortage };
    if (backlogEntries + missing.length > entriesMax) return { kind: "full", limit: "backlog_entries" };
    if (head.openEntries === 0 && backlogBytes + countedBytes(head) > bytesMax) {
      return { kind: "full", limit: "backlog_bytes" };
    }
    return { kind: "room", entry, targets: missing, limits, order, nowUs };
  }

  /** Stores a new event's head and entries. */
  addEvent(writes: Writes, head: EventHead, addition: Addition): void {
    this.record.arrival = head.position.arrival;
    writes.set(eventKey(this.id, addition.entry), EMPTY);
    this.#addEntries(writes, head, addition);
    if (addition.targets.length === 0) this.#keep(writes, addition.entry, head);
  }

  /** Adds entries for a stored event. */
  reopenEvent(writes: Writes, head: EventHead, addition: Addition): void {
    if (head.openEntries === 0) this.#unkeep(writes, { ...head, position: entryOf(head.position) }, head);
    this.#addEntries(writes, head, addition);
  }

  /** Returns whether the result changed anything. */
  apply(writes: Writes, result: EntryResult, at: { target: string; nowUs: number; head: EventHead | undefined }) {
    const change = this.queues.get(at.target)?.apply(result, at.nowUs) ?? "none";
    if (change === "none" || change === "scheduled") return change !== "none";
    const address = { sourceId: this.id, target: at.target, entry: result.entry };
    writes.set(entryKey("line", address), change === "revived" ? EMPTY : undefined);
    writes.set(entryKey("dead", address), change === "died" ? EMPTY : undefined);
    if (change === "removed") this.#closeEntry(writes, result.entry, at.head);
    return true;
  }

  /** Deletes a delivered event, except for its file. Without a head, its chunks cannot be found. */
  deleteEvent(writes: Writes, kept: { acceptedAt: number; position: Entry }, head: EventHead | undefined): void {
    this.#unkeep(writes, kept, head);
    writes.delete(eventKey(this.id, kept.position));
    if (head === undefined) return;
    writes.setHead(headKey(this.id, head.position.eventId), undefined);
    writes.delete(chunkKey(head.uploadId));
  }

  /** Deletes a delivered event's payload, except for its file. */
  eraseEvent(writes: Writes, head: EventHead): void {
    this.record.keptBytes = Math.max(0, this.record.keptBytes - head.payloadBytes);
    writes.setHead(headKey(this.id, head.position.eventId), packHead(erasedHead(head)));
    writes.delete(chunkKey(head.uploadId));
  }

  /** Must be the last part of every change. */
  save(writes: Writes): void {
    if (writes.list.length > 0) this.#write(writes);
  }

  #write(writes: Writes): void {
    writes.set(sourceKey(this.id), Buffer.from(JSON.stringify(this.record)));
  }

  #addEntries(writes: Writes, head: EventHead, { entry, targets, limits, order, nowUs }: Addition): void {
    if (head.openEntries === 0) this.record.backlogBytes += countedBytes(head);
    this.record.backlogEntries += targets.length;
    this.record.retention = { keepMs: limits.keepMs, keepBytes: limits.keepBytes };
    this.#setOpenEntries(writes, head, head.openEntries + targets.length);
    for (const target of targets) {
      this.queue(target).add(entry);
      if (order === "newer") this.queue(target).hurryOlder(entry, nowUs);
      writes.set(entryKey("line", { sourceId: this.id, target, entry }), EMPTY);
    }
  }

  #closeEntry(writes: Writes, entry: Entry, head: EventHead | undefined): void {
    const { record } = this;
    record.backlogEntries -= 1;
    if (head === undefined) writes.delete(eventKey(this.id, positionIn(entry)));
    else this.#setOpenEntries(writes, head, Math.max(0, head.openEntries - 1));
    if (head?.openEntries === 1) this.#keep(writes, entry, head);
    // The size of an event whose head was lost is unknown, so it is counted until the backlog is empty.
    if (record.backlogEntries === 0) record.backlogBytes = 0;
  }

  /** Moves an event without entries from the backlog to the kept events. */
  #keep(writes: Writes, entry: Entry, head: EventHead): void {
    const { record } = this;
    record.backlogBytes -= countedBytes(head);
    record.keptBytes += countedBytes(head);
    record.keptEvents += 1;
    this.keptFrom = Math.min(this.keptFrom, head.acceptedAt);
    this.newlyKeptFrom = Math.min(this.newlyKeptFrom, head.acceptedAt);
    writes.set(keptKey(this.id, head.acceptedAt, positionIn(entry)), EMPTY);
  }

  #unkeep(writes: Writes, kept: { acceptedAt: number; position: Entry }, head: EventHead | undefined): void {
    const { record } = this;
    writes.delete(keptKey(this.id, kept.acceptedAt, kept.position));
    record.keptEvents = Math.max(0, record.keptEvents - 1);
    record.keptBytes = record.keptEvents === 0 ? 0 : record.keptBytes - (head === undefined ? 0 : countedBytes(head));
  }

  #setOpenEntries(writes: Writes, head: EventHead, openEntries: number): void {
    writes.setHead(headKey(this.id, head.position.eventId), packHead({ ...head, openEntries }));
  }
}
