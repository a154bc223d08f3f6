/** Writes what the TypeScript client knows of the contract: each unary call, its messages as types and as tables. */
import type { ProtoFile } from "./descriptors.ts";

type MessageType = NonNullable<ProtoFile["messageType"]>[number] & {
  readonly oneofDecl?: readonly { readonly name: string }[];
};
type Field = NonNullable<MessageType["field"]>[number];
type EnumType = NonNullable<MessageType["enumType"]>[number];

const PACKAGE = ".onceward.v1.";
const TIMESTAMP = ".google.protobuf.Timestamp";
/** Bytes that people know in hexadecimal. */
const DIGEST = "bodySha256";

/** How a field looks: its type in the table, and in TypeScript. */
interface Look {
  readonly table: string | readonly string[];
  readonly type: string;
}

const SCALARS: Readonly<Record<string, Look>> = {
  TYPE_STRING: { table: "string", type: "string" },
  TYPE_BOOL: { table: "bool", type: "boolean" },
  TYPE_INT32: { table: "int32", type: "number" },
  TYPE_UINT32: { table: "uint32", type: "number" },
  TYPE_UINT64: { table: "uint64", type: "Uint64" },
};

interface Contract {
  readonly messages: ReadonlyMap<string, MessageType>;
  readonly enums: ReadonlyMap<string, EnumType>;
}

/** The file clients/typescript/src/gen/messages.ts. */
export function renderClientMessages(files: readonly ProtoFile[]): string {
  const contract = contractOf(files);
  const rpcs = files.flatMap(({ package: room, service = [] }) =>
    service.flatMap(({ name, method }) =>
      method
        .filter(({ clientStreaming, serverStreaming }) => !clientStreaming && !serverStreaming)
        .map((rpc) => ({ ...rpc, name: `${name}/${rpc.name}`, path: `/${room}.${name}/${rpc.name}` })),
    ),
  );
  const known = rpcs.filter(({ name }) => !name.startsWith("Health/") || name === "Health/Check");
  const wanted = new Set(known.flatMap(({ inputType, outputType }) => [inputType, outputType]));
  const messages = [...reachable(wanted, contract)].sort().map((path) => ({ path, fields: fieldsOf(path, contract) }));
  return `${HEAD}
/** What each call takes and answers, by the names of {@link Messages}. */
export const RPCS = {
${known.map(rowOfRpc).join("")}} as const;

/** Every message as JSON: what a call answers has all members that are not marked as optional. */
export interface Messages {
${messages.map(({ path, fields }) => `  ${nameOf(path)}: {\n${membersOf(fields).join("")}  };\n`).join("")}}

/** Number, name, type and kind of each field, in the order in which an answer has them. */
export const FIELDS: Readonly<Record<keyof Messages, readonly Field[]>> = {
${messages.map(({ path, fields }) => `  ${nameOf(path)}: [${rowsOf(fields)}],\n`).join("")}};
`;
}

interface Rpc {
  readonly name: string;
  readonly path: string;
  readonly inputType: string;
  readonly outputType: string;
}

function rowOfRpc({ name, path, inputType, outputType }: Rpc): string {
  return `  "${name}": ["${path}", "${nameOf(inputType)}", "${nameOf(outputType)}"],\n`;
}

const HEAD = `// Made of proto/ by \`npm run generate\`: what the members mean is said there.

/** A whole number up to 2^64-1 as decimal text. */
export type Uint64 = \`\${bigint}\`;
/** RFC 3339 in UTC. */
export type Instant = \`\${string}T\${string}Z\`;

/**
 * An \`optional\` field is absent unless it was set, to 0 or an empty text too; the member \`oneof\` then names it.
 * A \`map\` goes from text to text.
 */
export type Field = readonly [
  number: number,
  name: string,
  type: string | readonly string[],
  kind?: "repeated" | "map" | "optional",
  oneof?: string,
];
`;

function contractOf(files: readonly ProtoFile[]): Contract {
  const messages = new Map<string, MessageType>();
  const enums = new Map<string, EnumType>();
  const add = (path: string, type: MessageType) => {
    messages.set(path, type);
    for (const one of type.nestedType ?? []) add(`${path}.${one.name}`, one);
    for (const one of type.enumType ?? []) enums.set(`${path}.${one.name}`, one);
  };
  for (const file of files) for (const one of file.messageType ?? []) add(`.${file.package}.${one.name}`, one);
  return { messages, enums };
}

