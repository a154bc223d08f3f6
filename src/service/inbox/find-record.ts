import type { RecordAddress } from "../../domain/address.ts";
import { sameFingerprint, subscriptionFingerprint } from "../../domain/fingerprint.ts";
import type { GetOutcome } from "../../domain/get.ts";
import type { InboxQueue } from "../../domain/inbox/entry.ts";
import type { EventDetails } from "../../domain/inbox/event.ts";
import { recordPlaces } from "../../domain/inbox/records.ts";
import type { IdempotencyStore } from "../../store/port.ts";
import { isMarked } from "../old-address.ts";

export interface FoundRecord {
  /** Where the record is, or where the next Begin would create it. */
  readonly address: RecordAddress;
  readonly outcome: GetOutcome;
}

/**
 * Reads the record that decides the delivery of an event to a target, at the same addresses as the dispatcher's Begin.
 * @param run the name of a replay run, or empty
 */
export async function findRecord(
  store: Pick<IdempotencyStore, "get">,
  queue: InboxQueue,
  details: EventDetails,
  run = "",
): Promise<FoundRecord> {
  const { address, oldAddress, subscription } = recordPlaces(queue, details, run);
  const read = async (at: RecordAddress): Promise<FoundRecord> => ({ address: at, outcome: await store.get(at) });
  const own = subscription && (await read({ ...address, key: subscription.key }));
  if (own?.outcome.kind === "found") return own;
  let plain = await read(address);
  if (plain.outcome.kind !== "found" && oldAddress !== undefined) {
    const old = await read(oldAddress);
    if (old.outcome.kind === "found" && !isMarked(old.outcome.record.owner)) plain = old;
  }
  if (own === undefined || subscription === undefined || plain.outcome.kind !== "found") return plain;
  return sameFingerprint(plain.outcome.record.fingerprint, [subscriptionFingerprint(subscription.name)]) ? plain : own;
}
