/** Messages as some proxies and hand-made encoders send them: a part of them here, the rest there. */

import type { Field } from "../../src/api/contract-tables.ts";
import { MESSAGES } from "../../src/api/gen/messages.ts";
import { bytesField, numberField } from "./protobuf.ts";

const LENGTH = 2;

/** A field as it was sent. */
interface Sent {
  readonly number: number;
  readonly bytes: Buffer;
  /** What stands behind its length; undefined = it is a number. */
  readonly content: Buffer | undefined;
}

function varintAt(bytes: Buffer, start: number): { readonly value: number; readonly end: number } {
  let [value, at] = [0, start];
  for (let scale = 1; ; scale *= 128) {
    const byte = bytes[at++] ?? 0;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return { value, end: at };
  }
}

/** The fields of a message that has numbers and lengths only, as all of ours. */
function fieldsIn(bytes: Buffer): Sent[] {
  const fields: Sent[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = varintAt(bytes, at);
    const number = varintAt(bytes, tag.end);
    const isLong = tag.value % 8 === LENGTH;
    const end = isLong ? number.end + number.value : number.end;
    const content = isLong ? bytes.subarray(number.end, end) : undefined;
    fields.push({ number: Math.floor(tag.value / 8), bytes: bytes.subarray(at, end), content });
    at = end;
  }
  return fields;
}

/**
 * The same message in other bytes: messages within come in several pieces, with other fields in between, and what may
 * be there once only has come before with another value. `random` is below the number it is given.
 */
export function inPieces(type: string, bytes: Buffer, random: (below: number) => number): Buffer {
  const table = MESSAGES[type] ?? [];
  const earlier: Buffer[] = [];
  const queues = new Map<number, Buffer[]>();
  for (const sent of fieldsIn(bytes)) {
    const field = table.find(({ number }) => number === sent.number);
    const pieces = field === undefined ? [sent.bytes] : piecesOf(field, sent, random);
    if (field !== undefined && random(2) === 0) earlier.push(...overruled(field, table));
    queues.set(sent.number, [...(queues.get(sent.number) ?? []), ...pieces]);
  }
  const all = earlier;
  while (queues.size > 0) {
    const numbers = [...queues.keys()];
    const number = numbers[random(numbers.length)] ?? 0;
    const queue = queues.get(number) ?? [];
    all.push(...queue.splice(0, 1));
    if (queue.length === 0) queues.delete(number);
  }
  return Buffer.concat(all);
}

function isWithin({ type, is }: Field): boolean {
  return is === undefined && typeof type === "string" && type.includes(".");
}

function piecesOf(field: Field, { number, bytes, content }: Sent, random: (below: number) => number): Buffer[] {
  if (content === undefined || typeof field.type !== "string" || !field.type.includes(".")) return [bytes];
  const within = inPieces(field.type, content, random);
  if (field.is === "repeated") return [bytesField(number, within)];
  const pieces: Buffer[][] = [[]];
  for (const one of fieldsIn(within)) {
    if (random(3) === 0) pieces.push([]);
    pieces.at(-1)?.push(one.bytes);
  }
  return pieces.map((parts) => bytesField(number, ...parts));
}

/** Fields whose value is gone once this one has come. */
function overruled(field: Field, table: readonly Field[]): Buffer[] {
  const others =
    field.oneof === undefined ? [] : table.filter(({ oneof, name }) => oneof === field.oneof && name !== field.name);
  const gone = others.map(({ number }) => bytesField(number));
  if (field.is !== undefined || isWithin(field)) return gone;
  const isText = field.type === "string" || field.type === "bytes";
  return [...gone, isText ? bytesField(field.number, "of before") : numberField(field.number, 1n)];
}
