/** Stores an event for all targets of its source. Webhooks, Enqueue and the outbox use it. */
import { OncewardError } from "../../base/errors.ts";
import { UPSTREAM } from "../../base/limits.ts";
import { truncateUtf8 } from "../../base/text.ts";
import { showSize } from "../../config/values.ts";
import { locationOf } from "../../domain/address.ts";
import { type Fingerprint, sameFingerprint } from "../../domain/fingerprint.ts";
import type { EventDetails, NewEvent } from "../../domain/inbox/event.ts";
import { needsQueueing, TYPE_BYTES_MAX } from "../../domain/inbox/filter.ts";
import { ownAddress, streamDetails } from "../../domain/inbox/records.ts";
import { DIGEST_METADATA } from "../../domain/inbox/response.ts";
import { MISSING_TYPE, typeFingerprint } from "../../domain/inbox/type-digest.ts";
import { isFinished, type StoredRecord } from "../../domain/record.ts";
import type { Add, AddOutcome, Full } from "../../store/inbox-port.ts";
import type { ServiceDeps } from "../context.ts";
import { deliveryRecord } from "./delivery-record.ts";
import type { SourceSettings } from "./hub.ts";

/** How long a sender should wait after a full backlog, ms. */
export const FULL_RETRY_MS = 30_000;

const MISMATCH: AddOutcome = { kind: "mismatch" };

type Deps = Pick<ServiceDeps, "inbox" | "inboxCounters" | "store">;

export interface IncomingEvent extends Pick<NewEvent, "digest" | "request" | "body"> {
  /** `stream` may have any length; undefined means unordered. */
  readonly details: Omit<EventDetails, "streamDigest" | "order">;
  /** Required with a stream, unless the source's order is `arrival`. */
  readonly sequence: bigint | undefined;
  /** If it is set, the event is a mismatch if its id was delivered with another body. */
  readonly bodyDigest?: string | undefined;
}

/** An event with the store's options for it. */
export interface PlannedAdd extends Add {
  /** The targets that no filter excludes. */
  readonly queuedFor: readonly string[];
  readonly filteredFor: readonly string[];
}

export interface Accepted {
  readonly eventId: string;
  readonly outcome: AddOutcome;
}

/**
 * Resolves once the event is stored, and counts the outcome. An id that is redelivered as another event is a
 * mismatch, not a duplicate.
 * @throws {OncewardError} STORE_UNAVAILABLE if the outcome is unknown. Repeating the call is safe.
 */
export async function acceptEvent(deps: Deps, source: SourceSettings, incoming: IncomingEvent): Promise<Accepted> {
  const { events } = deps.inboxCounters.source(source.source);
  try {
    const add = planAdd(deps, source, incoming);
    const isReused = await wasDeliveredAsOtherEvent(deps, source, add.event, incoming.bodyDigest);
    const outcome = isReused ? MISMATCH : await addEvent(deps, source, add);
    events[outcome.kind]++;
    return { eventId: add.event.eventId, outcome };
  } catch (error) {
    events.unavailable++;
    throw error;
  }
}

export function planAdd(deps: Deps, source: SourceSettings, incoming: IncomingEvent): PlannedAdd {
  const event = newEvent(source, incoming);
  const { targets, limits, order } = source;
  const queuedFor = targets.filter((name) => needsQueueing(deps.inbox.target(name), event.details));
  const withoutEntries = queuedFor.length === 0;
  const options = { targets: withoutEntries ? targets : queuedFor, limits, order, withoutEntries };
  return { event, options, queuedFor, filteredFor: targets.filter((name) => !queuedFor.includes(name)) };
}

/**
 * Stores the first event, and as many of the next ones as the store can add in the same commit. Returns their outcomes,
 * of which only the last can be `full`. Stores nothing once `isCancelled` returns true.
 * @throws {OncewardError} as {@link acceptEvent} does
 */
export async function addInOrder(
  deps: Deps,
  source: SourceSettings,
  adds: readonly PlannedAdd[],
  isCancelled: () => boolean,
): Promise<AddOutcome[]> {
  const inbox = await deps.store.inbox.open();
  const [first] = adds;
  if (first === undefined || isCancelled()) return [];
  if (inbox.addInOrder === undefined || adds.length === 1) return [await addEvent(deps, source, first)];
  const outcomes = await inbox.addInOrder(source, adds, isCancelled);
  return Promise.all(adds.flatMap((add, n) => (outcomes[n] ? afterAdd(deps, source, add, outcomes[n]) : [])));
}

