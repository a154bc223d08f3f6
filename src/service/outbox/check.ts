/** Decides whether a kept row is still needed. It writes to the store only if the store has lost the event. */
import { UPSTREAM } from "../../base/limits.ts";
import { policiesOf } from "../../config/settings.ts";
import { showDuration } from "../../config/values.ts";
import { locationOf, type RecordAddress } from "../../domain/address.ts";
import type { EventDetails } from "../../domain/inbox/event.ts";
import { ownAddress, streamDetails } from "../../domain/inbox/records.ts";
import { isPassed } from "../../domain/inbox/stale.ts";
import { isFinished } from "../../domain/record.ts";
import type { OutboxRow, Verdict } from "../../store/outbox-port.ts";
import { deliveryRecord } from "../inbox/delivery-record.ts";
import type { SourceSettings } from "../inbox/hub.ts";
import { readStream } from "../inbox/stale.ts";
import { keepFor, pendingTargets, publishRow, type RelayedTopic } from "./publish.ts";

const GONE = "the store no longer has the event";
const ASK = "Check whether the targets in pending need it";

export async function checkRow(relayed: RelayedTopic, row: OutboxRow): Promise<Verdict> {
  const { deps, topic } = relayed;
  const pending = await unfinished(relayed, row, pendingTargets(topic, row));
  if (pending.length === 0) return { kind: "delete" };
  const inbox = await deps.store.inbox.open();
  const head = await inbox.head(topic, locationOf(addressOf(topic, row, UPSTREAM)).id);
  // Only the head is read. If the store were lost before a second read, a missing entry would look like a delivery.
  if (head !== undefined) return keepFor(head.openEntries === 0 ? [] : pending);
  // The event may have been delivered and deleted since its records were read.
  return restore(relayed, row, await unfinished(relayed, row, pending));
}

async function restore(relayed: RelayedTopic, row: OutboxRow, undelivered: readonly string[]): Promise<Verdict> {
  const pending = await without(undelivered, (target) => isStale(relayed, row, target));
  // Under `next`, no newer event replaces this one, and the row may be the only sign that it was skipped.
  if (relayed.topic.order === "next" && pending.length < undelivered.length) {
    return { kind: "reject", pending: undelivered, error: `${GONE}, and its stream has passed it. ${ASK}` };
  }
  if (pending.length === 0) return { kind: "delete" };
  const exceeded = ageLimits(relayed, pending).find(([, ms]) => ms > 0 && row.ageMs > ms);
  if (exceeded === undefined) return publishRow(relayed, { ...row, pending });
  const error = `${GONE}, and the row is older than ${exceeded[0]} (${showDuration(exceeded[1])}). ${ASK}`;
  return { kind: "reject", pending, error };
}

/** After these times, a record of the event may have expired, or its handler may have forgotten its key. */
function ageLimits({ deps, topic }: RelayedTopic, targets: readonly string[]): (readonly [string, number])[] {
  return [
    ["unfinished_retention", policiesOf(deps.settings, topic.namespace).unfinished_retention],
    ["remember", topic.remember],
    ...targets.map((name) => ["max_age", deps.inbox.target(name)?.max_age ?? 0] as const),
  ];
}

function unfinished({ deps, topic }: RelayedTopic, row: OutboxRow, targets: readonly string[]): Promise<string[]> {
  const { namespace, source } = topic;
  const details = detailsOf(topic, row);
  return without(targets, async (target) => {
    const { outcome } = await deliveryRecord(deps, { namespace, source, target }, { details }, "");
    return outcome.kind === "found" && isFinished(outcome.record);
  });
}

/** A stale event is dropped without a record. */
async function isStale({ deps, topic }: RelayedTopic, row: OutboxRow, target: string): Promise<boolean> {
  const { order } = topic;
  if (order === "arrival" || row.sequence === null) return false;
  const stream = await readStream(deps, addressOf(topic, row, target));
  return stream !== undefined && isPassed({ order, sequence: BigInt(row.sequence) }, stream);
}

async function without(targets: readonly string[], isDone: (target: string) => Promise<boolean>): Promise<string[]> {
  const done = await Promise.all(targets.map(isDone));
  return targets.filter((_, index) => !done[index]);
}

function addressOf(topic: SourceSettings, row: OutboxRow, target: string): RecordAddress {
  return ownAddress({ namespace: topic.namespace, source: topic.source, target }, detailsOf(topic, row));
}

function detailsOf({ source }: SourceSettings, { key, stream }: OutboxRow): EventDetails {
  return { key, ...(stream !== "" && streamDetails(source, stream)) };
}
