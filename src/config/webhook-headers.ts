/** The request headers that belong to each webhook scheme. */
import type { SigningSettings } from "./webhooks.ts";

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

/** Lowercase names of the headers that an `hmac` path reads, except for the signature. */
export function hmacHeaders({ hmac }: SigningSettings): readonly string[] {
  const names = hmac === undefined ? [] : [hmac.timestamp ?? [], hmac.id.kind === "header" ? hmac.id.names : []];
  return names.flat().map((name) => name.toLowerCase());
}

/** Whether a lowercase name has a prefix that this scheme's sender uses. `hmac` has none. */
export function hasSenderPrefix({ scheme }: SigningSettings, name: string): boolean {
  if (scheme === "standard") return name.startsWith("webhook-") || name.startsWith("svix-");
  return scheme !== "hmac" && name.startsWith(`${scheme}-`, name.startsWith("x-") ? 2 : 0);
}
