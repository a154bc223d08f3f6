/** Signs a delivery while its body is read, so that the body is never held in memory as a whole. */
import { createHmac } from "node:crypto";
import type { WebhookSecret } from "../../config/webhook-secret.ts";
import type { SigningSettings } from "../../config/webhooks.ts";
import { type RawHeaders, valuesOf } from "../http/headers.ts";
import { SLACK } from "../webhooks/schemes.ts";
import { keysOf, secretIdOf } from "../webhooks/verify.ts";

export interface Signer {
  update(part: Buffer): void;
  /** Call it once, after the whole body. These headers replace those with the same names. */
  headers(): RawHeaders;
}

/** A signature over `before`, the body and `after`. */
interface Recipe {
  readonly before: string;
  readonly after?: string;
  readonly algorithm?: string;
  readonly encoding: "hex" | "base64";
  /** Builds the headers from one signature per key. */
  headers(signatures: readonly string[]): RawHeaders;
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

/** Signs by the Standard Webhooks scheme, once with each secret. */
export function standardSigner(secrets: readonly WebhookSecret[], id: string, nowMs: number): Signer {
  const keys = secrets.flatMap((secret) => (secret.kind === "shared" ? [secret.key] : []));
  return signerOf(standardRecipe(id, secondsOf(nowMs), ["webhook"]), keys);
}

interface Original {
  readonly headers: RawHeaders;
  /** Undefined if the sender signed no timestamp, or signed with a private key. */
  readonly secretId: string | undefined;
}

/**
 * Renews a sender's timestamped signature, with the secret that verified it or else the first one. Returns undefined if
 * the original signature has to stay.
 */
export function senderSigner(
  webhook: SigningSettings,
  secrets: readonly WebhookSecret[],
  { headers, secretId }: Original,
  nowMs: number,
): Signer | undefined {
  if (secretId === undefined) return undefined;
  const keys = secrets.flatMap(keysOf).flatMap((secret) => (secret.kind === "shared" ? [secret.key] : []));
  const key = keys.find((one) => secretIdOf(one) === secretId) ?? keys[0];
  const recipe = senderRecipe(webhook, headers, nowMs);
  return key && recipe && signerOf(recipe, [key]);
}

function senderRecipe(webhook: SigningSettings, original: RawHeaders, nowMs: number): Recipe | undefined {
  const time = secondsOf(nowMs);
  switch (webhook.scheme) {
    case "standard": {
      const prefixes = ["webhook", "svix"].filter((prefix) => valuesOf(original, `${prefix}-signature`).length > 0);
      const [id] = valuesOf(original, `${prefixes[0]}-id`);
      return id === undefined ? undefined : standardRecipe(id, time, prefixes);
    }
    case "stripe":
      return { before: `${time}.`, encoding: "hex", headers: ([mac]) => ["Stripe-Signature", `t=${time},v1=${mac}`] };
    case "paddle":
      return { before: `${time}:`, encoding: "hex", headers: ([mac]) => ["Paddle-Signature", `ts=${time};h1=${mac}`] };
    case "slack":
    case "hmac": {
      const form = webhook.hmac ?? { ...SLACK, algorithm: "sha256" };
      const { signature, prefix, timestamp, algorithm, encoding } = form;
      if (timestamp === undefined) return undefined;
      const inMs = valuesOf(original, timestamp.toLowerCase())[0]?.length === String(nowMs).length;
      const signed = inMs ? String(nowMs) : time;
      const [before = "", after = ""] = form.signed.replaceAll("{timestamp}", signed).split("{body}");
      return { before, after, algorithm, encoding, headers: ([mac]) => [signature, prefix + mac, timestamp, signed] };
    }
    default:
      return undefined;
  }
}

function standardRecipe(id: string, time: string, prefixes: readonly string[]): Recipe {
  return {
    before: `${id}.${time}.`,
    encoding: "base64",
    headers(signatures) {
      const all = signatures.map((signature) => `v1,${signature}`).join(" ");
      return prefixes.flatMap((name) => [`${name}-id`, id, `${name}-timestamp`, time, `${name}-signature`, all]);
    },
  };
}

function signerOf({ before, after = "", algorithm = "sha256", encoding, headers }: Recipe, keys: Buffer[]): Signer {
  const macs = keys.map((key) => createHmac(algorithm, key).update(before));
  return {
    update(part) {
      for (const mac of macs) mac.update(part);
    },
    headers: () => headers(macs.map((mac) => mac.update(after).digest(encoding))),
  };
}

function secondsOf(ms: number): string {
  return String(Math.floor(ms / 1000));
}
