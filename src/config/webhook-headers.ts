/** Where each sender puts an event's signature, id and type. */

import type { EventField, EventIdSource, HmacSettings } from "./webhook-hmac.ts";
import type { WebhookScheme } from "./webhook-secret.ts";

const header = (...names: string[]): EventField => ({ kind: "header", names });
const json = (...names: string[]): EventField => ({ kind: "json", names });

/** Shopify's `X-Shopify-Event-Id` is not an id: all deliveries that one change causes share it, across topics. */
const IDS: Readonly<Record<Exclude<WebhookScheme, "hmac">, EventField>> = {
  standard: header("webhook-id", "svix-id"),
  stripe: json("id"),
  github: header("X-GitHub-Delivery"),
  shopify: header("X-Shopify-Webhook-Id", "Shopify-Webhook-Id"),
  slack: json("event_id"),
  paddle: json("event_id"),
};

const TYPES: Readonly<Record<Exclude<WebhookScheme, "hmac">, EventField>> = {
  standard: json("type"),
  stripe: json("type"),
  github: header("X-GitHub-Event"),
  shopify: header("X-Shopify-Topic", "Shopify-Topic"),
  slack: json("event", "type"),
  paddle: json("event_type"),
};

export function idSourceOf(webhook: SigningSettings): EventIdSource {
  return webhook.scheme === "hmac" ? webhook.hmac.id : IDS[webhook.scheme];
}

export function typeSourceOf(webhook: SigningSettings): EventField {
  return webhook.scheme === "hmac" ? webhook.hmac.type : TYPES[webhook.scheme];
}

/** Lowercase names of the headers that carry a sender's signature or signed timestamp. */
export function signatureHeaders(webhook: SigningSettings): readonly string[] {
  switch (webhook.scheme) {
    case "standard":
      return ["webhook-signature", "webhook-timestamp", "svix-signature", "svix-timestamp"];
    case "github":
      return ["x-hub-signature-256", "x-hub-signature"];
    case "shopify":
      return ["x-shopify-hmac-sha256", "shopify-hmac-sha256"];
    case "slack":
      return ["x-slack-signature", "x-slack-request-timestamp"];
    case "hmac":
      return [webhook.hmac.signature, webhook.hmac.timestamp ?? []].flat().map((name) => name.toLowerCase());
    default:
      return [`${webhook.scheme}-signature`];
  }
}

/** Lowercase names of the headers that carry an event's signature, timestamp, id or type. */
export function senderHeaders(webhook: SigningSettings): readonly string[] {
  const names = [idSourceOf(webhook), typeSourceOf(webhook)].flatMap((one) => (one.kind === "header" ? one.names : []));
  return [...signatureHeaders(webhook), ...names.map((name) => name.toLowerCase())];
}

/** Whether a lowercase name has a prefix that this scheme's sender uses. `hmac` has none. */
export function hasSenderPrefix({ scheme }: SigningSettings, name: string): boolean {
  if (scheme === "standard") return name.startsWith("webhook-") || name.startsWith("svix-");
  return scheme !== "hmac" && name.startsWith(`${scheme}-`, name.startsWith("x-") ? 2 : 0);
}

/** How a sender signs. `endpoint_id` is its id for this endpoint if it signs that too, or empty. */
export type SigningSettings = { readonly endpoint_id: string } & (
  | { readonly scheme: Exclude<WebhookScheme, "hmac">; readonly hmac?: undefined }
  | { readonly scheme: "hmac"; readonly hmac: HmacSettings }
);