/** The messages and all that lie within them, but for instants, which are text in JSON. */
function reachable(wanted: Set<string>, contract: Contract): Set<string> {
  for (const path of wanted) {
    for (const field of contract.messages.get(path)?.field ?? []) {
      const { type, typeName = "" } = field;
      if (type === "TYPE_MESSAGE" && typeName !== TIMESTAMP && !isMap(field, contract)) wanted.add(typeName);
    }
  }
  return wanted;
}

function isMap({ typeName }: Field, { messages }: Contract): boolean {
  return messages.get(typeName ?? "")?.options?.mapEntry === true;
}

function nameOf(path: string): string {
  const name = path.startsWith(PACKAGE) ? path.slice(PACKAGE.length) : path.slice(path.lastIndexOf(".") + 1);
  return name.replaceAll(".", "");
}

interface Member {
  readonly name: string;
  readonly kind: "one" | "repeated" | "map" | "optional";
  readonly look: Look;
  readonly oneof: string | undefined;
  readonly row: readonly unknown[];
}

/** In the order in which JSON has them: lists, maps, what is always there, and what may be missing. */
function fieldsOf(path: string, contract: Contract): readonly Member[] {
  const message = contract.messages.get(path);
  const members = (message?.field ?? []).map((field): Member => {
    const { number, label, oneofIndex, proto3Optional } = field;
    // Google's own messages have their members as in their files.
    const name = path.startsWith(".google.protobuf.") ? field.name : field.jsonName;
    const oneof = proto3Optional ? `_${name}` : message?.oneofDecl?.[oneofIndex ?? -1]?.name;
    const kind = isMap(field, contract) ? "map" : label === "LABEL_REPEATED" ? "repeated" : oneof ? "optional" : "one";
    const look = kind === "map" ? { table: "string", type: "Record<string, string>" } : lookOf(field, contract);
    const row = [number, name, look.table, ...(kind === "one" ? [] : [kind]), ...(oneof === undefined ? [] : [oneof])];
    return { name, kind, look, oneof, row };
  });
  const place = { repeated: 0, map: 1, one: 2, optional: 3 };
  return members.sort((a, b) => place[a.kind] - place[b.kind]);
}

function lookOf({ type, typeName = "", jsonName }: Field, { enums }: Contract): Look {
  if (typeName === TIMESTAMP) return { table: "instant", type: "Instant | undefined" };
  if (type === "TYPE_MESSAGE") return { table: nameOf(typeName), type: `Messages["${nameOf(typeName)}"] | undefined` };
  if (type === "TYPE_BYTES") return { table: jsonName === DIGEST ? "digest" : "bytes", type: "string" };
  if (type !== "TYPE_ENUM") return SCALARS[type] ?? fail(`no field of the client is of type ${type} yet`);
  const members = enums.get(typeName)?.value ?? [];
  if (members.some(({ number }, place) => number !== place)) fail(`${typeName} leaves out a number`);
  const names = members.map(({ name }) => name);
  return { table: names, type: names.map((name) => JSON.stringify(name)).join(" | ") };
}

function membersOf(fields: readonly Member[]): string[] {
  const oneofs = new Set(fields.flatMap(({ oneof = [] }) => oneof));
  const choices = [...oneofs].map((oneof) => {
    const names = fields.filter((field) => field.oneof === oneof).map(({ name }) => `"${name}"`);
    return member(oneof, names.join(" | "), "?");
  });
  return [...fields.map(memberOf), ...choices];
}

function member(name: string, type: string, mark = ""): string {
  return `    readonly ${name}${mark}: ${type};\n`;
}

function memberOf({ name, kind, look }: Member): string {
  const one = look.type.replace(" | undefined", "");
  if (kind === "repeated") return member(name, `readonly ${/ \| /.test(one) ? `(${one})` : one}[]`);
  // Bytes that are no text have another name.
  if (look.table === "bytes") return member(name, one, "?") + member(`${name}Base64`, one, "?");
  if (kind === "optional") return member(name, one, "?");
  return member(name, look.type);
}

function fail(why: string): never {
  throw new Error(why);
}

function rowsOf(fields: readonly { readonly row: readonly unknown[] }[]): string {
  return fields.map(({ row }) => JSON.stringify(row)).join(", ");
}
