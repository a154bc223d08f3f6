/** What `proto/` declares, as `buf build` writes it in JSON. */

/** A file of a descriptor set. What is empty is left out. */
export interface ProtoFile {
  /** Its path below `proto/`. */
  readonly name: string;
  readonly package: string;
  readonly messageType?: readonly MessageType[];
  readonly service?: readonly { readonly name: string; readonly method: readonly Method[] }[];
  readonly sourceCodeInfo?: { readonly location: readonly Location[] };
}

interface Location {
  readonly path?: readonly number[];
  readonly leadingComments?: string;
}

/** Field numbers in descriptor.proto. A declaration's path has, for each level, one of these and an index. */
export const TAGS = { message: 4, field: 2, nestedEnum: 4, enumValue: 2, service: 6, method: 2 } as const;

/** The comment above a declaration; empty if it has none. */
export function commentAt({ sourceCodeInfo }: ProtoFile, path: readonly number[]): string {
  const location = sourceCodeInfo?.location.find((one) => one.path?.join() === path.join());
  return (location?.leadingComments ?? "").replace(/^ /gm, "").trim();
}

export interface MessageType {
  readonly name: string;
  readonly field?: readonly Field[];
  readonly oneofDecl?: readonly { readonly name: string }[];
  readonly nestedType?: readonly MessageType[];
  readonly enumType?: readonly EnumType[];
  readonly options?: { readonly mapEntry?: boolean };
}

interface EnumType {
  readonly name: string;
  readonly value: readonly { readonly name: string; readonly number: number }[];
}

export interface Field {
  readonly name: string;
  readonly jsonName: string;
  readonly number: number;
  readonly label: string;
  readonly type: string;
  /** The whole name of a message or an enum, with a dot before it. */
  readonly typeName?: string;
  readonly oneofIndex?: number;
  readonly proto3Optional?: boolean;
}

interface Method {
  readonly name: string;
  readonly inputType: string;
  readonly outputType: string;
  readonly clientStreaming?: boolean;
  readonly serverStreaming?: boolean;
}

/** All messages and enums by their whole names, each with a dot before it. */
export interface Types {
  readonly messages: ReadonlyMap<string, MessageType>;
  readonly enums: ReadonlyMap<string, EnumType>;
}

export function typesOf(files: readonly ProtoFile[]): Types {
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

/** Whether a field is a map from text to text. */
export function isTextMap({ typeName }: Field, { messages }: Types): boolean {
  const entry = messages.get(typeName ?? "");
  return entry?.options?.mapEntry === true && entry.field?.every(({ type }) => type === "TYPE_STRING") === true;
}

/** Names of an enum's members, each at the place of its number. */
export function memberNames({ typeName = "" }: Field, { enums }: Types): readonly string[] {
  const members = enums.get(typeName)?.value ?? [];
  if (members.some(({ number }, place) => number !== place)) throw new Error(`${typeName} leaves out a number`);
  return members.map(({ name }) => name);
}

/** The name of a field in JavaScript. Google's own messages have their members as in their files. */
export function propertyName(message: string, { name, jsonName }: Field): string {
  return message.startsWith(".google.protobuf.") ? name : jsonName;
}

/** The property that says which member of a oneof is there. An optional field is a oneof of its own. */
export function oneofName({ jsonName, oneofIndex, proto3Optional }: Field, within: MessageType): string | undefined {
  if (proto3Optional) return `_${jsonName}`;
  const name = oneofIndex === undefined ? undefined : within.oneofDecl?.[oneofIndex]?.name;
  return name?.replace(/_(\w)/g, (_all, letter: string) => letter.toUpperCase());
}
