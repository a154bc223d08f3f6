import { type Entry, entryOf, type InboxSource, positionIn, sourceIdOf } from "../../domain/inbox/entry.ts";
import { countedBytes, type EventHead, erasedHead } from "../../domain/inbox/event.ts";
import { countKept, countUnkept, exceededLimit, type SourceCounts } from "../../domain/inbox/rules.ts";
import type { WholeEvent } from "../copy/port.ts";
import type { AddOptions, EntryResult, Full, Retention, Shortage } from "../inbox-port.ts";
import { Queue } from "./queue.ts";

/** What is stored about a source. */
export interface SourceRecord extends InboxSource, SourceCounts {
  arrival: number;
  /** From the last `add`. */
  retention: Retention;
  /** The targets whose queues are paused. */
  paused?: readonly string[];
}

/** Collects the writes of one atomic change of a source. False or undefined deletes. */
export interface SourceWrites {
  readonly isEmpty: boolean;
  setSource(record: SourceRecord): void;
  setHead(eventId: string, head: EventHead | undefined): void;
  /** The index of stored events. */
  setEvent(position: Entry, exists: boolean): void;
  /** The index of delivered events. */
  setKept(acceptedAt: number, position: Entry, exists: boolean): void;
  setEntry(set: "line" | "dead", target: string, entry: Entry, exists: boolean): void;
  deleteFirstChunk(uploadId: string): void;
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
  /** No kept event was accepted earlier. A store that is slow to skip deleted keys starts to read here. */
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
  setPaused(writes: SourceWrites, target: string, isPaused: boolean): boolean {
    if (this.isPaused(target) === isPaused) return false;
    const others = this.record.paused?.filter((one) => one !== target) ?? [];
    this.record.paused = isPaused ? [...others, target] : others;
    writes.setSource(this.record);
    return true;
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
    if (shortage !== undefined && !mayCloseGap) return { kind: "full", limit: shortage };
    const limit = exceededLimit(this.record, head, { entries: missing.length, mayCloseGap, limits });
    if (limit !== undefined) return { kind: "full", limit };
    return { kind: "room", entry, targets: missing, limits, order, nowUs };
  }

  /** Stores a new event's head and entries. */
  addEvent(writes: SourceWrites, head: EventHead, addition: Addition): void {
    this.record.arrival = head.position.arrival;
    writes.setEvent(addition.entry, true);
    this.#addEntries(writes, head, addition);
    if (addition.targets.length === 0) this.#keep(writes, addition.entry, head);
  }

  /** Stores the head and entries of another store's event. `redis/copy/scripts/add-event.lua` has the same rules. */
  restoreEvent(writes: SourceWrites, { head: original, entries, retention }: WholeEvent): void {
    const { record } = this;
    if (record.arrival === 0) record.retention = retention;
    record.arrival += 1;
    const head = { ...original, position: { ...original.position, arrival: record.arrival } };
    writes.setEvent(entryOf(head.position), true);
    writes.setHead(head.position.eventId, head);
    record.backlogBytes += countedBytes(head);
    record.backlogEntries += entries.length;
    if (entries.length === 0) this.#keep(writes, entryOf(head.position), head);
    for (const { target, run, isDead, isPaused } of entries) {
      const entry = entryOf(head.position, run);
      if (isDead) this.queue(target).restore(entry, "dead");
      else this.queue(target).add(entry);
      writes.setEntry(isDead ? "dead" : "line", target, entry, true);
      if (isPaused) this.setPaused(writes, target, true);
    }
  }

  /** Adds entries for a stored event. */
  reopenEvent(writes: SourceWrites, head: EventHead, addition: Addition): void {
    if (head.openEntries === 0) this.#unkeep(writes, { ...head, position: entryOf(head.position) }, head);
    this.#addEntries(writes, head, addition);
  }

  /** Returns whether the result changed anything. */
  apply(writes: SourceWrites, result: EntryResult, at: { target: string; nowUs: number; head: EventHead | undefined }) {
    const change = this.queues.get(at.target)?.apply(result, at.nowUs) ?? "none";
    if (change === "none" || change === "scheduled") return change !== "none";
    writes.setEntry("line", at.target, result.entry, change === "revived");
    writes.setEntry("dead", at.target, result.entry, change === "died");
    if (change === "removed") this.#closeEntry(writes, result.entry, at.head);
    return true;
  }

  /** Deletes a delivered event, except for its later chunks. Without a head, its chunks cannot be found. */
  deleteEvent(writes: SourceWrites, kept: { acceptedAt: number; position: Entry }, head: EventHead | undefined): void {
    this.#unkeep(writes, kept, head);
    writes.setEvent(kept.position, false);
    if (head === undefined) return;
    writes.setHead(head.position.eventId, undefined);
    writes.deleteFirstChunk(head.uploadId);
  }

  /** Deletes a delivered event's payload, except for its later chunks. */
  eraseEvent(writes: SourceWrites, head: EventHead): void {
    this.record.keptBytes = Math.max(0, this.record.keptBytes - head.payloadBytes);
    writes.setHead(head.position.eventId, erasedHead(head));
    writes.deleteFirstChunk(head.uploadId);
  }

  /** Must be the last part of every change. */
  save(writes: SourceWrites): void {
    if (!writes.isEmpty) writes.setSource(this.record);
  }

  #addEntries(writes: SourceWrites, head: EventHead, { entry, targets, limits, order, nowUs }: Addition): void {
    if (head.openEntries === 0) this.record.backlogBytes += countedBytes(head);
    this.record.backlogEntries += targets.length;
    this.record.retention = { keepMs: limits.keepMs, keepBytes: limits.keepBytes };
    this.#setOpenEntries(writes, head, head.openEntries + targets.length);
    for (const target of targets) {
      this.queue(target).add(entry);
      if (order === "newer") this.queue(target).hurryOlder(entry, nowUs);
      writes.setEntry("line", target, entry, true);
    }
  }

  #closeEntry(writes: SourceWrites, entry: Entry, head: EventHead | undefined): void {
    const { record } = this;
    record.backlogEntries -= 1;
    if (head === undefined) writes.setEvent(positionIn(entry), false);
    else this.#setOpenEntries(writes, head, Math.max(0, head.openEntries - 1));
    if (head?.openEntries === 1) this.#keep(writes, entry, head);
    // The size of an event whose head was lost is unknown, so it is counted until the backlog is empty.
    if (record.backlogEntries === 0) record.backlogBytes = 0;
  }

  #keep(writes: SourceWrites, entry: Entry, head: EventHead): void {
    countKept(this.record, head);
    this.keptFrom = Math.min(this.keptFrom, head.acceptedAt);
    this.newlyKeptFrom = Math.min(this.newlyKeptFrom, head.acceptedAt);
    writes.setKept(head.acceptedAt, positionIn(entry), true);
  }

  #unkeep(writes: SourceWrites, kept: { acceptedAt: number; position: Entry }, head: EventHead | undefined): void {
    writes.setKept(kept.acceptedAt, kept.position, false);
    countUnkept(this.record, head);
  }

  #setOpenEntries(writes: SourceWrites, head: EventHead, openEntries: number): void {
    writes.setHead(head.position.eventId, { ...head, openEntries });
  }
}
