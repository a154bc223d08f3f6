/**
 * Converts between proto3 JSON, which the console sends and receives, and the TypeScript client's messages. These have
 * their default values filled in, bytes as text or as `…Base64`, and digests in hex. Also runs in the browser.
 */
import { FIELDS, type Field, type Messages } from "../../../clients/typescript/src/gen/messages.ts";

type Json = Record<string, unknown>;

const DEFAULTS: Readonly<Json> = { string: "", digest: "", bool: false, uint64: "0", uint32: 0, int32: 0 };
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function fromProtoJson<Name extends keyof Messages>(name: Name, json: unknown): Messages[Name] {
  const given: Json = Object(json);
  const members = FIELDS[name].flatMap((field) => readField(field, given[field[1]] ?? undefined));
  return Object.fromEntries(members) as unknown as Messages[Name]; // FIELDS and Messages are generated together
}

function readField([, name, type, kind]: Field, value: unknown): [string, unknown][] {
  if (kind === "repeated") return [[name, ((value ?? []) as unknown[]).map((one) => readValue(type, one))]];
  if (kind === "map") return [[name, value ?? {}]];
  if (kind === "optional" && value === undefined) return [];
  if (type !== "bytes") return [[name, readValue(type, value)]];
  const bytes = fromBase64(String(value ?? ""));
  try {
    return [[name, UTF8.decode(bytes)]];
  } catch {
    return [[`${name}Base64`, value]];
  }
}

function readValue(type: Field[2], value: unknown): unknown {
  if (typeof type !== "string") return value ?? type[0];
  if (value === undefined) return DEFAULTS[type];
  if (type === "digest") return Array.from(fromBase64(String(value)), hexByte).join("");
  return isMessage(type) ? fromProtoJson(type, value) : value;
}

export function toProtoJson(name: keyof Messages, message: unknown): Json {
  const given: Json = Object(message);
  const members = FIELDS[name].flatMap(([, field, type, kind]): [string, unknown][] => {
    const encoded = type === "bytes" ? given[`${field}Base64`] : undefined;
    if (typeof encoded === "string") return [[field, encoded]];
    const value = given[field];
    if (value === undefined || value === null) return [];
    if (kind === "repeated") return [[field, (value as unknown[]).map((one) => writeValue(type, one))]];
    return [[field, kind === "map" ? value : writeValue(type, value)]];
  });
  return Object.fromEntries(members);
}

function writeValue(type: Field[2], value: unknown): unknown {
  if (type === "uint64") return String(value);
  if (type === "bytes") return toBase64(value instanceof Uint8Array ? value : new TextEncoder().encode(String(value)));
  if (type === "digest") {
    return toBase64(Uint8Array.from(String(value).match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)));
  }
  return isMessage(type) ? toProtoJson(type, value) : value;
}

function isMessage(type: Field[2]): type is keyof Messages {
  return typeof type === "string" && type in FIELDS;
}

export function hexByte(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
