/**
 * After the relay has added an outbox row's event to the inbox, the row is *kept* in the table until the event is
 * delivered. This module checks a kept row: it can be deleted if its event was delivered, and must be relayed again if
 * the store has lost the event. The check only reads the store.
 */
import { UPSTREAM } from "../../base/limits.ts";
import { policiesOf } from "../../config/settings.ts";
import { showDuration } from "../../config/values.ts";
import { locationOf } from "../../domain/address.ts";
import type { InboxQueue } from "../../domain/inbox/entry.ts";
import { ownAddress, streamDetails } from "../../domain/inbox/records.ts";
import { isPassed } from "../../domain/inbox/stale.ts";
import { isFinished } from "../../domain/record.ts";
import type { OutboxRow, Verdict } from "../../store/outbox-port.ts";
import { retentionOf } from "../context.ts";
import { deliveryRecord } from "../inbox/delivery-record.ts";
import { readStream } from "../inbox/stale.ts";
import { keepFor, queueNamed } from "./pending.ts";
import type { RelayedTopic } from "./publish.ts";

/**
 * The state of a row's event in one queue. `skipped` means that the event is lost and its `order: next` stream has
 * advanced past it. Under `order: newer` such an event is `done` instead, because a later event replaces it.
 */
type EventState = "done" | "stored" | "lost" | "skipped";

export async function checkRow(relayed: RelayedTopic, row: OutboxRow): Promise<Verdict> {
  const names = row.pending ?? [];
  const queues = names.map(queueNamed).filter((queue) => queue !== undefined);
  // `pending` is empty or has an invalid queue name, so the sidecar did not write it. Make the row new again, so that
  // the relay either publishes or rejects it.
  if (queues.length === 0 || queues.length < names.length) return { kind: "restore", pending: row.pending };
  const states = await Promise.all(queues.map((queue) => stateIn(queue, relayed, row)));
  const isPending = (_: unknown, index: number) => states[index] !== "done";
  const pending = names.filter(isPending);
  const reject = (why: string): Verdict => {
    const error = `the store no longer has the event, and ${why}. Check whether the targets in pending need it`;
    return { kind: "reject", pending, error };
  };
  if (states.includes("skipped")) return reject("its stream has passed it");
  if (!states.includes("lost")) return keepFor(pending);
  const limit = ageLimits(relayed, queues.filter(isPending)).find(([, ms]) => ms > 0 && row.ageMs > ms);
  return limit ? reject(`the row is older than ${limit[0]} (${showDuration(limit[1])})`) : { kind: "restore", pending };
}

async function stateIn(queue: InboxQueue, { deps, topic }: RelayedTopic, row: OutboxRow): Promise<EventState> {
  const details = { key: row.key, ...(row.stream !== "" && streamDetails(queue.source, row.stream)) };
  const hasFinishedRecord = async () => {
    const { outcome } = await deliveryRecord(deps, queue, { details }, "");
    return outcome.kind === "found" && isFinished(outcome.record);
  };
  if (await hasFinishedRecord()) return "done";
  const inbox = await deps.store.inbox.open();
  const head = await inbox.head(queue, locationOf(ownAddress({ ...queue, target: UPSTREAM }, details)).id);
  // The event's metadata (`head`) counts its undelivered queue entries. Use that count instead of looking up this
  // queue's entry: if the store lost its data between the two reads, the missing entry would make the event look
  // delivered.
  if (head !== undefined) return head.openEntries === 0 ? "done" : "stored";
  // The event may have been delivered and deleted since its record was read.
  if (await hasFinishedRecord()) return "done";
  // The event and its record are both missing. The event is lost, unless it was dropped as stale, which leaves no
  // record. The stream's position shows whether that is possible.
  const { order } = topic;
  if (order === "arrival" || row.sequence === null) return "lost";
  const stream = await readStream(deps, ownAddress(queue, details));
  if (stream === undefined || !isPassed({ order, sequence: BigInt(row.sequence) }, stream)) return "lost";
  return order === "newer" ? "done" : "skipped";
}

/**
 * The settings that limit how old a row may be when its lost event is relayed again. After any of these times, the
 * event's record may have expired or the target may have forgotten its key, so a duplicate could go unnoticed.
 */
function ageLimits({ deps, topic }: RelayedTopic, queues: readonly InboxQueue[]): (readonly [string, number])[] {
  return [
    ["unfinished_retention", retentionOf(policiesOf(deps.settings, topic.namespace)).unfinished],
    ["remember", topic.remember],
    ...queues.map(({ target }) => ["max_age", deps.inbox.target(target)?.max_age ?? 0] as const),
  ];
}
