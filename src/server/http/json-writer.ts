/** Writes answers as proto3 JSON has them: without zero values, 64-bit numbers as text, instants in RFC 3339. */
import type { Field } from "../../api/contract-tables.ts";
import type { Timestamp } from "../../api/gen/google/protobuf/Timestamp.ts";
import { fieldsOf, readMessage } from "../../api/table-codec.ts";
import { utcText } from "../../base/clock.ts";

type Json = Record<string, unknown>;

/** A message within another, as `google.protobuf.Any` holds it. */
export interface PackedMessage {
  readonly type_url: string;
  readonly value: Buffer;
}

/** What each kind of value is when it is left out. */
const ZERO: Readonly<Record<string, unknown>> = {
  string: "",
  bytes: "",
  bool: false,
  int32: 0,
  uint32: 0,
  int64: "0",
  uint64: "0",
};

/** Makes what `JSON.stringify` writes a message from. */
export function toJson(type: string, message: object): unknown {
  switch (type) {
    case "google.protobuf.Timestamp": {
      const { seconds, nanos } = message as Timestamp;
      return `${utcText(Number(seconds))}${fraction(Number(nanos))}Z`;
    }
    case "google.protobuf.Duration": {
      const { seconds, nanos } = message as Timestamp;
      return `${seconds}${fraction(Number(nanos))}s`;
    }
    case "google.protobuf.Any":
      return { "@type": (message as PackedMessage).type_url, ...(unpackedJson(message as PackedMessage) as Json) };
    default:
      return fieldsToJson(type, message as Json);
  }
}

function fieldsToJson(type: string, message: Json): Json {
  const json: Json = {};
  for (const field of fieldsOf(type)) {
    const value = message[field.name];
    if (value === undefined || value === null) continue;
    const written = field.is === undefined ? toValue(field, value) : toMany(field, value);
    if (written !== undefined && (field.oneof !== undefined || written !== zeroOf(field))) json[field.name] = written;
  }
  return json;
}

/** The name of the type of a message within another. */
export function packedType({ type_url: url }: PackedMessage): string {
  return url.slice(url.lastIndexOf("/") + 1);
}

/** The message within another, as {@link toJson} has it. */
export function unpackedJson(packed: PackedMessage): unknown {
  const type = packedType(packed);
  return toJson(type, readMessage(type, packed.value));
}

/** Undefined = there are none. */
function toMany(field: Field, value: unknown): unknown {
  if (field.is === "map") return Object.keys(value as object).length === 0 ? undefined : value;
  const list = value as readonly unknown[];
  return list.length === 0 ? undefined : list.map((one) => toValue(field, one));
}

function toValue({ type }: Field, value: unknown): unknown {
  if (typeof type !== "string") return typeof value === "number" ? (type[value] ?? value) : value;
  if (type === "bytes") return Buffer.from(value as Uint8Array).toString("base64");
  if (type === "int64" || type === "uint64") return String(value);
  return type in ZERO ? value : toJson(type, value as object);
}

function zeroOf({ type }: Field): unknown {
  return typeof type === "string" ? ZERO[type] : type[0];
}

/** Three digits, six or nine, as many as it takes. */
function fraction(nanos: number): string {
  const digits = String(nanos).padStart(9, "0");
  return nanos === 0 ? "" : `.${digits.replace(/(000){1,2}$/, "")}`;
}
