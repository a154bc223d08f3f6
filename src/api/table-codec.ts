/**
 * Reads and writes any message of the contract, by the tables that are made of `proto/`. Messages look as proto-loader
 * makes them, which a test holds; proto-loader itself would keep everybody waiting at the first of them. What is asked
 * for all the time has code of its own in `codec/`.
 */

import type { Field } from "./contract-tables.ts";
import { MESSAGES } from "./gen/messages.ts";
import { noteInvalidUtf8 } from "./invalid-utf8.ts";
import { keptItems } from "./list-limits.ts";
import { ProtobufReader } from "./protobuf-reader.ts";
import { type Integer, messageBytes, ProtobufWriter } from "./protobuf-writer.ts";

type Message = Record<string, unknown>;

interface Scalar {
  /** The value of a field that was not sent. */
  readonly absent: unknown;
  read(reader: ProtobufReader, name: string): unknown;
  write(field: number, value: unknown): void;
}

/** By the names of the contract's fields. */
const SNAKE_CASE = new Map<string, string>();
/** Writing is synchronous, so one is enough. */
const out = new ProtobufWriter();
const writeInteger = (field: number, value: unknown) => out.presentInteger(field, value as Integer);

const SCALARS: Readonly<Record<string, Scalar>> = {
  string: {
    absent: "",
    read: (reader, name) => reader.text(name),
    write: (field, value) => out.presentText(field, value as string),
  },
  bytes: {
    absent: Buffer.alloc(0),
    read: (reader) => reader.bytes(),
    write: (field, value) => out.presentBytes(field, value as Buffer),
  },
  bool: { absent: false, read: (reader) => reader.boolean(), write: writeInteger },
  int32: { absent: 0, read: (reader) => reader.int32(), write: writeInteger },
  uint32: { absent: 0, read: (reader) => reader.uint32(), write: writeInteger },
  int64: { absent: "0", read: (reader) => reader.int64(), write: writeInteger },
  uint64: { absent: "0", read: (reader) => reader.uint64(), write: writeInteger },
};

/** @throws when the bytes are no such message. */
export function readMessage(type: string, bytes: Buffer): object {
  const reader = new ProtobufReader(bytes);
  const message = readFields(reader, type);
  noteInvalidUtf8(message, reader.invalidUtf8());
  return message;
}

export function writeMessage(type: string, message: object): Buffer {
  out.begin();
  writeFields(fieldsOf(type), message as Message);
  return messageBytes(out.take());
}

/** @throws when the contract has no such message. */
export function fieldsOf(type: string): readonly Field[] {
  const fields = MESSAGES[type];
  if (fields === undefined) throw new Error(`there is no table of ${type}`);
  return fields;
}

function readFields(reader: ProtobufReader, type: string, into?: Message | null): Message {
  const fields = fieldsOf(type);
  const message = into ?? emptyMessage(fields);
  while (reader.next() !== 0) {
    const field = fields.find(({ number }) => number === reader.field);
    if (field === undefined) reader.skip();
    else if (field.is !== "repeated") readField(reader, field, message);
    else readItems(reader, field, message[field.name] as unknown[], keptItems(type, field.name));
  }
  return message;
}

/** A message of which nothing was sent. */
export function emptyMessage(fields: readonly Field[]): Message {
  const message: Message = {};
  for (const field of fields) if (field.oneof === undefined) message[field.name] = absent(field);
  return message;
}

function absent({ type, is }: Field): unknown {
  if (is === "repeated") return [];
  // Without a prototype: a caller may name an entry as it likes.
  if (is === "map") return Object.create(null);
  return typeof type === "string" ? (SCALARS[type]?.absent ?? null) : type[0];
}

function readField(reader: ProtobufReader, field: Field, message: Message): void {
  const { name, is, oneof } = field;
  if (is === "map") reader.mapEntry(message[name] as Record<string, string>, snakeCase(name));
  else {
    message[name] = readValue(reader, field, message[name] as Message | undefined);
    if (oneof === undefined || message[oneof] === name) return;
    // The member that came last is the one that counts.
    delete message[message[oneof] as string];
    message[oneof] = name;
  }
}

function readItems(reader: ProtobufReader, field: Field, list: unknown[], kept: number): void {
  const readItem = () => {
    if (list.length < kept) list.push(readValue(reader, field));
    else reader.skip();
  };
  if (mayBePacked(field.type)) reader.numbers(readItem);
  else readItem();
}

/** Repeated enums, booleans and integers may arrive packed into one field. */
function mayBePacked(type: Field["type"]): boolean {
  return typeof type !== "string" || SCALARS[type]?.write === writeInteger;
}

/** `before` is what an earlier piece of a message within held. */
function readValue(reader: ProtobufReader, { name, type }: Field, before?: Message | null): unknown {
  if (typeof type !== "string") return reader.member(type);
  const scalar = SCALARS[type];
  if (scalar !== undefined) return scalar.read(reader, snakeCase(name));
  return reader.message((within, into) => readFields(within, type, into), before, snakeCase(name));
}

/** The name of a field in the proto files, by which errors name it too. */
export function snakeCase(name: string): string {
  return SNAKE_CASE.getOrInsertComputed(name, () => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
}

function writeFields(fields: readonly Field[], message: Message): void {
  for (const field of fields) {
    const value = message[field.name];
    if (value === undefined || value === null) continue;
    if (field.is === "map") out.map(field.number, value as Readonly<Record<string, string>>);
    else if (field.is === "repeated") for (const one of value as readonly unknown[]) writeValue(field, one);
    else if (field.oneof !== undefined || value !== absent(field)) writeValue(field, value);
  }
}

function writeValue({ number, type }: Field, value: unknown): void {
  if (typeof type !== "string") writeInteger(number, typeof value === "string" ? type.indexOf(value) : value);
  else if (type in SCALARS) SCALARS[type]?.write(number, value);
  else {
    const start = out.open(number);
    writeFields(fieldsOf(type), value as Message);
    out.close(start);
  }
}
