/** The sidecar's readers and writers of what it is asked most: the messages of IdempotencyService. */
import { keptItems } from "../../src/api/list-limits.ts";
import { type ProtoFile, typesOf } from "./descriptors.ts";
import { type Dialect, functionOf, shortName } from "./message-codec.ts";
import { type ReadingDialect, renderReaders } from "./message-readers.ts";
import { ANY, renderWriters } from "./message-writers.ts";

const SERVICE = "IdempotencyService";
/** What every refused call is told. */
const STATUS = ".google.rpc.Status";

/** Types are those that proto-loader makes; what is read and what is written differ by their endings. */
function header(messages: readonly string[], ending: string): string {
  const imports = messages.map((message) => {
    const file = message.slice(1).replaceAll(".", "/");
    const type = message === ANY ? "Any__Output as Any" : `${shortName(message)}${ending}`;
    return `import type { ${type} } from "../gen/${file}.ts";\n`;
  });
  return `// Made of proto/ by \`npm run generate\`.\n${imports.join("")}`;
}

const READING: ReadingDialect = {
  header: (messages) => `${header(messages, "__Output")}import { noteInvalidUtf8 } from "../invalid-utf8.ts";
import { CachedString, ProtobufReader } from "../protobuf-reader.ts";
`,
  typeOf: (message) => `${shortName(message)}__Output`,
  long: (_message, { type }) => ({ method: type.slice("TYPE_".length).toLowerCase(), zero: '"0"' }),
  // Each item answers for its own texts.
  item: (message) => `whole${shortName(message)}`,
  keptItems,
  root: (message) => {
    const name = shortName(message);
    return `function whole${name}(reader: ProtobufReader): ${name}__Output {
  const message = ${functionOf(message)}(reader);
  noteInvalidUtf8(message, reader.invalidUtf8());
  return message;
}

export function read${name}(bytes: Buffer): ${name}__Output {
  return whole${name}(new ProtobufReader(bytes));
}
`;
  },
};

const WRITING: Dialect = {
  header: (messages) => `${header(messages, "")}import { messageBytes, ProtobufWriter } from "../protobuf-writer.ts";

/** Writing is synchronous, so one is enough. */
const OUT = new ProtobufWriter();
`,
  typeOf: shortName,
  root: (message) => `export function write${shortName(message)}(message: ${shortName(message)}): Buffer {
  OUT.begin();
  ${functionOf(message)}(OUT, message);
  return messageBytes(OUT.take());
}
`,
};

/** The files of src/api/codec by their names. */
export function renderApiCodec(files: readonly ProtoFile[]): Readonly<Record<string, string>> {
  const types = typesOf(files);
  const methods = files.flatMap(({ service = [] }) => service.find(({ name }) => name === SERVICE)?.method ?? []);
  const requests = methods.map(({ inputType }) => inputType);
  const responses = methods.map(({ outputType }) => outputType);
  return {
    "requests.ts": renderReaders(requests, types, READING),
    "responses.ts": renderWriters([...responses, STATUS], types, WRITING),
  };
}
