/**
 * Reads requests as proto3 JSON has them: members by either of their names, 64-bit numbers as text or as integers. A
 * member that a message does not have is a mistake, so that a misspelt `lapsePolicy` does not run anything.
 */
import type { Field } from "../../api/contract-tables.ts";
import { keptItems } from "../../api/list-limits.ts";
import { MAP_NAMES_MAX } from "../../api/protobuf-reader.ts";
import { emptyMessage, fieldsOf, snakeCase } from "../../api/table-codec.ts";
import { invalidArgument, OncewardError, type Violation } from "../../base/errors.ts";
import { jsonMistake } from "../../base/json-mistake.ts";
import { nearest } from "../../base/nearest.ts";
import { RawJson } from "../../base/raw-json.ts";

/** Most mistakes that are looked for; whoever made more mends these first. */
const VIOLATIONS_MAX = 20;
/** Longest name that is compared with those there are: no field's is half as long. */
const NAME_LENGTH_MAX = 64;
const INTEGER_MAX: Readonly<Record<string, bigint>> = { uint32: 2n ** 32n - 1n, uint64: 2n ** 64n - 1n };
const BASE64 = /^[\w+/-]*$/;

type Message = Record<string, unknown>;

/** Notes what is wrong with the value at a path. */
type Note = (path: string, problem: string) => void;

/**
 * Reads a request into the same object as its bytes of protobuf would give. Only the values of known fields are built.
 * @throws {OncewardError} INVALID_ARGUMENT that says where the text is no JSON, or names what is wrong.
 */
export function readJsonMessage(type: string, body: Buffer): object {
  const violations: Violation[] = [];
  const message = readMessage(type, parse(body), "", (path, problem) => {
    violations.push({ field: path, problem });
    if (violations.length === VIOLATIONS_MAX) throw invalidArgument(violations);
  });
  if (violations.length > 0) throw invalidArgument(violations);
  return message;
}

function parse(body: Buffer): RawJson {
  const value = RawJson.of(body);
  if (value === undefined) {
    throw new OncewardError("INVALID_ARGUMENT", `the body is not valid JSON: ${jsonMistake(body.toString())}`);
  }
  if (isObject(value)) return value;
  throw new OncewardError("INVALID_ARGUMENT", "the body must be a JSON object, {} for a request without fields");
}

/** An empty array counts too, because PHP encodes an empty map as `[]`. */
function isObject(value: RawJson): boolean {
  return value.kind === "object" || (value.kind === "array" && value.items().next().done === true);
}

function readMessage(type: string, value: RawJson, path: string, note: Note): Message {
  const fields = fieldsOf(type);
  const message = emptyMessage(fields);
  if (!isObject(value)) {
    note(path, `must be an object with ${fields.map(({ name }) => name).join(", ")}`);
    return message;
  }
  // Of two properties with the same name, the last counts. More names than this are enough to reject the request.
  const members = new Map<string, RawJson>();
  for (const [name, member] of value.properties()) {
    if (members.set(name, member).size === fields.length + VIOLATIONS_MAX) break;
  }
  const given = new Set<Field>();
  for (const [name, member] of members) {
    const at = path === "" ? name : `${path}.${name}`;
    const field = fields.find((one) => one.name === name || snakeCase(one.name) === name);
    if (field === undefined) note(at, unknownMember(name, fields));
    else if (given.has(field)) note(at, `is set under both of its names: keep ${field.name}`);
    else if (member.kind !== "null") setField(message, type, field, { value: member, path: at, note });
    if (field !== undefined) given.add(field);
  }
  return message;
}

function unknownMember(name: string, fields: readonly Field[]): string {
  const names = fields.map((field) => field.name);
  const meant = nearest(name.slice(0, NAME_LENGTH_MAX), names);
  if (meant !== undefined) return `is unknown: did you mean ${meant}?`;
  return names.length === 0
    ? "is unknown: this message has no fields"
    : `is unknown: valid fields are ${names.join(", ")}`;
}

interface Given {
  readonly value: RawJson;
  readonly path: string;
  readonly note: Note;
}

