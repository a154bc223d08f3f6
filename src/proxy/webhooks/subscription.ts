/**
 * Begins an event once per subscription. The first subscription uses the plain event id as its key, so that existing
 * records and `onceward forget <id>` keep working. The others find its fingerprint there and use a key of their own.
 */
import type { WebhookSettings } from "../../config/webhooks.ts";
import { subscriptionFingerprint } from "../../domain/fingerprint.ts";
import type { RecordAddresses } from "../../domain/inbox/records.ts";
import { typeFingerprint } from "../../domain/inbox/type-digest.ts";
import { type AttemptRequest, type BeginResult, beginAttempt, getRecord } from "../../service/attempt.ts";
import type { Caller } from "../../service/caller.ts";
import { policies, type ServiceDeps } from "../../service/context.ts";

interface EventRequest extends Pick<AttemptRequest, "waitMs" | "leaseMs" | "ordering" | "queued"> {
  readonly event: RecordAddresses;
  /** Compared with the record if it is the digest of an event type. */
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
    const type = typeFingerprint(digest);
    return beginAttempt(
      deps,
      { ...request, oldAddress, fingerprint: type ? { source: "digest", ...type } : null },
      caller,
    );
  }
  const ownAddress = { ...address, key: subscription.key };
  const failsOpen = policies(deps, address).fail_open && address.stream === "" && options.queued === undefined;
  // Check the subscription's own key first: after Release or Forget the plain id accepts any fingerprint.
  const own = await getRecord(deps, ownAddress, caller, failsOpen || options.queued ? 0 : undefined);
  if ("error" in own && !(failsOpen && own.error.reason === "STORE_UNAVAILABLE")) return own;
  if ("error" in own || !own.response.found) {
    const fingerprint = { source: "digest", ...subscriptionFingerprint(subscription.name) } as const;
    const first = await beginAttempt(deps, { ...request, oldAddress, fingerprint }, caller);
    if ("error" in first || first.response.outcome !== "MISMATCH") return first;
  }
  // Under `next` the first subscription has used the sequence number, so an ordered Begin would be STALE.
  return beginAttempt(deps, { ...request, address: ownAddress, ...(order === "next" && { ordering: null }) }, caller);
}
