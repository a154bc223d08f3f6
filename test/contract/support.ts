/** The namespace `support` of a recorded store has what 0.1.0 did not store: a paused queue and an erased record. */
import type { Serving } from "./builds.ts";
import { REFUNDS, WHO, withShop } from "./shop.ts";

const { namespace, source } = REFUNDS;
export const ERASED = { namespace, operation: "charge", key: "erased" };

export function storeSupport(serving: Serving): Promise<void> {
  return withShop(serving, async ({ call }) => {
    const event = { key: "paused", contentType: "application/json", body: JSON.stringify({ id: "paused" }) };
    await call("InboxService/Enqueue", { namespace, topic: source, ...event });
    await call("InboxService/PauseQueue", { ...REFUNDS, ...WHO });

    const { attempt } = await call("IdempotencyService/Begin", { address: ERASED, fingerprint: { json: "100" } });
    const held = { address: ERASED, fencingToken: attempt?.fencingToken };
    await call("IdempotencyService/Complete", { ...held, kind: "SUCCEEDED", result: { body: "personal data" } });
    await call("AdminService/Erase", { address: ERASED, ...WHO });
  });
}
