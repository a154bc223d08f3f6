import { OncewardError } from "../../base/errors.ts";
import type { RecordAddress } from "../../domain/address.ts";
import type { GetOutcome } from "../../domain/get.ts";
import type { InboxQueue } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import { recordPlaces } from "../../domain/inbox/records.ts";
import type { ServiceDeps } from "../context.ts";
import { findRecord } from "./find-record.ts";

export interface DeliveryRecord {
  readonly address: RecordAddress;
  readonly outcome: GetOutcome | { readonly kind: "corrupt" };
}

/** Like `findRecord`, except that one corrupt record does not fail the whole page of an operator call. */
export async function deliveryRecord(
  { store }: Pick<ServiceDeps, "store">,
  queue: InboxQueue,
  { details }: Pick<EventHead, "details">,
  run: string,
): Promise<DeliveryRecord> {
  try {
    return await findRecord(store, queue, details, run);
  } catch (error) {
    if (!(error instanceof OncewardError) || error.code !== "STORE_DAMAGED") throw error;
    return { address: recordPlaces(queue, details, run).address, outcome: { kind: "corrupt" } };
  }
}
