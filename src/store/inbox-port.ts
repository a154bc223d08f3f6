/**
 * The inbox's storage: events, and a queue of entries per source and target. An entry only says when to call Begin.
 * The record decides duplicates, order and backoff, so claiming an entry twice is harmless.
 *
 * An entry is either in its queue's *line* or *dead*. An entry in line is *scheduled* (it has a due time), *parked*, or
 * waiting behind another entry of its stream.
 * **Invariant: every unordered entry in line, and the first entry of each stream, is scheduled or parked.**
 */
import type { EpochMs } from "../base/units.ts";
import type { Entry, InboxQueue, InboxSource } from "../domain/inbox/entry.ts";
import type { EventHead, NewEvent } from "../domain/inbox/event.ts";

/** How long a claim hides an entry from other claims, ms. */
export const CLAIM_MS = 10_000;
/**
 * Entries are claimed in order of a score. An untried entry has its arrival number, below this; others their due time
 * in µs.
 */
export const UNTRIED_SCORE_MAX = 2 ** 48;
/** Maximum number of index entries that one list call reads. */
export const LIST_SCAN_MAX = 1000;
/** Maximum number of retries that are read to find a queue's oldest entry. Those due last have failed most often. */
export const LAG_SCAN_MAX = 1000;
/** Maximum number of events that one trim call deletes per source. */
export const TRIM_EVENTS_MAX = 256;

/** Opens a store's inbox on demand. Until then no inbox code is loaded. The inbox is closed with its store. */
export interface InboxAccess {
  /**
   * For a sidecar that accepts or delivers events. Creates the inbox if needed. From now on, the store's status also
   * reports the inbox's warnings, and is not `serving` while the inbox cannot be used. Every call returns the same
   * inbox. A Redis that is down is no error.
   * @throws {StoreOpenError} if the embedded inbox cannot be opened.
   */
  open(): Promise<InboxStore>;
  /** For operator calls. Creates nothing and leaves the status alone; undefined if there is certainly no inbox. */
  find(): Promise<InboxStore | undefined>;
  /**
   * Whether the source ever stored an event. Creates nothing and needs no extra Redis permission. Rejects with
   * `STORE_UNAVAILABLE` while Redis is down.
   */
  hasSource(source: InboxSource): Promise<boolean>;
  /**
   * The namespaces with undelivered events that only this process can deliver, whatever its settings are. Empty for a
   * shared store, whose other namespaces may belong to other sidecars. Creates nothing.
   */
  ownBacklogs(): Promise<readonly string[]>;
}

/**
 * Each call is atomic and settles within the store's time limit. It rejects with `STORE_UNAVAILABLE` if its outcome is
 * unknown, and is then safe to repeat. Calls made in one event-loop turn are batched, so callers need not batch.
 */
export interface InboxStore {
  /**
   * Stores the event unless its id is stored, and adds an entry for each target that has none. A duplicate gets its
   * missing entries only if there is room. Resolves once the event is stored.
   */
  add(source: InboxSource, event: NewEvent, options: AddOptions): Promise<AddOutcome>;
  /** Adds entries for a stored event, like {@link add} for a duplicate. `run` is empty or names a replay run. */
  replay(source: InboxSource, eventId: string, options: AddOptions & { readonly run: string }): Promise<ReplayOutcome>;
  /** Applies results in their order, then claims due entries. Untried and woken entries go first, by arrival. */
  step(queue: InboxQueue, request: StepRequest): Promise<StepOutcome>;
  /** While a queue is paused, `step` claims nothing from it. Returns false if the queue was already in that state. */
  setPaused(queue: InboxQueue, isPaused: boolean): Promise<boolean>;
  /** One page of a queue's entries, in delivery order. */
  list(queue: InboxQueue, set: EntrySet, selection: Selection): Promise<Page<ListedEntry>>;
  /** One page of a source's stored events, delivered or not, in position order. Unreadable heads are skipped. */
  events(source: InboxSource, selection: Selection): Promise<Page<EventHead>>;
  /** Undefined if the event is not stored or its head is corrupt. */
  head(source: InboxSource, eventId: string): Promise<EventHead | undefined>;
  /**
   * A raw chunk, counted from 0; undefined if it is missing. The caller owns it and may free it. Use `inbox/payload.ts`
   * to decode and verify it.
   */
  chunk(source: InboxSource, head: EventHead, index: number): Promise<Buffer | undefined>;
  /**
   * Deletes the payload of an event that has no entries. Its head stays until it is trimmed, and never gets an entry
   * again: `add` reports a duplicate, and `replay` reports it as missing.
   */
  erase(source: InboxSource, eventId: string): Promise<EraseEventOutcome>;
  /** Every source of the namespace that ever stored an event or was paused, configured or not, sorted by name. */
  sources(namespace: string): Promise<readonly SourceStatus[]>;
  /**
   * Deletes the oldest delivered events of each source that exceed its retention, or regardless of it while the store
   * is short of space. For a source that is missing from `retention`, the values of its last `add` apply. Call it every
   * second, and again immediately while `more` is true.
   */
  trim(namespace: string, retention: ReadonlyMap<string, Retention>): Promise<TrimOutcome>;
}

/** How long delivered events are kept for replay. */
export interface Retention {
  /** Counted from the accept time, so that an event never outlives the record of a delivery. */
  readonly keepMs: number;
  readonly keepBytes: number;
}

export interface SourceLimits extends Retention {
  /** For events with at least one entry. */
  readonly backlogBytes: number;
  /** For the entries of all targets together, dead ones included. */
  readonly backlogEntries: number;
  /** The source's body limit. An event that precedes a parked entry of its stream may exceed `backlogBytes` by this. */
  readonly bodyBytesMax: number;
}

