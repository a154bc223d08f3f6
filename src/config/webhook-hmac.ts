/** Settings of the `hmac` scheme, which describe how a sender without a built-in scheme signs its webhooks. */
import type { JsonPointer } from "../base/json-pointer.ts";
import { optional } from "./http-routes.ts";
import { inputSchema } from "./input-schema.ts";
import { setting } from "./setting.ts";
import { oneOf } from "./values.ts";
import { parseHeaderField, parsePayloadField } from "./webhook-fields.ts";

export type EventField =
  /** The first of these headers that is present. */
  | { readonly kind: "header"; readonly names: readonly string[] }
  | { readonly kind: "json"; readonly names: JsonPointer };

/** Where an event's id comes from. `body` is the body's digest; `none` turns deduplication off. */
export type EventIdSource = EventField | { readonly kind: "body" | "none" };

export interface HmacSettings {
  /** Name of the signature header. */
  readonly signature: string;
  readonly prefix: string;
  readonly algorithm: "sha1" | "sha256" | "sha512";
  readonly encoding: "hex" | "base64";
  /** Template of the signed bytes, with `{body}` and optionally `{timestamp}`. */
  readonly signed: string;
  /** Name of the timestamp header, if the sender has one. */
  readonly timestamp: string | undefined;
  readonly id: EventIdSource;
  readonly type: EventField;
}

export function hmacFields() {
  return {
    signature: setting(inputSchema(parseHeaderField), "", "Header that carries the signature."),
    prefix: setting(inputSchema(untrimmed), "", "Text before the signature in that header."),
    algorithm: setting(oneOf(["sha256", "sha1", "sha512"]), "sha256", "Hash function of the HMAC."),
    encoding: setting(oneOf(["hex", "base64"]), "hex", "Encoding of the signature."),
    signed: setting(inputSchema(parseTemplate), "{body}", "Template of the signed bytes."),
    timestamp: setting(optional(inputSchema(parseHeaderField)), "", "Header that carries the signed timestamp."),
    id: setting(inputSchema(parseIdSource), "", "Source of the event id."),
    type: setting(inputSchema(parseEventField), "json:/type", "Source of the event type."),
  };
}

/** Whitespace is significant in a prefix such as `HMAC ` and in a template that ends with a newline. */
function untrimmed(_trimmed: string, given: unknown): string {
  return String(given);
}

function parseTemplate(_trimmed: string, given: unknown): string {
  const template = String(given);
  const [unknown] = /\{(?!body\}|timestamp\})[^{}]*\}/.exec(template) ?? [];
  if (unknown !== undefined) {
    throw new Error(`${unknown} is unknown: use {body} and {timestamp}, and write a method or URL literally`);
  }
  if (!template.includes("{body}")) throw new Error("must contain {body}, or anyone could change the payload");
  return template;
}

function parseIdSource(text: string): EventIdSource {
  const kind = text.toLowerCase();
  if (kind === "body" || kind === "none") return { kind };
  if (/^(header|json):/.test(kind)) return parseEventField(text);
  throw new Error("must be header:NAME, json:/POINTER, body (deduplicate by content) or none (only verify)");
}

function parseEventField(text: string): EventField {
  if (/^header:/i.test(text)) return { kind: "header", names: [parseHeaderField(text)] };
  return { kind: "json", names: parsePayloadField(text) };
}
