/** Verifies that a delivery is authentic and recent. Nothing is looked up or forwarded before that. */
import { createHmac, timingSafeEqual, verify } from "node:crypto";
import { sha256 } from "../../base/sha256.ts";
import type { EpochMs } from "../../base/units.ts";
import type { WebhookSecret } from "../../config/webhook-secret.ts";
import type { TokenLayout } from "../../config/webhook-senders.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { type Delivery, readClaim, type Signature } from "./schemes.ts";
import { presentedToken } from "./token.ts";

/** Why a delivery failed verification. */
export type VerificationFailure =
  | { readonly kind: "unsigned"; readonly header: string }
  | { readonly kind: "malformed"; readonly header: string; readonly form: string; readonly fix?: string }
  | { readonly kind: "wrong_signature" }
  /** `byMs` is the distance between the signed timestamp and now. */
  | { readonly kind: "too_old" | "too_new"; readonly byMs: number };

interface Genuine {
  readonly kind: "genuine";
  /** The event's id, if it is in a signed header. */
  readonly id: string | undefined;
  /** The shared key that verified the signature; undefined for a public key or a token. */
  readonly key: Buffer | undefined;
}

export type Verification = Genuine | VerificationFailure;

/** A timestamp in whole seconds. Extra characters, which a lenient parser would ignore, are rejected. */
const SECONDS = /^[1-9]\d{0,11}$/;
const MILLISECONDS = /^[1-9]\d{12}$/;

export function verifyDelivery(
  webhook: Pick<WebhookSettings, "sender" | "endpoint_id" | "secrets" | "tolerance">,
  delivery: Delivery,
  now: EpochMs,
): Verification {
  const { layout, isCustom } = webhook.sender;
  if (layout.kind === "token") return verifyToken(layout, webhook.secrets, delivery);
  const claim = readClaim(layout, delivery, webhook.endpoint_id);
  if ("header" in claim) {
    const { header, form } = claim;
    return form === undefined ? { kind: "unsigned", header } : { ...claim, kind: "malformed", form };
  }
  const inMs = isCustom && MILLISECONDS.test(claim.time ?? "");
  if (claim.time !== undefined && !inMs && !SECONDS.test(claim.time)) {
    const form = `Unix time in whole seconds${isCustom ? " or milliseconds" : ""}`;
    return { kind: "malformed", header: "The signed timestamp", form };
  }
  const algorithm = layout.kind === "single" ? layout.algorithm : "sha256";
  const matching = matchingSecrets(claim.signatures, webhook.secrets.flatMap(keysOf), algorithm);
  if (matching.length === 0) return { kind: "wrong_signature" };
  const key = matching.find((secret) => secret.kind === "shared")?.key;
  const genuine = { kind: "genuine", id: claim.id, key } as const;
  if (claim.time === undefined) return genuine;
  const byMs = now - Number(claim.time) * (inMs ? 1 : 1000);
  if (Math.abs(byMs) <= webhook.tolerance) return genuine;
  return { kind: byMs > 0 ? "too_old" : "too_new", byMs: Math.abs(byMs) };
}

/**
 * Compares fixed-length digests, and checks every secret even after a match, so that the duration reveals neither a
 * secret's length nor its bytes.
 */
function verifyToken(layout: TokenLayout, secrets: readonly WebhookSecret[], delivery: Delivery): Verification {
  const token = presentedToken(layout, delivery);
  if (token === undefined) return { kind: "unsigned", header: layout.name };
  const digest = sha256(token);
  const matching = secrets.filter((secret) => secret.kind === "shared" && timingSafeEqual(sha256(secret.key), digest));
  return matching.length > 0 ? { kind: "genuine", id: undefined, key: undefined } : { kind: "wrong_signature" };
}

const secretIds = new WeakMap<Buffer, string>();

/** A short hash of a shared key. It is stored with an event to record which key verified it. */
export function secretIdOf(key: Buffer): string {
  const id = secretIds.get(key) ?? sha256(key).toString("base64url", 0, 6);
  secretIds.set(key, id);
  return id;
}

/** The keys that a sender may sign with: the decoded secret, and for some secrets also their text as it is written. */
function keysOf(secret: WebhookSecret): readonly WebhookSecret[] {
  return secret.kind === "shared" && secret.textKey ? [secret, { kind: "shared", key: secret.textKey }] : [secret];
}

/** Compares every signature with every secret, even after a match, so that the duration reveals nothing. */
function matchingSecrets(
  signatures: readonly Signature[],
  secrets: readonly WebhookSecret[],
  algorithm: string,
): WebhookSecret[] {
  return secrets.filter((secret) => {
    let matches = 0;
    // The signatures usually cover the same content, which may be long, so its HMAC is computed once.
    const macs = new Map<Signature["content"], Buffer>();
    for (const { bytes, content } of signatures.filter(({ by }) => by === secret.kind)) {
      if (secret.kind === "public") matches += verify(null, Buffer.concat(content), secret.key, bytes) ? 1 : 0;
      else {
        const expected = macs.get(content) ?? macOf(content, secret.key, algorithm);
        macs.set(content, expected);
        matches += bytes.length === expected.length && timingSafeEqual(bytes, expected) ? 1 : 0;
      }
    }
    return matches > 0;
  });
}

function macOf(content: Signature["content"], key: Buffer, algorithm: string): Buffer {
  const mac = createHmac(algorithm, key);
  for (const piece of content) mac.update(piece);
  return mac.digest();
}