export interface AddOptions {
  /** At least one. */
  readonly targets: readonly string[];
  readonly limits: SourceLimits;
  /** With `newer`, adding an entry makes the first entry of its stream due now, if that has a lower sequence number. */
  readonly order?: "arrival" | "next" | "newer" | undefined;
  /** Adds no entries. A new event is kept like a delivered one, and does not count toward the backlog. */
  readonly withoutEntries?: boolean | undefined;
}

/** `memory`: Redis uses over 80% of `maxmemory`. `disk`: the embedded store has under 256 MiB of free disk space. */
export type Shortage = "memory" | "disk";

export interface Full {
  readonly kind: "full";
  readonly limit: "backlog_bytes" | "backlog_entries" | Shortage;
}

/** `mismatch`: the stored event has another digest, and neither digest is empty. Nothing was changed. */
export type AddOutcome = { readonly kind: "accepted" | "duplicate" | "mismatch" } | Full;

/** `present`: every target already has the entry. `missing`: the event is no longer stored. */
export type ReplayOutcome = { readonly kind: "added" | "present" | "missing" } | Full;

/** `open`: the event has entries, and nothing was changed. */
export type EraseEventOutcome = "erased" | "open" | "missing";

/**
 * `done` removes an entry in any state. `wake` makes a parked entry due now, and returns a dead one to the line, where
 * it waits for earlier entries of its stream. `hurry` makes an entry due now if it is backing off, and leaves a claimed
 * one alone. The others apply only while `claim` is the entry's latest claim; `dead` without a claim applies to any
 * entry in line. A claim is an odd time in µs and a retry's due time is even, which is how they are told apart.
 *
 * `done` and `dead` make the first entry of the stream due now, even if it is claimed. A dispatcher can therefore
 * claim an entry that it is still delivering, and should then report the result with the newer claim.
 */
export type EntryResult =
  | { readonly kind: "done" | "wake" | "hurry"; readonly entry: Entry }
  | { readonly kind: "later"; readonly entry: Entry; readonly claim: number; readonly delayMs: number }
  | { readonly kind: "parked"; readonly entry: Entry; readonly claim: number }
  | { readonly kind: "dead"; readonly entry: Entry; readonly claim?: number };

export interface StepRequest {
  /** At most 1000. */
  readonly results: readonly EntryResult[];
  /** Maximum number of entries to claim, up to 1000; 0 only applies the results. */
  readonly count: number;
  /** Claims at most one entry: the newest untried one, or else the one that has been due longest. */
  readonly probe?: boolean;
  /** Claims due retries before untried entries. A probe ignores it. */
  readonly retriesFirst?: boolean;
  /** Limits the claims of all sidecars, for all of the target's queues in the namespace together. */
  readonly ratePerSecond?: number | undefined;
}

export interface Claim {
  readonly entry: Entry;
  /** Identifies this claim in its result. */
  readonly claim: number;
  /** Undefined if the head is missing or corrupt. Such an entry cannot be delivered. */
  readonly head: EventHead | undefined;
}

export interface StepOutcome {
  readonly claims: readonly Claim[];
  /** For each result, whether it changed anything. */
  readonly applied: readonly boolean[];
  /** Time until another entry can be claimed within the rate, ms; undefined if none is scheduled or `count` was 0. */
  readonly nextInMs: number | undefined;
  /** By the store's clock. */
  readonly now: EpochMs;
}

/** `waiting`: in line and not parked. */
export type EntryState = "waiting" | "parked" | "dead";
/** `line`: waiting and parked entries together. */
export type EntrySet = EntryState | "line";

export interface Selection {
  /** Only this stream. It is a range of the index, while the next three fields filter what was read. */
  readonly streamId?: string | undefined;
  /** Matches `details.key`. */
  readonly key?: string | undefined;
  /** Accept times from `fromMs` up to, but excluding, `toMs`. */
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
  /** Maximum number of items to return, from 1 to {@link LIST_SCAN_MAX}. */
  readonly limit: number;
  /** The previous page's `next`, or any entry to continue after; empty for the first page. */
  readonly cursor: string;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Empty on the last page. A page may be short or empty and still have a next one. */
  readonly next: string;
}

export interface ListedEntry {
  readonly entry: Entry;
  readonly state: EntryState;
  /** Undefined if the head is missing or corrupt. Such an entry matches no key or time filter. */
  readonly head: EventHead | undefined;
}

/** Byte counts include `EVENT_OVERHEAD_BYTES` per event. */
export interface SourceStatus {
  readonly source: string;
  readonly backlogBytes: number;
  readonly backlogEntries: number;
  readonly keptBytes: number;
  /** The accept time of the oldest delivered event that is kept; undefined if there is none. */
  readonly oldestKeptAt: EpochMs | undefined;
  /** Set while the store rejects new events for lack of space. */
  readonly shortage: Shortage | undefined;
  /** The queues that have entries or are paused, sorted by target. */
  readonly queues: readonly QueueStatus[];
}

export interface QueueStatus extends Readonly<Record<EntryState, number>> {
  readonly target: string;
  readonly paused: boolean;
  /** The age of the oldest event that is due, being sent or backing off, ms; 0 if there is none. */
  readonly lagMs: number;
  /** That event's entry and one dead letter, if they exist. Their records show why the queue is stuck. */
  readonly samples: readonly Omit<ListedEntry, "state">[];
}

export interface TrimOutcome {
  readonly deleted: number;
  readonly more: boolean;
}
