/**
 * A sender may deliver one event, under one id, to several subscriptions (endpoints or apps). Each must receive it
 * once.
 *
 * The subscription that gets the event first uses the plain event id as its key, so that existing records and `onceward
 * forget <id>` keep working. It stores its name as that record's fingerprint. Any other subscription gets a mismatch
 * there, and then uses a key of its own.
 */
import type { WebhookSettings } from "../../config/webhooks.ts";
import { subscriptionFingerprint } from "../../domain/fingerprint.ts";
import type { RecordAddresses } from "../../domain/inbox/records.ts";
import { MISSING_TYPE, typeFingerprint } from "../../domain/inbox/type-digest.ts";
import { type AttemptRequest, type BeginResult, beginAttempt, getRecord } from "../../service/attempt.ts";
import type { Caller } from "../../service/caller.ts";
import { policies, type ServiceDeps } from "../../service/context.ts";

interface EventRequest extends Pick<AttemptRequest, "waitMs" | "leaseMs" | "ordering" | "queued"> {
  readonly event: RecordAddresses;
  /** If this is a digest of the event's type, it becomes the fingerprint, so that a reused id is detected. */
  readonly digest: string;
  readonly order: WebhookSettings["order"];
}

export async function beginForSubscription(
  deps: ServiceDeps,
  { event, digest, order, ...options }: EventRequest,
  caller: Caller,
): Promise<BeginResult> {
  const { address, oldAddress, subscription } = event;
  const request = { ...options, address, fingerprint: null, lapsePolicy: "TAKE_OVER" } as const;
  if (subscription === undefined) {
    const beginAs = (typed: string) => {
      const type = typeFingerprint(typed);
      const fingerprint = type ? ({ source: "digest", ...type } as const) : null;
      return beginAttempt(deps, { ...request, oldAddress, fingerprint }, caller);
    };
    const result = await beginAs(digest);
    // The event may have failed before the operator set `type`. Its record keeps that fingerprint.
    return isUnfinishedMismatch(result) && digest !== MISSING_TYPE ? await beginAs(MISSING_TYPE) : result;
  }
  const ownAddress = { ...address, key: subscription.key };
  const failsOpen = policies(deps, address).fail_open && address.stream === "" && options.queued === undefined;
  // Check the subscription's own key first. After a Release or Forget, the record of the plain id accepts any
  // fingerprint, so this subscription could otherwise get the event a second time.
  const own = await getRecord(deps, ownAddress, caller, failsOpen || options.queued ? 0 : undefined);
  if ("error" in own && !(failsOpen && own.error.reason === "STORE_UNAVAILABLE")) return own;
  if ("error" in own || !own.response.found) {
    const fingerprint = { source: "digest", ...subscriptionFingerprint(subscription.name) } as const;
    const first = await beginAttempt(deps, { ...request, oldAddress, fingerprint }, caller);
    if ("error" in first || first.response.outcome !== "MISMATCH") return first;
  }
  // With `order: next`, the first subscription has used the sequence number, so an ordered Begin would be STALE.
  return beginAttempt(deps, { ...request, address: ownAddress, ...(order === "next" && { ordering: null }) }, caller);
}

function isUnfinishedMismatch(result: BeginResult): boolean {
  if ("error" in result || result.response.outcome !== "MISMATCH") return false;
  const state = result.response.record?.state;
  return state !== "SUCCEEDED" && state !== "FAILED";
}
