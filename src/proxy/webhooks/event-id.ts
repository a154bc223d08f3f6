/** By which id a sender knows an event, however often it delivers it. */
import type { WebhookScheme } from "../../config/webhook-secret.ts";
import type { PointerNames } from "../../config/webhooks.ts";
import { type Payload, textAt } from "./payload.ts";
import { type Delivery, headerOf } from "./schemes.ts";

interface IdPlace {
  /** Headers that hold the id, the first that is there. A delivery without one has lost it on its way. */
  readonly headers?: readonly string[];
  /** Pointer into the payload. Some requests of these senders are no events, and have none. */
  readonly pointer?: PointerNames;
}

/**
 * Shopify's `X-Shopify-Event-Id` is not in the list: deliveries about several things, or of several topics, share it
 * where one change caused them all.
 */
const PLACES: Readonly<Record<WebhookScheme, IdPlace>> = {
  standard: { headers: ["webhook-id"] },
  stripe: { pointer: ["id"] },
  github: { headers: ["X-GitHub-Delivery"] },
  shopify: { headers: ["X-Shopify-Webhook-Id", "Shopify-Webhook-Id"] },
  slack: { pointer: ["event_id"] },
  paddle: { pointer: ["event_id"] },
};

export type EventId =
  | { readonly kind: "known"; readonly id: string }
  /** The request is no event: a command, a ping. */
  | { readonly kind: "none" }
  /** The header in which it should be is not there. */
  | { readonly kind: "missing"; readonly header: string };

/** @param signedId the id that the signature covers, where the sender has it in a header */
export function eventIdOf(
  { scheme, signedId }: { readonly scheme: WebhookScheme; readonly signedId: string | undefined },
  delivery: Delivery,
  payload: Payload | undefined,
): EventId {
  const { headers = [], pointer } = PLACES[scheme];
  const found = signedId ?? (pointer === undefined ? firstOf(headers, delivery) : textAt(payload, pointer));
  if (found !== undefined) return { kind: "known", id: found };
  return pointer === undefined ? { kind: "missing", header: headers[0] ?? "" } : { kind: "none" };
}

/** Whether the id stands in the payload. */
export function isIdInPayload(scheme: WebhookScheme): boolean {
  return PLACES[scheme].pointer !== undefined;
}

function firstOf(names: readonly string[], delivery: Delivery): string | undefined {
  return names.map((name) => headerOf(delivery, name)).find((value) => value !== undefined);
}
