/**
 * The namespace `portal` of a recorded store has what 0.2.0 did not store: a cause checkpoint, the digest of an event's
 * type, and the fingerprint of a guarded body over 1 MiB.
 */
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import type { Serving } from "./builds.ts";
import { type Shop, withShop } from "./shop.ts";

const namespace = "portal";
export const FAILED = { namespace, operation: "POST", key: "failed" };
export const CAUSE = "onceward:cause POST /payments: status 500, TypeError";

const SETTINGS = {
  http_scope: "shared",
  http_namespace: namespace,
  webhooks: [
    { path: "/hooks/crm", namespace, scheme: "token", token: "bearer", secrets: "env:STRIPE", id: "json:/id" },
  ],
  topics: [],
  targets: {},
};

export function withPortal<Result>(serving: Serving, work: (shop: Shop) => Promise<Result>): Promise<Result> {
  return withShop(serving, work, SETTINGS);
}

async function post(url: string, headers: Record<string, string>, body: object): Promise<number> {
  const all = { ...headers, "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", headers: all, body: JSON.stringify(body) });
  await response.arrayBuffer();
  return response.status;
}

/** Sends an event that always has the same id. Returns the response's status. */
export function sendEvent({ proxy }: Shop, type: string): Promise<number> {
  return post(`${proxy}/hooks/crm`, { authorization: `Bearer ${SENDER_SECRETS.stripe}` }, { id: "contact-1", type });
}

/** Sends a large body that starts with `id`, always with the same key. Returns the response's status. */
export function upload({ proxy }: Shop, id: string): Promise<number> {
  return post(`${proxy}/uploads`, { "idempotency-key": "upload-1" }, { id, padding: " ".repeat(1100 * 1024) });
}

export function storePortal(serving: Serving): Promise<void> {
  return withPortal(serving, async (shop) => {
    const { attempt } = await shop.call("IdempotencyService/Begin", { address: FAILED, lapsePolicy: "HOLD" });
    await shop.call("IdempotencyService/Checkpoint", {
      address: FAILED,
      fencingToken: attempt?.fencingToken,
      name: CAUSE,
    });
    const statuses = [await sendEvent(shop, "created"), await upload(shop, "first")];
    if (statuses.some((status) => status !== 200)) throw new Error(`the requests got ${statuses.join(" and ")}`);
  });
}
