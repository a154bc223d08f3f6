/** How each sender signs: which headers it sends, and which bytes its signatures are about. */
import { createHash } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { SigningSettings } from "../../config/webhook-headers.ts";
import type { HmacSettings } from "../../config/webhook-hmac.ts";

/** A request as it came; nothing in it is known to be true. */
export interface Delivery {
  /** By their names in small letters. */
  readonly headers: Readonly<IncomingHttpHeaders>;
  /** The raw bytes: a payload that is read and written again has other ones. */
  readonly body: Buffer;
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
  /** When it was sent, as it was written; undefined = the sender does not sign the time. */
  readonly time: string | undefined;
  /** The event's id, where that is signed beside the body; undefined = it is not. */
  readonly id?: string;
}

/** Why a claim cannot be checked. */
export interface NoClaim {
  readonly header: string;
  /** What the header has to look like; undefined = it is missing. */
  readonly form?: string;
  /** How to fix it, if the cause is known. */
  readonly fix?: string;
}

/** Most signatures that are looked at. Senders send one for each of their secrets, and none has more than a few. */
const SIGNATURES_MAX = 8;
const HEX = /^(?:[0-9a-f]{2})+$/i;

/** One signature in one header. */
export type SingleForm = Omit<HmacSettings, "algorithm" | "id" | "type">;

export const GITHUB: SingleForm = {
  signature: "X-Hub-Signature-256",
  prefix: "sha256=",
  encoding: "hex",
  signed: "{body}",
  timestamp: undefined,
};
export const SLACK: SingleForm = {
  signature: "X-Slack-Signature",
  prefix: "v0=",
  encoding: "hex",
  signed: "v0:{timestamp}:{body}",
  timestamp: "X-Slack-Request-Timestamp",
};
export const SHOPIFY = { prefix: "", encoding: "base64", signed: "{body}", timestamp: undefined } as const;

/** Reads the signature headers of a delivery. */
export function readClaim(webhook: SigningSettings, delivery: Delivery): Claim | NoClaim {
  switch (webhook.scheme) {
    case "standard":
      return readStandard(delivery, webhook.endpoint_id);
    case "stripe":
      return readPairs(delivery, { header: "Stripe-Signature", between: ",", time: "t", signature: "v1", join: "." });
    case "paddle":
      return readPairs(delivery, { header: "Paddle-Signature", between: ";", time: "ts", signature: "h1", join: ":" });
    case "github":
      return readSingle(delivery, GITHUB);
    case "slack":
      return readSingle(delivery, SLACK);
    case "shopify": {
      const prefix = delivery.headers["shopify-hmac-sha256"] === undefined ? "X-" : "";
      return readSingle(delivery, { ...SHOPIFY, signature: `${prefix}Shopify-Hmac-Sha256` });
    }
    case "hmac":
      return readSingle(delivery, webhook.hmac);
  }
}

/** The text of a header; undefined = it is missing or empty. */
export function headerOf({ headers }: Pick<Delivery, "headers">, name: string): string | undefined {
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
  if (signatures.length > 0) return { signatures, time, id };
  const malformed = { header: names[0], form: "v1,… in base64" };
  if (endpointId !== "" || !given.includes("v2a,")) return malformed;
  return { ...malformed, fix: "To verify v2a signatures, set endpoint_id to the sender's id for this endpoint." };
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

function readSingle(delivery: Delivery, form: SingleForm): Claim | NoClaim {
  const { signature: header, prefix, encoding, signed, timestamp } = form;
  const time = timestamp && headerOf(delivery, timestamp);
  if (timestamp !== undefined && time === undefined) return { header: timestamp };
  const given = headerOf(delivery, header);
  if (given === undefined) return { header };
  const decode = encoding === "hex" ? hexBytes : base64Bytes;
  const bytes = given.startsWith(prefix) ? decode(given.slice(prefix.length)) : undefined;
  if (bytes === undefined) return { header, form: prefix === "" ? encoding : `${prefix}… in ${encoding}` };
  const content = signed.split(/(\{body\}|\{timestamp\})/).map((part) => {
    if (part === "{body}") return delivery.body;
    return Buffer.from(part === "{timestamp}" ? (time ?? "") : part);
  });
  return { signatures: [{ by: "shared", bytes, content }], time };
}

function hexBytes(text: string): Buffer | undefined {
  return HEX.test(text) ? Buffer.from(text, "hex") : undefined;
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
