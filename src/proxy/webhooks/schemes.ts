/** How each sender signs: which headers it sends, and which bytes its signatures are about. */
import { createHash } from "node:crypto";
import type { WebhookScheme } from "../../config/webhook-secret.ts";

/** A request as it came; nothing in it is known to be true. */
export interface Delivery {
  /** By their names in small letters. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The raw bytes: a payload that is read and written again has other ones. */
  readonly body: Uint8Array;
}

export interface Signature {
  /** Who could have made it: whoever has the shared secret, or the private key. */
  readonly by: "shared" | "public";
  readonly bytes: Buffer;
  /** What is signed, piece after piece. */
  readonly content: readonly Uint8Array[];
}

/** What a delivery says about itself. */
export interface Claim {
  readonly signatures: readonly Signature[];
  /** When it was sent, s since 1970, as it was written; undefined = the sender does not sign the time. */
  readonly time: string | undefined;
  /** The event's id, where that is signed beside the body; undefined = it is not. */
  readonly id?: string;
}

/** Why a claim cannot be checked. */
export interface NoClaim {
  readonly header: string;
  /** What the header has to look like; undefined = it is missing. */
  readonly form?: string;
}

/** Most signatures that are looked at. Senders send one for each of their secrets, and none has more than a few. */
const SIGNATURES_MAX = 8;
const HEX = /^(?:[0-9a-f]{2})+$/i;

/** Reads the headers of a sender. `endpointId` is what it calls this endpoint, where it signs that too, or empty. */
export function readClaim(scheme: WebhookScheme, delivery: Delivery, endpointId: string): Claim | NoClaim {
  const { body } = delivery;
  switch (scheme) {
    case "standard":
      return readStandard(delivery, endpointId);
    case "stripe":
      return readPairs(delivery, { header: "Stripe-Signature", between: ",", time: "t", signature: "v1", join: "." });
    case "paddle":
      return readPairs(delivery, { header: "Paddle-Signature", between: ";", time: "ts", signature: "h1", join: ":" });
    case "github":
      return readSingle(delivery, "X-Hub-Signature-256", "sha256=", [body]);
    case "slack": {
      const time = headerOf(delivery, "X-Slack-Request-Timestamp");
      if (time === undefined) return { header: "X-Slack-Request-Timestamp" };
      return { ...readSingle(delivery, "X-Slack-Signature", "v0=", [Buffer.from(`v0:${time}:`), body]), time };
    }
    case "shopify": {
      const header =
        delivery.headers["shopify-hmac-sha256"] === undefined ? "X-Shopify-Hmac-Sha256" : "Shopify-Hmac-Sha256";
      const given = headerOf(delivery, header);
      if (given === undefined) return { header };
      const bytes = base64Bytes(given);
      if (bytes === undefined) return { header, form: "base64" };
      return { signatures: [{ by: "shared", bytes, content: [body] }], time: undefined };
    }
  }
}

/** The text of a header; undefined = it is missing or empty. */
export function headerOf({ headers }: Delivery, name: string): string | undefined {
  const value = headers[name.toLowerCase()];
  return (typeof value === "string" ? value : value?.join(",")) || undefined;
}

/** `v1,BASE64 v1a,BASE64 v2a,BASE64`: an HMAC, ed25519, and ed25519 of a digest that covers the endpoint too. */
function readStandard(delivery: Delivery, endpointId: string): Claim | NoClaim {
  const prefix =
    delivery.headers["webhook-signature"] === undefined && delivery.headers["svix-signature"] ? "svix" : "webhook";
  const names = [`${prefix}-signature`, `${prefix}-id`, `${prefix}-timestamp`] as const;
  const [given, id, time] = names.map((name) => headerOf(delivery, name));
  if (given === undefined) return { header: names[0] };
  if (id === undefined) return { header: names[1] };
  if (time === undefined) return { header: names[2] };
  const content = [Buffer.from(`${id}.${time}.`), delivery.body];
  const digest = endpointId === "" ? undefined : digestOf([Buffer.from(`${endpointId}.`), ...content]);
  const signatures = given.split(" ", SIGNATURES_MAX).flatMap((part): Signature[] => {
    const [, version, text = ""] = /^(v1|v1a|v2a),(.+)$/.exec(part) ?? [];
    const bytes = base64Bytes(text);
    if (version === undefined || bytes === undefined) return [];
    if (version === "v1") return [{ by: "shared", bytes, content }];
    if (version === "v1a") return [{ by: "public", bytes, content }];
    return digest === undefined ? [] : [{ by: "public", bytes, content: [digest] }];
  });
  return signatures.length === 0 ? { header: names[0], form: "v1,… in base64" } : { signatures, time, id };
}

interface PairsForm {
  readonly header: string;
  readonly between: string;
  readonly time: string;
  readonly signature: string;
  /** Stands between the time and the body in what is signed. */
  readonly join: string;
}

/** `t=1700000000,v1=HEX,v1=HEX`: a time, and a signature for each secret. */
function readPairs(delivery: Delivery, { header, between, time, signature, join }: PairsForm): Claim | NoClaim {
  const given = headerOf(delivery, header);
  if (given === undefined) return { header };
  const pairs = given
    .split(between, 2 * SIGNATURES_MAX)
    .map((pair) => /^\s*(\w+)=(\S+)\s*$/.exec(pair)?.slice(1) ?? []);
  const valuesOf = (name: string) =>
    pairs.flatMap(([key, value]) => (key === name && value !== undefined ? [value] : []));
  const [sent, another] = valuesOf(time);
  const found = valuesOf(signature).filter((value) => HEX.test(value));
  if (sent === undefined || another !== undefined || found.length === 0) {
    return { header, form: `${time}=…${between}${signature}=… in hex` };
  }
  const content = [Buffer.from(`${sent}${join}`), delivery.body];
  return { signatures: found.map((hex) => ({ by: "shared", bytes: Buffer.from(hex, "hex"), content })), time: sent };
}

/** One signature in hex behind a fixed word. */
function readSingle(
  delivery: Delivery,
  header: string,
  prefix: string,
  content: Signature["content"],
): Claim | NoClaim {
  const given = headerOf(delivery, header);
  if (given === undefined) return { header };
  const hex = given.startsWith(prefix) ? given.slice(prefix.length) : "";
  if (!HEX.test(hex)) return { header, form: `${prefix}… in hex` };
  return { signatures: [{ by: "shared", bytes: Buffer.from(hex, "hex"), content }], time: undefined };
}

/** Undefined = the text is no base64. */
function base64Bytes(text: string): Buffer | undefined {
  return /^[A-Za-z0-9+/]+={0,2}$/.test(text) ? Buffer.from(text, "base64") : undefined;
}

function digestOf(pieces: readonly Uint8Array[]): Buffer {
  const digest = createHash("sha256");
  for (const piece of pieces) digest.update(piece);
  return digest.digest();
}