function setField(message: Message, type: string, field: Field, { value, path, note }: Given): void {
  const { name, is, oneof } = field;
  if (is === "map") readMap(message[name] as Message, { value, path, note });
  else if (is === "repeated") {
    if (value.kind !== "array") note(path, "must be a list, in [ ]");
    const items = value.items().take(keptItems(type, name));
    message[name] = Array.from(items, (one, index) => readValue(field, one, `${path}[${index}]`, note));
  } else {
    message[name] = readValue(field, value, path, note);
    if (oneof === undefined) return;
    if (message[oneof] !== undefined) note(path, `cannot be combined with ${message[oneof]}: keep one of them`);
    message[oneof] = name;
  }
}

function readMap(entries: Message, { value, path, note }: Given): void {
  if (!isObject(value)) note(path, 'must be an object of strings, such as {"name":"value"}');
  let names = 0;
  for (const [name, one] of value.properties()) {
    if (!(name in entries) && ++names > MAP_NAMES_MAX) return;
    if (!name.isWellFormed()) note(path, "has a name that is not valid UTF-8");
    entries[name] = readText(one.scalar(), `${path}.${name}`, note);
  }
}

function readValue({ type }: Field, json: RawJson, path: string, note: Note): unknown {
  const value = json.scalar();
  if (typeof type !== "string") return readEnum(type, value, path, note);
  if (type === "string") return readText(value, path, note);
  if (type === "bytes") return readBytes(value, path, note);
  if (type === "bool") {
    if (typeof value !== "boolean") note(path, "must be true or false, without quotes");
    return value;
  }
  if (type in INTEGER_MAX) return readInteger(type, value, path, note);
  return readMessage(type, json, path, note);
}

function readText(value: unknown, path: string, note: Note): string {
  if (typeof value !== "string") note(path, 'must be a string, in "quotes"');
  else if (!value.isWellFormed()) note(path, "is not valid UTF-8");
  return String(value);
}

function readEnum(names: readonly string[], value: unknown, path: string, note: Note): string | undefined {
  const found = typeof value === "number" ? names[value] : names.find((name) => name === value);
  if (found !== undefined) return found;
  const [, ...choices] = names; // the first stands for none
  const meant = typeof value === "string" ? nearest(value.slice(0, NAME_LENGTH_MAX), choices) : undefined;
  note(path, `must be ${choices.join(" or ")}${meant === undefined ? "" : `: write ${meant}`}`);
  return undefined;
}

/**
 * Accepts both base64 alphabets, optional padding, and the line breaks that encoders such as Ruby's add. Anything else
 * is rejected, because plain text would be garbled.
 */
function readBytes(value: unknown, path: string, note: Note): Buffer {
  const text = withoutLineBreaks(typeof value === "string" ? value : "?").replace(/={1,2}$/, "");
  const bytes = Buffer.from(text, "base64");
  // An incomplete last group of four digits must have no bits left over.
  const groups = Math.floor(text.length / 4);
  const rest = text
    .slice(4 * groups)
    .replaceAll("+", "-")
    .replaceAll("/", "_");
  const isWhole = BASE64.test(text) && bytes.toString("base64url", 3 * groups) === rest;
  if (!isWhole) note(path, 'must be base64, such as "Y2hhcmdlZA==" for the text charged');
  return bytes;
}

/** `replace` would build a piece of a string for each line break. */
function withoutLineBreaks(text: string): string {
  return /[\r\n]/.test(text) ? text.split(/[\r\n]+/).join("") : text;
}

/** 64 bits become decimal text, as everywhere in messages. */
function readInteger(type: string, value: unknown, path: string, note: Note): string | number {
  const max = INTEGER_MAX[type] ?? 0n;
  if (typeof value === "number" && value > Number.MAX_SAFE_INTEGER) {
    note(path, 'is too large for a JSON number, which would be rounded: send it as a string, in "quotes"');
    return 0;
  }
  const isWhole = typeof value === "number" ? Number.isInteger(value) && value >= 0 : /^\d{1,20}$/.test(String(value));
  const number = isWhole ? BigInt(value as number | string) : -1n;
  if (number < 0n || number > max) note(path, `must be a whole number from 0 to ${max}`);
  return type === "uint64" ? String(number) : Number(number);
}
