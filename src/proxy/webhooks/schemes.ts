/**
 * Reads the signatures of a request, and the bytes that they cover. A layout is a sender's header format: `standard`
 * for Standard Webhooks, `pairs` for a header such as `t=…,v1=…`, and `single` for a header with one signature.
 */
import { createHash } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { PairsLayout, Sender, SingleLayout, TokenLayout } from "../../config/webhook-senders.ts";

/** A request as it was received, before any verification. */
export interface Delivery {
  /** By their lowercase names. */
  readonly headers: Readonly<IncomingHttpHeaders>;
  /** The raw bytes. Parsing and serializing a payload would change them, and break its signature. */
  readonly body: Buffer;
  /** The URL's query, with its `?`. No signature covers it. */
  readonly query?: string;
}

export interface Signature {
  /** Whether it is an HMAC with a shared secret, or is verified with a public key. */
  readonly by: "shared" | "public";
  readonly bytes: Buffer;
  /** The signed bytes, in pieces. */
  readonly content: readonly Uint8Array[];
}

/** What a delivery's signature headers state. It is not verified yet. */
export interface Claim {
  readonly signatures: readonly Signature[];
  /** The signed timestamp as it was written; undefined if the sender does not sign one. */
  readonly time: string | undefined;
  /** The event's id, if it is in a signed header. */
  readonly id?: string;
}

/** A signature header that is missing or malformed. */
export interface NoClaim {
  readonly header: string;
  /** The expected format of the header; undefined if the header is missing. */
  readonly form?: string;
  /** How to fix it, if the cause is known. */
  readonly fix?: string;
}

/** Maximum number of signatures that are checked. A sender includes one for each of its few active secrets. */
const SIGNATURES_MAX = 8;
const HEX = /^(?:[0-9a-f]{2})+$/i;

/** Reads the signature headers of a delivery. */
export function readClaim(
  layout: Exclude<Sender["layout"], TokenLayout>,
  delivery: Delivery,
  endpointId: string,
): Claim | NoClaim {
  switch (layout.kind) {
    case "standard":
      return readStandard(delivery, endpointId);
    case "pairs":
      return readPairs(delivery, layout);
    case "single":
      return readSingle(delivery, layout);
  }
}

/** The value of a header; undefined if it is missing or empty. */
export function headerOf({ headers }: Pick<Delivery, "headers">, name: string): string | undefined {
  const value = headers[name.toLowerCase()];
  return (typeof value === "string" ? value : value?.join(",")) || undefined;
}

/**
 * Reads a Standard Webhooks header such as `v1,BASE64 v1a,BASE64 v2a,BASE64`. `v1` is an HMAC, and `v1a` an ed25519
 * signature. `v2a` is an ed25519 signature of a digest that also covers the endpoint's id.
 */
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

function readPairs(delivery: Delivery, { header, between, time, signature, join }: PairsLayout): Claim | NoClaim {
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

function readSingle(delivery: Delivery, layout: SingleLayout): Claim | NoClaim {
  const { alias, prefix, encoding, signed, timestamp } = layout;
  const header = alias !== undefined && delivery.headers[alias.toLowerCase()] !== undefined ? alias : layout.header;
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

/** Undefined if the string is not base64. */
function base64Bytes(text: string): Buffer | undefined {
  return /^[A-Za-z0-9+/]+={0,2}$/.test(text) ? Buffer.from(text, "base64") : undefined;
}

function digestOf(pieces: readonly Uint8Array[]): Buffer {
  const digest = createHash("sha256");
  for (const piece of pieces) digest.update(piece);
  return digest.digest();
}
