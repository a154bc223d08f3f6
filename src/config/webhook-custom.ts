/** Settings that describe a sender without a built-in scheme. */
import { optional } from "./http-routes.ts";
import { inputSchema } from "./input-schema.ts";
import { type FieldValues, setting } from "./setting.ts";
import { oneOf } from "./values.ts";
import { parseHeaderField, parsePayloadField } from "./webhook-fields.ts";
import type { EventField, EventIdSource, Sender } from "./webhook-senders.ts";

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

export function hmacSender({ signature, id, type, ...layout }: FieldValues<ReturnType<typeof hmacFields>>): Sender {
  return {
    layout: { kind: "single", header: signature, ...layout },
    id,
    type,
    waitMs: 2000,
    secretName: "the sender's signing secret",
    headerPrefixes: [""],
    isCustom: true,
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
