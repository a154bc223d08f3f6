/**
 * Reads requests as proto3 JSON has them: members by either of their names, 64-bit numbers as text or as integers. A
 * member that a message does not have is a mistake, so that a misspelt `lapsePolicy` does not run anything.
 */
import type { Field } from "../../api/contract-tables.ts";
import { emptyMessage, fieldsOf, snakeCase } from "../../api/table-codec.ts";
import { invalidArgument, OncewardError, type Violation } from "../../base/errors.ts";
import { jsonMistake } from "../../base/json-mistake.ts";
import { nearest } from "../../base/nearest.ts";

/** Most mistakes that are looked for; whoever made more mends these first. */
const VIOLATIONS_MAX = 20;
/** Longest name that is compared with those there are: no field's is half as long. */
const NAME_LENGTH_MAX = 64;
const INTEGER_MAX: Readonly<Record<string, bigint>> = { uint32: 2n ** 32n - 1n, uint64: 2n ** 64n - 1n };
const BASE64 = /^[A-Za-z0-9+/]*$/;

type Message = Record<string, unknown>;

/** Notes what is wrong with the value at a path. */
type Note = (path: string, problem: string) => void;

/**
 * Reads a request into the same object as its bytes of protobuf would give.
 * @throws {OncewardError} INVALID_ARGUMENT that says where the text is no JSON, or names what is wrong.
 */
export function readJsonMessage(type: string, text: string): object {
  const violations: Violation[] = [];
  const message = readMessage(type, parse(text), "", (path, problem) => {
    violations.push({ field: path, problem });
    if (violations.length === VIOLATIONS_MAX) throw invalidArgument(violations);
  });
  if (violations.length > 0) throw invalidArgument(violations);
  return message;
}

function parse(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new OncewardError("INVALID_ARGUMENT", `the body is not valid JSON: ${jsonMistake(text)}`);
  }
  if (isObject(value)) return value;
  throw new OncewardError("INVALID_ARGUMENT", "the body must be a JSON object, {} for a request without fields");
}

/** An empty array counts too, because PHP encodes an empty map as `[]`. */
function isObject(value: unknown): value is Message {
  return typeof value === "object" && value !== null && (!Array.isArray(value) || value.length === 0);
}

function readMessage(type: string, value: unknown, path: string, note: Note): Message {
  const fields = fieldsOf(type);
  const message = emptyMessage(fields);
  if (!isObject(value)) {
    note(path, `must be an object with ${fields.map(({ name }) => name).join(", ")}`);
    return message;
  }
  const given = new Set<Field>();
  for (const [name, member] of Object.entries(value)) {
    const at = path === "" ? name : `${path}.${name}`;
    const field = fields.find((one) => one.name === name || snakeCase(one.name) === name);
    if (field === undefined) note(at, unknownMember(name, fields));
    else if (given.has(field)) note(at, `is set under both of its names: keep ${field.name}`);
    else if (member !== null) setField(message, field, { value: member, path: at, note });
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
  readonly value: unknown;
  readonly path: string;
  readonly note: Note;
}

function setField(message: Message, field: Field, { value, path, note }: Given): void {
  const { name, is, oneof } = field;
  if (is === "map") readMap(message[name] as Message, { value, path, note });
  else if (is === "repeated") {
    if (!Array.isArray(value)) note(path, "must be a list, in [ ]");
    else message[name] = value.map((one, index) => readValue(field, one, `${path}[${index}]`, note));
  } else {
    message[name] = readValue(field, value, path, note);
    if (oneof === undefined) return;
    if (message[oneof] !== undefined) note(path, `cannot be combined with ${message[oneof]}: keep one of them`);
    message[oneof] = name;
  }
}

function readMap(entries: Message, { value, path, note }: Given): void {
  if (!isObject(value)) {
    note(path, 'must be an object of strings, such as {"name":"value"}');
    return;
  }
  for (const [name, one] of Object.entries(value)) {
    if (!name.isWellFormed()) note(path, "has a name that is not valid UTF-8");
    entries[name] = readText(one, `${path}.${name}`, note);
  }
}

function readValue({ type }: Field, value: unknown, path: string, note: Note): unknown {
  if (typeof type !== "string") return readEnum(type, value, path, note);
  if (type === "string") return readText(value, path, note);
  if (type === "bytes") return readBytes(value, path, note);
  if (type === "bool") {
    if (typeof value !== "boolean") note(path, "must be true or false, without quotes");
    return value;
  }
  if (type in INTEGER_MAX) return readInteger(type, value, path, note);
  return readMessage(type, value, path, note);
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
  const text =
    typeof value === "string"
      ? value
          .replace(/[\r\n]/g, "")
          .replaceAll("-", "+")
          .replaceAll("_", "/")
          .replace(/={1,2}$/, "")
      : "?";
  const bytes = Buffer.from(text, "base64");
  const isWhole = BASE64.test(text) && bytes.toString("base64").startsWith(text);
  if (!isWhole) note(path, 'must be base64, such as "Y2hhcmdlZA==" for the text charged');
  return bytes;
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
