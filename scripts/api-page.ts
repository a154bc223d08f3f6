/** Generates docs/reference/api.md from the comments in `proto/` and the roles in `src/service/rpcs.ts`. */
import { RPCS } from "../src/service/rpcs.ts";
import { commentAt, type Field, isTextMap, type ProtoFile, TAGS, typesOf } from "./support/descriptors.ts";
import { code, type Row, table } from "./support/markdown.ts";

const PACKAGE = "onceward.v1";
const ROLES: Readonly<Record<string, Readonly<Record<string, { readonly role: string }>>>> = RPCS;

/** The RPCs of IdempotencyService whose fields the page lists, each with the page that explains its outcomes. */
const MAIN_RPCS = {
  Begin: "[Record lifecycle](lifecycle.md#outcomes-of-begin) says what to do on each outcome.",
  Complete: "[Record lifecycle](lifecycle.md#complete) says when each outcome is returned.",
  Get: "[Record lifecycle](lifecycle.md) shows how a record changes its state.",
};
/** The other messages whose fields the page lists. Any further type links to its proto file. */
const SHARED_MESSAGES = ["RecordAddress", "Fingerprint", "Attempt", "Result", "Record"];
const LISTED_MESSAGES = [...Object.keys(MAIN_RPCS).flatMap(messagesOf), ...SHARED_MESSAGES];

interface Rpc {
  readonly name: string;
  readonly role: string;
  readonly purpose: string;
  readonly isStreaming: boolean;
}

interface Service {
  readonly name: string;
  readonly file: ProtoFile;
  readonly purpose: string;
  readonly rpcs: readonly Rpc[];
}

export function apiPage(described: readonly ProtoFile[]): string {
  const files = described.filter((file) => file.package === PACKAGE);
  const order = Object.keys(RPCS);
  const services = files.flatMap(servicesOf).sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  const main = services.find(({ name }) => name === "IdempotencyService")?.rpcs ?? [];
  const mainSections = Object.entries(MAIN_RPCS).flatMap(([name, outcomes]) => [
    `## ${name}`,
    `${main.find((rpc) => rpc.name === name)?.purpose} ${outcomes}`,
    ...messagesOf(name).flatMap((message) => messageSection(files, message)),
  ]);
  return `# API

Generated from \`proto/\` and \`src/service/rpcs.ts\` by \`npm run generate\`; do not edit.

Most callers need only [Begin](#begin), [Complete](#complete) and [Get](#get). This page lists their fields, and then
every RPC by service:

${services.map(({ name }) => `* [${name}](#${name.toLowerCase()})`).join("\n")}

An RPC's path is \`/${PACKAGE}.SERVICE/RPC\`. Call it with [gRPC](direct-calls.md#grpc) or, unless it is streaming,
post [JSON](direct-calls.md#json-over-http) to that path. In JSON, \`lease_ms\` is \`leaseMs\`, a \`uint64\` is a
string, and \`bytes\` are base64. With access control, a caller needs at least the RPC's [role](../security.md#roles).

Without a client library, follow the [rules for direct calls](../calling.md#rules-for-direct-api-calls).
See also [Errors](errors.md) and [Limits](limits.md).

${[
  ...mainSections,
  ...services.flatMap(serviceSection),
  "## Shared messages",
  ...SHARED_MESSAGES.flatMap((name) => messageSection(files, name)),
].join("\n\n")}
`;
}

function messagesOf(rpc: string): string[] {
  return [`${rpc}Request`, `${rpc}Response`];
}

function servicesOf(file: ProtoFile): Service[] {
  return (file.service ?? []).map((service, serviceIndex) => {
    const path = [TAGS.service, serviceIndex];
    const rpcs = service.method.map(({ name, clientStreaming, serverStreaming }, index) => ({
      name,
      // A new RPC needs its generated types before it can have a handler. test/tidy.test.ts then requires its role.
      role: ROLES[service.name]?.[name]?.role ?? "none yet",
      purpose: purposeAt(file, [...path, TAGS.method, index], `${service.name}.${name}`),
      isStreaming: clientStreaming === true || serverStreaming === true,
    }));
    return { name: service.name, file, purpose: purposeAt(file, path, service.name), rpcs };
  });
}

/** The first paragraph of a comment. */
function purposeAt(file: ProtoFile, path: readonly number[], name: string): string {
  const [purpose = ""] = textAt(file, path).split("\n\n");
  if (purpose === "") throw new Error(`${name} has no purpose: add a comment above it in proto/${file.name}`);
  return purpose;
}

/** A comment as Markdown, with links to the pages that it names. */
function textAt(file: ProtoFile, path: readonly number[]): string {
  return commentAt(file, path).replace(/docs\/([\w/-]+\.md(?:#[\w-]+)?)/g, "[$&](../$1)");
}

function protoLink(text: string, file: ProtoFile): string {
  return `[${code(text)}](../../proto/${file.name})`;
}

function serviceSection({ name, file, purpose, rpcs }: Service): string[] {
  const rows = rpcs.map((rpc) => [
    `${protoLink(rpc.name, file)}${rpc.isStreaming ? " (streaming)" : ""}`,
    code(rpc.role),
    rpc.purpose,
  ]);
  return [
    `## ${name}`,
    `${purpose}\n${protoLink(file.name, file)} has the details.`,
    table(["RPC", "Role", "Purpose"], rows),
  ];
}

function findMessage(files: readonly ProtoFile[], name: string) {
  for (const file of files) {
    const index = file.messageType?.findIndex((one) => one.name === name) ?? -1;
    const message = file.messageType?.[index];
    if (message !== undefined) return { file, message, path: [TAGS.message, index] };
  }
  throw new Error(`proto/ has no message ${name}`);
}

function messageSection(files: readonly ProtoFile[], name: string): string[] {
  const { file, message, path } = findMessage(files, name);
  const fields = (message.field ?? []).map((field, index): Row => {
    const oneof = field.proto3Optional ? undefined : message.oneofDecl?.[field.oneofIndex ?? -1];
    const note = oneof === undefined ? "" : ` Part of the oneof ${code(oneof.name)}.`;
    return [code(field.name), typeOf(files, field), `${textAt(file, [...path, TAGS.field, index])}${note}`];
  });
  const enums = (message.enumType ?? []).flatMap((one, enumIndex) => {
    const values = one.value.map((value, index): Row => {
      return [code(value.name), textAt(file, [...path, TAGS.nestedEnum, enumIndex, TAGS.enumValue, index])];
    });
    return [`#### ${name}.${one.name}`, table(["Value", "Meaning"], values)];
  });
  return [`### ${name}`, textAt(file, path), table(["Field", "Type", "Meaning"], fields), ...enums];
}

function typeOf(files: readonly ProtoFile[], field: Field): string {
  if (isTextMap(field, typesOf(files))) return code("map<string, string>");
  const { label, type, typeName = type.replace("TYPE_", "").toLowerCase() } = field;
  const repeated = label === "LABEL_REPEATED" ? "repeated " : "";
  const name = typeName.slice(typeName.lastIndexOf(".") + 1);
  if (!typeName.startsWith(`.${PACKAGE}.`)) return `${repeated}${code(name)}`;
  const [outer = "", inner = ""] = typeName.slice(`.${PACKAGE}.`.length).split(".");
  const isListed = LISTED_MESSAGES.includes(outer) && (inner === "" || type === "TYPE_ENUM");
  const anchor = `${outer}${inner}`.toLowerCase();
  return `${repeated}${isListed ? `[${code(name)}](#${anchor})` : protoLink(name, findMessage(files, outer).file)}`;
}
