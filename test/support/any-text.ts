/** Requests as bytes, with a text of the test's own in any of their fields. */
import * as fc from "fast-check";
import { bytesField, numberField } from "./protobuf.ts";
import { protos } from "./protos.ts";

/** What proto-loader tells of a message's type. */
export interface MessageType {
  readonly name: string;
  readonly field: readonly Field[];
  readonly nestedType: readonly MessageType[];
  readonly options: { readonly mapEntry?: boolean } | null;
}

interface Field {
  readonly name: string;
  readonly number: number;
  readonly label: string;
  readonly type: string;
  /** Name of the message, with or without its package. */
  readonly typeName: string;
}

export interface Rpc {
  readonly path: string;
  readonly streams: boolean;
  readonly request: MessageType;
}

/** Every RPC of every service. */
export function allRpcs(): Rpc[] {
  const { AdminService, IdempotencyService, InboxService, LeaseService, SequenceService } = protos().onceward.v1;
  return [AdminService, IdempotencyService, InboxService, LeaseService, SequenceService].flatMap(({ service }) =>
    Object.values(service).map((method) => {
      const { requestType } = method as unknown as { readonly requestType: { readonly type: MessageType } };
      return { path: method.path, streams: method.requestStream, request: requestType.type };
    }),
  );
}

const messages: Readonly<Record<string, unknown>> = protos().onceward.v1;
const lookup = (name: string) => (messages[name] as { readonly type: MessageType } | undefined)?.type;

/** The type of a member that is a message; undefined = it is none of ours. */
function innerType(typeName: string, owner: MessageType): MessageType | undefined {
  const last = typeName.split(".").at(-1) ?? "";
  return owner.nestedType.find((one) => one.name === last) ?? lookup(last);
}

function isMapEntry(type: MessageType): boolean {
  return type.options?.mapEntry === true;
}

/** A text's field by its path; of a map the text is both name and value. */
export type TextPath = string;

/** Stands for all of them at once. */
export const EVERYWHERE: TextPath = "*";

export function textsOf(type: MessageType, path = ""): TextPath[] {
  return type.field.flatMap((field): TextPath[] => {
    const here = path + field.name;
    if (field.type === "TYPE_STRING") return [here];
    const inner = field.type === "TYPE_MESSAGE" ? innerType(field.typeName, type) : undefined;
    if (inner === undefined) return [];
    return isMapEntry(inner) ? [here] : textsOf(inner, `${here}.`);
  });
}

/** What a request needs so that it is not refused before anybody looks at its texts. */
const NEEDED: Readonly<Record<string, Buffer | string | bigint>> = {
  ...{ address: bytesField(4, "k"), key: "k", resource: "r", leaseId: "l", name: "n", fencingToken: 1n },
  ...{ kind: 1n, resolution: 1n, mode: 1n, stream: "s" },
};
/** Entries of a map that are sent at once, so that many are refused together. */
const ENTRIES = 30;
const REQUEST_BYTES = 2 * 1024 * 1024;

/** A request that is whole, with `text` at `place`; where it is to be everywhere, as much of it as fits. */
export function requestWith(type: MessageType, place: TextPath, text: Buffer): Buffer {
  if (place !== EVERYWHERE) return messageWith(type, place, text, "");
  return messageWith(type, place, text.subarray(0, REQUEST_BYTES / textsOf(type).length), "");
}

function messageWith(type: MessageType, place: TextPath, text: Buffer, path: string): Buffer {
  const fields = type.field.map((field) => {
    const here = path + field.name;
    const isHere = place === here || place === EVERYWHERE;
    const inner = field.type === "TYPE_MESSAGE" ? innerType(field.typeName, type) : undefined;
    if (isHere && field.type === "TYPE_STRING") return bytesField(field.number, text);
    if (isHere && inner !== undefined && isMapEntry(inner)) return Buffer.concat(entriesOf(field, text));
    if (inner === undefined || !(isHere || place.startsWith(`${here}.`))) return neededField(field);
    return bytesField(field.number, messageWith(inner, place, text, `${here}.`));
  });
  return Buffer.concat(fields);
}

/** Their names end at every distance from their beginning, lest one be cut where it does no harm. */
function entriesOf({ number }: Field, text: Buffer): Buffer[] {
  return Array.from({ length: text.length > 1000 ? 1 : ENTRIES }, (_, n) =>
    bytesField(number, bytesField(1, "x".repeat(n), text), bytesField(2, text)),
  );
}

function neededField({ name, number }: Field): Buffer {
  const needed = NEEDED[name];
  if (needed === undefined) return Buffer.alloc(0);
  return typeof needed === "bigint" ? numberField(number, needed) : bytesField(number, needed);
}

/** The halves of 🎉, as the bytes that a careless encoder writes. */
const HALVES = [Buffer.from([0xed, 0xa0, 0xbc]), Buffer.from([0xed, 0xbe, 0x89])];
const OTHER_BYTES = [Buffer.from([0xff]), Buffer.from([0xf0, 0x9f]), Buffer.from([0xc0, 0xaf])];
const CONTROLS = ["\0", "\u001b[2J", "\r\n", "\u0085", "\u202e", "\u2028"];
const LONGEST_BYTES = 1024 * 1024;

const piece = fc
  .oneof(
    fc.constantFrom<Buffer | string>(...HALVES, ...OTHER_BYTES),
    fc.constantFrom<Buffer | string>("🎉", "订", "\ufffd"),
    fc.constantFrom<Buffer | string>(...CONTROLS),
    fc.constantFrom<Buffer | string>("a", " ", "%", "%F0", "[", '{"a":'),
  )
  .map((one) => Buffer.from(one as string));
const mixed = fc.array(piece, { minLength: 1, maxLength: 90 }).map((pieces) => Buffer.concat(pieces));
/** One piece over and over with others amid them: what a search is slow with. */
const longest = fc.record({ one: piece, amid: mixed }).map(({ one, amid }) => {
  const half = Buffer.alloc(LONGEST_BYTES / 2, one);
  return Buffer.concat([half, amid, half]);
});
export const anyText = fc.oneof({ weight: 7, arbitrary: mixed }, { weight: 1, arbitrary: longest });
