/** Handshakes are requests with which a sender checks an endpoint. They are verified, but not recorded or queued. */
import { createHmac } from "node:crypto";
import type { ServerResponse } from "node:http";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { readPayload, textAt } from "./payload.ts";
import { type Delivery, headerOf } from "./schemes.ts";

/** Maximum size of Slack's URL check, bytes. It has three short fields. */
const SLACK_CHECK_BYTES_MAX = 4096;

/** Recognizes the handshakes that carry an id, and would otherwise be taken for events. */
export function isHandshake(webhook: WebhookSettings, delivery: Delivery, type: string | undefined): boolean {
  return challengeOf(webhook, delivery) !== undefined || (webhook.handshakes?.includes(type ?? "") ?? false);
}

/**
 * Responds to a handshake if no upstream is configured. Returns false, and sends nothing, if only the user's service
 * can compute the response.
 * @param key the shared key that verified the request
 */
export function respondToHandshake(
  response: ServerResponse,
  webhook: WebhookSettings,
  delivery: Delivery,
  key: Buffer | undefined,
): boolean {
  const challenge = challengeOf(webhook, delivery);
  if (challenge !== undefined && key !== undefined) {
    // Endpoint verification in Standard Webhooks: an HMAC of the challenge under a derived key.
    const derived = createHmac("sha256", key).update("wev-v1").digest();
    const proof = createHmac("sha256", derived).update(challenge).digest("base64");
    response.writeHead(204, { "webhook-challenge-response": `v1,${proof}` }).end();
    return true;
  }
  if (webhook.scheme !== "slack" || delivery.body.length > SLACK_CHECK_BYTES_MAX) return false;
  const payload = readPayload(delivery.body);
  if (textAt(payload, ["type"]) !== "url_verification") return false;
  response.writeHead(200, { "content-type": "text/plain; charset=utf-8" }).end(textAt(payload, ["challenge"]));
  return true;
}

function challengeOf({ scheme }: WebhookSettings, delivery: Delivery): string | undefined {
  return scheme === "standard" ? headerOf(delivery, "webhook-challenge") : undefined;
}
