/**
 * Writes the code that reads messages. They look as proto-loader makes them; what goes by tables, such as
 * src/api/table-codec.ts, takes three times as long for one.
 */
import { type Field, isTextMap, memberNames, oneofName, propertyName, type Types } from "./descriptors.ts";
import {
  constantOf,
  type Described,
  type Dialect,
  functionOf,
  isChoice,
  isRepeated,
  literal,
  withParts,
} from "./message-codec.ts";

/** Texts that are mostly the same from message to message. */
const CACHED = new Set([
  ...[".onceward.v1.RecordAddress.namespace", ".onceward.v1.RecordAddress.operation"],
  ...[".onceward.v1.Fingerprint.algorithm", ".onceward.v1.BeginRequest.owner", ".onceward.v1.Result.content_type"],
]);
/** What may hold any bytes as text: by the time of a Complete the effect has run, and no text is a reason to refuse. */
const ANY_TEXT = new Set([".onceward.v1.CompleteRequest.result", ".onceward.v1.CompleteRequest.error"]);

export interface ReadingDialect extends Dialect {
  /** What reads a number of 64 bits, a method of the reader, and its 0. */
  long(message: string, field: Field): { readonly method: string; readonly zero: string };
  /** The function that reads a message of a list. */
  item(message: string): string;
  /** How many items of a list are read. Without it, all are. */
  keptItems?(message: string, field: string): number;
}

/** A field of a message, and all that its code depends on. */
interface Place {
  readonly within: Described;
  readonly field: Field;
  /** The name of the field in JavaScript. */
  readonly name: string;
  readonly types: Types;
  readonly dialect: ReadingDialect;
}

export function renderReaders(roots: readonly string[], types: Types, dialect: ReadingDialect): string {
  const messages = withParts(roots, types);
  const constants = new Set(["const EMPTY: Buffer = Buffer.alloc(0);\n"]);
  const functions = messages.map((within) => {
    const places = within.fields.map((field) => {
      return { within, field, name: propertyName(within.path, field), types, dialect };
    });
    for (const place of places) constants.add(constantFor(place));
    return readerOf(within.path, places, dialect);
  });
  const header = dialect.header(messages.map(({ path }) => path));
  return [header, [...constants].join(""), ...functions, ...roots.map(dialect.root)].join("\n");
}

/** What has to be there before the field can be read; mostly nothing. */
function constantFor({ within, field, types }: Place): string {
  const whole = `${within.path}.${field.name}`;
  if (CACHED.has(whole)) return `const ${constantOf(whole)} = new CachedString();\n`;
  if (field.type !== "TYPE_ENUM") return "";
  return `const ${constantOf(field.typeName ?? "")} = ${JSON.stringify(memberNames(field, types))} as const;\n`;
}

function readerOf(path: string, places: readonly Place[], dialect: ReadingDialect): string {
  const type = dialect.typeOf(path);
  const always = places.filter(({ within, field }) => oneofName(field, within.type) === undefined);
  const empty = literal(
    always.map((place) => `${place.name}: ${emptyOf(place)}`),
    "  ",
  );
  const others = always.map(({ name }) => `${name}: message.${name}`);
  const cases = places.map((place) => {
    return `      case ${place.field.number}:\n        ${readingOf(place, others)}\n        break;\n`;
  });
  const isHolding = always.some(
    ({ field, types }) => field.type === "TYPE_MESSAGE" && !isTextMap(field, types) && !isRepeated(field),
  );
  return `function ${functionOf(path)}(reader: ProtobufReader, into?: ${type} | null): ${type} {
  ${places.some(({ field }) => isChoice(field)) ? "let" : "const"} message: ${type} = into ?? ${empty};
${isHolding ? "  let outer = 0;\n" : ""}  for (;;) {
    switch (reader.next()) {
      case 0:
        return message;
${cases.join("")}      default:
        reader.skip();
    }
  }
}
`;
}

/** `others` are the members of a message that is made anew when its oneof changes. */
function readingOf(place: Place, others: readonly string[]): string {
  const { within, field, name, types, dialect } = place;
  const value = readOf(place);
  if (isTextMap(field, types)) return `${value};`;
  if (isRepeated(field)) {
    const push = `message.${name}.push(${value});`;
    const kept = dialect.keptItems?.(within.path.slice(1), name);
    return kept === undefined ? push : `if (message.${name}.length < ${kept}) ${push}\n        else reader.skip();`;
  }
  const oneof = oneofName(field, within.type);
  if (field.type === "TYPE_MESSAGE" && oneof === undefined) return messageWithin(place);
  if (oneof === undefined) return `message.${name} = ${value};`;
  if (!isChoice(field)) return `message.${name} = ${value};\n        message.${oneof} = "${name}";`;
  return `message = ${literal([...others, `${oneof}: "${name}"`, `${name}: ${value}`], "        ")};`;
}

/** What `ProtobufReader.message` does, without a call that is another one each time: that takes 4 % of a Begin. */
function messageWithin({ within, field, name }: Place): string {
  const inErrors = ANY_TEXT.has(`${within.path}.${field.name}`) ? "" : `, "${field.name}"`;
  return `outer = reader.enter();
        message.${name} = ${functionOf(field.typeName ?? "")}(reader, message.${name});
        reader.leave(outer${inErrors});`;
}

function readOf({ within, field, name, types, dialect }: Place): string {
  const whole = `${within.path}.${field.name}`;
  const inErrors = ANY_TEXT.has(whole) ? [] : [`"${field.name}"`];
  const call = (method: string, ...given: readonly string[]) => `reader.${method}(${given.join(", ")})`;
  if (isTextMap(field, types)) return call("mapEntry", `message.${name}`, ...inErrors);
  const type = field.typeName ?? "";
  switch (field.type) {
    case "TYPE_MESSAGE":
      if (isRepeated(field)) return call("message", dialect.item(type));
      return call("message", functionOf(type), `message.${name}`, ...inErrors);
    case "TYPE_ENUM":
      return call("member", constantOf(type));
    case "TYPE_STRING":
      return CACHED.has(whole) ? call("cachedText", constantOf(whole), ...inErrors) : call("text", ...inErrors);
    case "TYPE_BYTES":
      return call("bytes");
    case "TYPE_BOOL":
      return call("boolean");
    case "TYPE_INT32":
      return call("int32");
    case "TYPE_UINT32":
      return call("uint32");
    default:
      return call(dialect.long(within.path, field).method);
  }
}

/** What a field holds that was not sent. */
function emptyOf({ within, field, types, dialect }: Place): string {
  // Without a prototype: a caller may name an entry as it likes.
  if (isTextMap(field, types)) return "Object.create(null)";
  if (isRepeated(field)) return "[]";
  switch (field.type) {
    case "TYPE_MESSAGE":
      return "null";
    case "TYPE_ENUM":
      return JSON.stringify(memberNames(field, types)[0]);
    case "TYPE_STRING":
      return '""';
    case "TYPE_BYTES":
      return "EMPTY";
    case "TYPE_BOOL":
      return "false";
    case "TYPE_INT32":
    case "TYPE_UINT32":
      return "0";
    default:
      return dialect.long(within.path, field).zero;
  }
}