async function addEvent(deps: Deps, source: SourceSettings, add: PlannedAdd): Promise<AddOutcome> {
  const inbox = await deps.store.inbox.open();
  return afterAdd(deps, source, add, await inbox.add(source, add.event, add.options));
}

/** Wakes the dispatcher, and returns the final outcome. */
async function afterAdd(
  deps: Deps,
  source: SourceSettings,
  { event, filteredFor }: PlannedAdd,
  outcome: AddOutcome,
): Promise<AddOutcome> {
  if (outcome.kind === "duplicate" && event.details.type) {
    // The store detects a changed event type by the event's digest. That digest does not cover the type for built-in
    // senders, or for events that 0.3.0 stored under `id: body`, so the types are compared here.
    const inbox = await deps.store.inbox.open();
    const stored = (await inbox.head(source, event.eventId))?.details.type;
    if (stored && stored !== event.details.type) return MISMATCH;
  }
  for (const name of outcome.kind === "accepted" ? filteredFor : []) {
    deps.inboxCounters.source(source.source).queue(name).deliveries.filtered++;
  }
  if (outcome.kind === "accepted" || outcome.kind === "duplicate") deps.inbox.nudge(source);
  return outcome;
}

/**
 * True if the event's id was already delivered with another event type or body. The inbox detects that only while it
 * stores the event, so this checks the delivery records, which are stored for longer.
 */
async function wasDeliveredAsOtherEvent(
  deps: Deps,
  { namespace, source, targets }: SourceSettings,
  event: NewEvent,
  bodyDigest: string | undefined,
): Promise<boolean> {
  const type = typeFingerprint(event.digest);
  if (type === undefined && bodyDigest === undefined) return false;
  const differsAt = async (target: string) => {
    try {
      const { outcome } = await deliveryRecord(deps, { namespace, source, target }, event, "");
      return (
        outcome.kind === "found" && (hasOtherType(outcome.record, type) || hasOtherBody(outcome.record, bodyDigest))
      );
    } catch (error) {
      // Only an id that the user chose has a type digest. A sender's own id is unique, so an outage need not stop it.
      if (type === undefined && error instanceof OncewardError && error.code === "STORE_UNAVAILABLE") return false;
      throw error;
    }
  };
  return (await Promise.all(targets.map(differsAt))).includes(true);
}

function hasOtherType(record: StoredRecord, type: Fingerprint | undefined): boolean {
  if (type === undefined) return false;
  // An unfinished record may predate the `type` setting, so a record without a type matches too.
  const untyped = isFinished(record) ? undefined : typeFingerprint(MISSING_TYPE);
  return !sameFingerprint(record.fingerprint, untyped ? [type, untyped] : [type]);
}

function hasOtherBody(record: StoredRecord, digest: string | undefined): boolean {
  if (digest === undefined || !isFinished(record)) return false;
  return record.result?.metadata.some(([name, value]) => name === DIGEST_METADATA && value !== digest) === true;
}

function newEvent(settings: SourceSettings, incoming: IncomingEvent): NewEvent {
  const { details: given, sequence, bodyDigest: _bodyDigest, ...payload } = incoming;
  const { namespace, source } = settings;
  const order = given.stream === undefined || settings.order === "arrival" ? undefined : settings.order;
  const stream = given.stream === undefined ? undefined : { ...streamDetails(source, given.stream), order };
  const details = { ...given, type: given.type && truncateUtf8(given.type.toWellFormed(), TYPE_BYTES_MAX), ...stream };
  const { id, streamId = "" } = locationOf(ownAddress({ namespace, source, target: UPSTREAM }, details));
  return { ...payload, details, eventId: id, streamId, sequence: order === undefined ? 0n : (sequence ?? 0n) };
}

/** Describes which limit was reached and how to fix it. */
export function describeFull({ limit }: Full, { source, limits }: SourceSettings): string {
  if (limit === "memory") return "Redis uses over 80% of maxmemory. Raise maxmemory or free memory.";
  if (limit === "disk") return "The store has less than 256MiB of free disk space. Free space or enlarge the volume.";
  const value = limit === "backlog_bytes" ? showSize(limits.backlogBytes) : limits.backlogEntries;
  return (
    `The backlog of ${source} would exceed inbox.${limit} (${value}). ` +
    "Check its targets with onceward inbox status, or raise the limit."
  );
}
