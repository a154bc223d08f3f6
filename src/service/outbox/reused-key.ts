import { streamDetails } from "../../domain/inbox/records.ts";
import { DIGEST_METADATA } from "../../domain/inbox/response.ts";
import { isFinished } from "../../domain/record.ts";
import type { ServiceDeps } from "../context.ts";
import type { IncomingEvent } from "../inbox/accept.ts";
import { deliveryRecord } from "../inbox/delivery-record.ts";
import type { SourceSettings } from "../inbox/hub.ts";

/**
 * The inbox compares only with the events that it still keeps, and a delivery's record has the digest for longer. A key
 * that looks random is read too, because an application can use an entity's UUID for two events.
 * @throws {OncewardError} if a record cannot be read for now. A guess could drop the event as a duplicate.
 */
export async function wasDeliveredWithOtherBody(
  deps: Pick<ServiceDeps, "store">,
  { namespace, source, targets }: SourceSettings,
  { details: { key, stream }, digest }: IncomingEvent,
): Promise<boolean> {
  const details = { key, ...(stream !== undefined && streamDetails(source, stream)) };
  const records = targets.map((target) => deliveryRecord(deps, { namespace, source, target }, { details }, ""));
  return (await Promise.all(records)).some(({ outcome }) => {
    if (outcome.kind !== "found" || !isFinished(outcome.record)) return false;
    const { result, unreadable } = outcome.record;
    if (unreadable?.code === "KEY_MISSING") throw unreadable;
    return result?.metadata.some(([name, value]) => name === DIGEST_METADATA && value !== digest);
  });
}
