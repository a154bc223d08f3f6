/** Reads an event's id, type and subscription. */
import { sha256 } from "../../base/sha256.ts";
import type { SigningSettings } from "../../config/webhook-headers.ts";
import { idSourceOf, typeSourceOf } from "../../config/webhook-headers.ts";
import type { EventField, EventIdSource } from "../../config/webhook-hmac.ts";
import type { WebhookScheme } from "../../config/webhook-secret.ts";
import { type Payload, textAt } from "./payload.ts";
import { type Delivery, headerOf } from "./schemes.ts";

export function eventIdOf(source: EventIdSource, delivery: Delivery, payload: Payload | undefined): string | undefined {
  if ("names" in source) return readField(source, delivery, payload);
  return source.kind === "body" ? `sha256:${sha256(delivery.body).toString("hex")}` : undefined;
}

/** The event's id, if the sender puts it in a header. */
export function idInHeaders(webhook: SigningSettings, headers: Delivery["headers"]): string | undefined {
  const source = idSourceOf(webhook);
  return source.kind === "header" ? readField(source, { headers }, undefined) : undefined;
}

/** The name that `events` and `handshakes` are compared with. */
export function eventTypeOf(
  webhook: SigningSettings,
  delivery: Delivery,
  payload: Payload | undefined,
): string | undefined {
  return readField(typeSourceOf(webhook), delivery, payload);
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
  { kind, names }: EventField,
  delivery: Pick<Delivery, "headers">,
  payload: Payload | undefined,
): string | undefined {
  if (kind === "json") return textAt(payload, names);
  return names.map((name) => headerOf(delivery, name)).find((value) => value !== undefined);
}
