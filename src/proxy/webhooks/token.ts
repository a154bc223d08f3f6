/**
 * For senders that present a secret token instead of a signature: finds the token in a request, removes it before the
 * inbox stores the request, and adds it again for the upstream.
 */
import { unescape as percentDecode } from "node:querystring";
import { passwordOf, type WebhookSecret } from "../../config/webhook-secret.ts";
import type { TokenLayout } from "../../config/webhook-senders.ts";
import type { EventRequest } from "../../domain/inbox/event.ts";
import { decompress } from "../http/content.ts";
import { headersByName, inPairs, type RawHeaders } from "../http/headers.ts";
import type { Problem } from "../http/problem.ts";
import { type Delivery, headerOf } from "./schemes.ts";

/** The secret part of a header value such as `Token abc…`. */
const WITHOUT_PREFIX = /\S{16,}$/;

/**
 * A body is searched in overlapping pieces, so that it is not copied as a whole. The overlap is longer than a token
 * with all its characters escaped, so no copy is missed between two pieces.
 */
const PIECE_BYTES = 64 * 1024;
const OVERLAP_BYTES = 32 * 1024;

/** A request as the inbox stores it. */
export interface StoredRequest {
  readonly request: EventRequest;
  readonly body: Buffer;
  /** Whether a token in the body was overwritten. */
  readonly isMasked?: boolean;
}

/** The token that a request presents, if any. */
export function presentedToken({ location, name }: TokenLayout, delivery: Delivery): Buffer | undefined {
  if (location === "query") {
    const parameter = parametersOf(delivery.query ?? "").find((one) => isNamed(one, name));
    // Form decoding is not used, because it turns `+` into a space. Users often paste base64 tokens into URLs
    // unescaped.
    const value = percentDecode(parameter?.replace(/^[^=]*=?/, "") ?? "");
    return value === "" ? undefined : Buffer.from(value);
  }
  const value = headerOf(delivery, name);
  if (location === "header") return value === undefined ? undefined : Buffer.from(value);
  const [, scheme, credentials = ""] = /^(\w+) +(\S+)$/.exec(value ?? "") ?? [];
  if (scheme?.toLowerCase() !== location) return undefined;
  return Buffer.from(credentials, location === "basic" ? "base64" : "utf8");
}

/** The value of `WWW-Authenticate`. Some senders send their Basic credentials only after they have received it. */
export function challengeFor({ location }: TokenLayout): string | undefined {
  if (location === "basic") return 'Basic realm="onceward"';
  return location === "bearer" ? 'Bearer realm="onceward"' : undefined;
}

/** The parts of the secrets that must stay hidden, with Basic credentials also in base64. */
export function secretParts({ location }: TokenLayout, secrets: readonly WebhookSecret[]): readonly string[] {
  return textsOf(secrets).flatMap((text) =>
    location === "basic" ? [passwordOf(text), btoa(text).replace(/=+$/, "")] : [WITHOUT_PREFIX.exec(text)?.[0] ?? text],
  );
}

/** Whether `text` contains the token of a verified request. */
export function repeatsToken(layout: TokenLayout, delivery: Delivery, text: string): boolean {
  const key = presentedToken(layout, delivery);
  return key !== undefined && patternOf(secretParts(layout, [{ kind: "shared", key }])).test(text);
}

/** A query, with its `?`, without the parameter that carries the token and without any that `copies` matches. */
export function queryWithoutToken({ location, name }: TokenLayout, query: string, copies?: RegExp): string {
  const isSecret = (parameter: string) =>
    (location === "query" && isNamed(parameter, name)) || (copies !== undefined && parameter.search(copies) >= 0);
  const kept = parametersOf(query).filter((parameter) => !isSecret(parameter));
  return kept.length === 0 ? "" : `?${kept.join("&")}`;
}

/**
 * Returns the request without the token, and overwrites any copy of it in the body with asterisks. All headers and the
 * body are searched for the token's value, because proxies repeat the URL in headers of any name, and some senders
 * repeat the token in the payload. A compressed body that contains a copy is returned decompressed.
 */
export function removeToken(
  layout: TokenLayout,
  secrets: readonly WebhookSecret[],
  { request, body }: StoredRequest,
  maxBytes: number,
): StoredRequest | Problem {
  const plain = decompress(headersByName(request.headers), body, maxBytes);
  if ("name" in plain) return plain;
  const copies = patternOf(secretParts(layout, secrets));
  const isMasked = mask(plain, copies);
  const dropped = layout.location === "query" ? [] : [layout.name.toLowerCase()];
  if (isMasked && plain !== body) dropped.push("content-encoding");
  const headers = inPairs(request.headers)
    .filter(([name, value]) => !dropped.includes(name.toLowerCase()) && value.search(copies) < 0)
    .flat();
  const query = queryWithoutToken(layout, request.query, copies);
  return { request: { ...request, query, headers }, body: isMasked ? plain : body, isMasked };
}

/** Matches the strings with any of their characters escaped for JSON or a URL. Encoders differ in which they escape. */
function patternOf(texts: readonly string[]): RegExp {
  const spellings = (character: string) => {
    const hex = character.charCodeAt(0).toString(16);
    const backslashes = /["/\\]/.test(character) ? "\\\\{0,3}" : "";
    const escaped = `(?:\\\\{1,2}u00|%(?:25)?)${hex[0]}[${hex[1]}${hex[1]?.toUpperCase()}]`;
    return `(?:${escaped}|${backslashes}\\x${hex}${character === " " ? "|\\+" : ""})`;
  };
  // During a rotation, one secret may be the start of the other.
  const longestFirst = texts.toSorted((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((text) => [...text].map(spellings).join("")).join("|"), "g");
}

/** Overwrites each match in place. Returns whether there was one. */
function mask(body: Buffer, pattern: RegExp): boolean {
  let hasMatch = false;
  for (let offset = 0; offset < body.length; offset += PIECE_BYTES) {
    for (const { 0: copy, index } of body
      .toString("latin1", offset, offset + PIECE_BYTES + OVERLAP_BYTES)
      .matchAll(pattern)) {
      body.fill("*", offset + index, offset + index + copy.length);
      hasMatch = true;
    }
  }
  return hasMatch;
}

/**
 * Adds the first configured secret to a request, as the sender would. During a rotation, the upstream knows that one.
 */
export function restoreToken(
  { location, name }: TokenLayout,
  secrets: readonly WebhookSecret[],
  query: string,
): { readonly headers: RawHeaders; readonly query: string } {
  const [text = ""] = textsOf(secrets);
  if (location === "query")
    return { headers: [], query: `${query}${query ? "&" : "?"}${name}=${encodeURIComponent(text)}` };
  const value = { header: text, bearer: `Bearer ${text}`, basic: `Basic ${btoa(text)}` }[location];
  return { headers: [name, value], query };
}

function textsOf(secrets: readonly WebhookSecret[]): readonly string[] {
  return secrets.flatMap((secret) => (secret.kind === "shared" ? [secret.key.toString()] : []));
}

function parametersOf(query: string): readonly string[] {
  return query.length > 1 ? query.slice(1).split("&") : [];
}

function isNamed(parameter: string, name: string): boolean {
  return percentDecode(parameter.replace(/=.*/s, "")) === name;
}
