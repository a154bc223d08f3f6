/** Where each sender puts an event's id, type and subscription. */
import { sha256 } from "../../base/sha256.ts";
import type { EventIdSource } from "../../config/webhook-hmac.ts";
import type { WebhookScheme } from "../../config/webhook-secret.ts";
import type { SigningSettings } from "../../config/webhooks.ts";
import { type Payload, textAt } from "./payload.ts";
import { type Delivery, headerOf } from "./schemes.ts";

type Field = Extract<EventIdSource, { names: unknown }>;

const header = (...names: string[]): Field => ({ kind: "header", names });
const json = (...names: string[]): Field => ({ kind: "json", names });

/** Shopify's `X-Shopify-Event-Id` is not an id: all deliveries that one change causes share it, across topics. */
const IDS: Readonly<Record<Exclude<WebhookScheme, "hmac">, Field>> = {
  standard: header("webhook-id", "svix-id"),
  stripe: json("id"),
  github: header("X-GitHub-Delivery"),
  shopify: header("X-Shopify-Webhook-Id", "Shopify-Webhook-Id"),
  slack: json("event_id"),
  paddle: json("event_id"),
};

const TYPES: Readonly<Record<WebhookScheme, Field>> = {
  standard: json("type"),
  stripe: json("type"),
  github: header("X-GitHub-Event"),
  shopify: header("X-Shopify-Topic", "Shopify-Topic"),
  slack: json("event", "type"),
  paddle: json("event_type"),
  hmac: json("type"),
};

export function idSourceOf(webhook: SigningSettings): EventIdSource {
  return webhook.scheme === "hmac" ? webhook.hmac.id : IDS[webhook.scheme];
}

export function eventIdOf(source: EventIdSource, delivery: Delivery, payload: Payload | undefined): string | undefined {
  if ("names" in source) return readField(source, delivery, payload);
  return source.kind === "body" ? `sha256:${sha256(delivery.body).toString("hex")}` : undefined;
}

/** The event's id, if the sender puts it in a header. */
export function idInHeaders(webhook: SigningSettings, headers: Delivery["headers"]): string | undefined {
  const source = idSourceOf(webhook);
  return source.kind === "header" ? readField(source, { headers }, undefined) : undefined;
}

/** The name that the `events` setting is compared with. */
export function eventTypeOf(
  scheme: WebhookScheme,
  delivery: Delivery,
  payload: Payload | undefined,
): string | undefined {
  return readField(TYPES[scheme], delivery, payload);
}

/** Distinguishes the copies of an event that a sender delivers under one id to several endpoints or apps. */
export function subscriptionOf(
  scheme: WebhookScheme,
  delivery: Delivery,
  payload: Payload | undefined,
): string | undefined {
  if (scheme === "stripe") return textAt(payload, ["api_version"]);
  if (scheme === "slack") return textAt(payload, ["api_app_id"]);
  const isApp = scheme === "github" && headerOf(delivery, "X-GitHub-Hook-Installation-Target-Type") === "integration";
  return isApp ? headerOf(delivery, "X-GitHub-Hook-Installation-Target-ID") : undefined;
}

function readField(
  { kind, names }: Field,
  delivery: Pick<Delivery, "headers">,
  payload: Payload | undefined,
): string | undefined {
  if (kind === "json") return textAt(payload, names);
  return names.map((name) => headerOf(delivery, name)).find((value) => value !== undefined);
}
