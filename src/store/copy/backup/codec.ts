/** The items in a backup's frames. An item is its code (1 byte), then its fields. */
import { NAMESPACE_PATTERN } from "../../../base/limits.ts";
import { SLOT_COUNT } from "../../../base/units.ts";
import type { ByteWriter } from "../../format/byte-writer.ts";
import { unpackHead } from "../../format/event-head.ts";
import { ByteReader } from "../../format/sections.ts";
import type { Item } from "../items.ts";

interface Field<Value> {
  write(out: ByteWriter, value: Value): void;
  /** Throws if the value is invalid. Lengths are checked against the payload, and nothing is allocated by them. */
  read(from: ByteReader): Value;
}

function checked<Value, Narrow extends Value = Value>(field: Field<Value>, isValid: (value: Value) => boolean) {
  const read = (from: ByteReader) => {
    const value = field.read(from);
    if (!isValid(value)) throw new RangeError("an invalid value");
    return value as Narrow; // checked above
  };
  return { write: field.write, read } satisfies Field<Narrow>;
}

const NUMBER: Field<number> = {
  write: (out, value) => out.uint64(BigInt(value)),
  read: (from) => Number(from.uint64()),
};
const BYTES: Field<Buffer> = {
  write(out, value) {
    out.number(value.length, 4);
    out.bytes(value);
  },
  read: (from) => from.take(from.number(4)),
};
const TEXT: Field<string> = {
  write: (out, value) => out.textWithLength(value, 2),
  read: (from) => from.text(from.number(2)),
};
const SHORT: Field<number> = { write: (out, value) => out.number(value, 2), read: (from) => from.number(2) };
const WORDS: Field<readonly string[]> = {
  write: (out, value) => TEXT.write(out, value.join(" ")),
  read: (from) => TEXT.read(from).split(" ").filter(Boolean),
};

const matching = <Text extends string>(pattern: RegExp) => checked<string, Text>(TEXT, (text) => pattern.test(text));
const ID = matching(/^[\w-]{32}$/);
const SLOT = checked<number, Of<"record">["slot"]>(SHORT, (value) => value < SLOT_COUNT);
const AMOUNT = checked(NUMBER, Number.isSafeInteger);
const SOURCE = { namespace: matching(NAMESPACE_PATTERN), source: TEXT };
const SOURCE_COUNTS = {
  ...SOURCE,
  targets: WORDS,
  arrival: AMOUNT,
  backlogBytes: AMOUNT,
  backlogEntries: AMOUNT,
  keptBytes: AMOUNT,
  keptEvents: AMOUNT,
  keepMs: AMOUNT,
  keepBytes: AMOUNT,
};

/** A backup is a full copy, so it has no removals. */
export type BackupItem = Exclude<Item, { kind: "removal" }>;
type Of<Kind> = Extract<Item, { kind: Kind }>;
type Fields<Kind> = { readonly [Name in Exclude<keyof Of<Kind>, "kind">]: Field<Of<Kind>[Name]> };

/** Codes, and the order of fields, are part of the file format and must never change. */
const LAYOUTS: { readonly [Kind in BackupItem["kind"]]: readonly [code: number, fields: Fields<Kind>] } = {
  record: [1, { slot: SLOT, id: ID, bytes: BYTES, body: BYTES }],
  stream: [2, { id: ID, bytes: BYTES }],
  source: [3, SOURCE_COUNTS],
  event: [4, { ...SOURCE, head: checked(BYTES, (head) => unpackHead(head) !== undefined) }],
  // The upload id becomes a file name.
  chunk: [5, { ...SOURCE, uploadId: matching(/^[\w-]{22}$/), index: SHORT, bytes: BYTES }],
  entry: [
    6,
    {
      ...SOURCE,
      target: matching(/^[!-~]+$/),
      entry: matching(/^[\w-]{32}[0-9a-f]{28}[\w-]{32}[\w.-]*$/),
      state: matching<Of<"entry">["state"]>(/^(due|behind|dead)$/),
    },
  ],
  row: [7, { index: matching<Of<"row">["index"]>(/^[a-z]+:[\w.*-]*$/), row: TEXT }],
  pause: [8, { ...SOURCE_COUNTS, paused: WORDS }],
};

const CODECS = Object.entries(LAYOUTS).map(([kind, [code, fields]]) => {
  return { kind, code, fields: Object.entries(fields) as [string, Field<unknown>][] }; // LAYOUTS pairs the types
});
const BY_KIND = new Map(CODECS.map((codec) => [codec.kind, codec]));
const BY_CODE = new Map(CODECS.map((codec) => [codec.code, codec]));

export function writeItem(out: ByteWriter, item: Item): void {
  const codec = BY_KIND.get(item.kind);
  if (codec === undefined) throw new Error(`a backup cannot hold a ${item.kind}`);
  out.byte(codec.code);
  for (const [name, field] of codec.fields) field.write(out, Reflect.get(item, name));
}

/** The items share the payload's memory. Throws if the payload is not a list of at most `max` valid items. */
export function readItems(payload: Buffer, max = Infinity): BackupItem[] {
  const from = new ByteReader(payload, 0);
  const items: BackupItem[] = [];
  while (!from.isAtEnd) {
    if (items.length === max) throw new RangeError(`more than ${max} items`);
    const code = from.number(1);
    const codec = BY_CODE.get(code);
    if (codec === undefined) throw new RangeError(`data of kind ${code}, which needs a newer onceward`);
    const item: Record<string, unknown> = { kind: codec.kind };
    for (const [name, field] of codec.fields) item[name] = field.read(from);
    items.push(item as unknown as BackupItem); // LAYOUTS has every field of its kind
  }
  return items;
}
