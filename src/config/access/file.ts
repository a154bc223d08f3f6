/** The access file. Messages never quote a value, which may be a token pasted by mistake. */
import { inputSchema, trimInput } from "../input-schema.ts";
import { ConfigError } from "../load.ts";
import { readFields, readList, readMapping, setting } from "../setting.ts";
import { isNamespace } from "../settings.ts";
import { oneOf } from "../values.ts";
import { parseYaml, YamlStructureError } from "../yaml.ts";
import { CALLER_NAME, type Callers, type Grant, ROLES, TOKEN_PREFIX } from "./grant.ts";

const LIST = { list: true };

export const ENTRY_FIELDS = {
  name: setting(inputSchema(parseName), "", "Identifies the caller in errors and the audit log."),
  token_sha256: setting(inputSchema(parseDigests, LIST), "", "Hex SHA-256 of each token."),
  certificate: setting(inputSchema(parseCertificateName), "", "A URI or DNS name of the client certificate."),
  namespaces: setting(inputSchema(parseNamespaces, LIST), "", "The granted namespaces, or `*` for all."),
  role: setting(oneOf(ROLES, { admin: "operator", reader: "observer", client: "caller" }), "", "The granted role."),
};

/**
 * @param hasClientCa whether clients are asked for certificates
 * @throws {ConfigError} that names every problem.
 */
export function parseAccessFile(text: string, { hasClientCa }: { readonly hasClientCa: boolean }): Callers {
  const problems: string[] = [];
  const byDigest = new Map<string, Grant>();
  const byCertificate = new Map<string, Grant>();
  for (const [index, entry] of entriesOf(text, problems).entries()) {
    const label = `callers[${index}]`;
    const problemsBefore = problems.length;
    const content = readMapping(entry, label, []);
    const { token_sha256: digests, certificate, ...grant } = readFields(ENTRY_FIELDS, content, { label, problems });
    if (problems.length > problemsBefore) continue;
    const add = (grants: Map<string, Grant>, field: string, credential: string) => {
      const other = grants.get(credential) ?? grant;
      if (other !== grant) problems.push(`${label}.${field}: is already used by ${other.name}: remove one of the two`);
      grants.set(credential, grant);
    };
    for (const digest of digests) add(byDigest, "token_sha256", digest);
    if (certificate !== "") add(byCertificate, "certificate", certificate);
    if (certificate === "" && digests.length === 0) problems.push(`${label}: needs token_sha256 or certificate`);
    if (certificate !== "" && !hasClientCa) problems.push(`${label}.certificate: needs ONCEWARD_TLS_CLIENT_CA`);
  }
  if (problems.length > 0) throw new ConfigError(problems.map((problem) => `ONCEWARD_ACCESS: ${problem}`));
  return { byDigest, byCertificate };
}

function entriesOf(text: string, problems: string[]): readonly unknown[] {
  let content: unknown;
  try {
    content = parseYaml(text);
  } catch (error) {
    const appended = error instanceof YamlStructureError ? appendMistake(text) : undefined;
    problems.push(appended ?? (error instanceof Error ? error.message : "is not valid YAML"));
    return [];
  }
  // The output of `onceward token` can start a file as well as extend one.
  if (Array.isArray(content)) return content;
  const file = readMapping(content, "the file", []);
  if (Object.keys(file).join() !== "callers") {
    problems.push('must contain only the list "callers:", with entries as `onceward token NAME` prints them');
  }
  return readList(file.callers, "callers", problems);
}

/** Explains why an entry appended with `>>` made the file invalid. YAML's own error points at a correct line. */
function appendMistake(text: string): string | undefined {
  const lines = text.split("\n");
  const entries = lines.flatMap((line, index) => {
    const before = /^([^#]*?)- name:/.exec(line)?.[1];
    return before === undefined ? [] : [{ before, number: index + 1 }];
  });
  const joined = entries.find(({ before }) => before.trim() !== "");
  if (joined !== undefined) return `line ${joined.number} needs a line break before "- name:"`;
  const [first] = entries;
  if (first === undefined) return undefined;
  const empty = lines.findIndex((line) => /^callers: *\[ *\]/.test(line));
  if (empty !== -1) return `line ${empty + 1} has an empty list, but entries follow: remove the []`;
  const shifted = entries.find(({ before }) => before.length !== first.before.length);
  return shifted && `line ${shifted.number} starts an entry: indent it like the entry on line ${first.number}`;
}

function parseName(text: string): string {
  if (text === "") throw new Error("is required");
  if (text.startsWith(TOKEN_PREFIX)) throw new Error("looks like a token: write a name, such as payments-api");
  if (!CALLER_NAME.test(text)) throw new Error("must be up to 128 characters on one line, such as payments-api");
  return text;
}

function parseDigests(text: string): readonly string[] {
  const digests = wordsOf(text.toLowerCase());
  if (digests.every((digest) => /^[\da-f]{64}$/.test(digest))) return digests;
  const problem = text.includes(TOKEN_PREFIX) ? "is a token, not its digest" : "must be 64 hexadecimal digits";
  throw new Error(`${problem}: write the output of printf %s "$TOKEN" | sha256sum, without the hyphen`);
}

/** Returns the name as certificates list it, such as `DNS:payments.internal`. */
function parseCertificateName(text: string): string {
  if (text === "") return "";
  const name = text.replace(/^(DNS|URI):/i, "");
  if (/^[\w*-]+(\.[\w-]+)*$/.test(name)) return `DNS:${name.toLowerCase()}`;
  if (/^[a-z][a-z\d+.-]*:\S+$/i.test(name)) return `URI:${name}`;
  throw new Error("must be a URI or DNS subject alternative name, such as spiffe://shop/payments");
}

function parseNamespaces(text: string): Grant["namespaces"] {
  const names = wordsOf(text);
  if (names.join() === "*") return "*";
  if (names.length > 0 && names.every(isNamespace)) return new Set(names);
  throw new Error('must be a list of lowercase namespace names, such as [default, payments], or "*" for all');
}

function wordsOf(text: string): string[] {
  return text
    .split(/[\s,]+/)
    .map(trimInput)
    .filter((word) => word !== "");
}
