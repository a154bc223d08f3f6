/** A target's fixed `headers`. Their values are treated as secrets, so no error contains any part of one. */
import { isFileContents, showUnknownKey } from "../base/pasted-secret.ts";
import { trimInput } from "./input-schema.ts";
import { parseSecretSources, readSecretText, type SecretSource } from "./webhook-secret.ts";

/** Most servers reject a longer header line. */
const VALUE_BYTES_MAX = 8192;

/** Names that a target must not set, and why. */
const RESERVED: readonly (readonly [names: RegExp, reason: string])[] = [
  [/^host$/, "is taken from the url"],
  [/^content-(length|type|encoding)$/, "describes the event's body"],
  [/^(connection|proxy-connection|keep-alive|te|trailer|transfer-encoding|upgrade|expect)$/, "controls the connection"],
  [/^(onceward-.*|traceparent|(webhook|svix)-(id|timestamp|signature|challenge))$/, "is set for each delivery"],
];

export interface FixedHeader {
  readonly name: string;
  readonly source: SecretSource;
}

/** Parses a mapping from header names to `env:NAME` or `file:PATH`. */
export function parseFixedHeaders(given: unknown): readonly FixedHeader[] {
  if (given === "") return [];
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    throw new Error("must map header names to env:NAME or file:PATH, such as { X-Api-Key: env:AUDIT_KEY }");
  }
  const seen = new Set<string>();
  return Object.entries(given).map(([name, value]) => {
    if (!/^[!#$%&'*+.^`|~\w-]+$/.test(name) || isFileContents(name)) {
      const shown = showUnknownKey(name).replace(/(?<=\s).+/s, "***");
      throw new Error(`${JSON.stringify(shown)} is not a header name: use letters, digits and hyphens`);
    }
    const lower = name.toLowerCase();
    const reason = RESERVED.find(([names]) => names.test(lower))?.[1];
    if (reason !== undefined) throw new Error(`${name} ${reason} and cannot be fixed. Remove it`);
    if (seen.has(lower)) throw new Error(`${name} appears twice, because letter case is ignored. Remove one`);
    seen.add(lower);
    return { name, source: parseSource(name, value) };
  });
}

function parseSource(name: string, value: unknown): SecretSource {
  try {
    const [source, another] = parseSecretSources(typeof value === "string" ? trimInput(value) : "");
    if (source !== undefined && another === undefined) return source;
  } catch {
    // Reported below, with the header's name.
  }
  throw new Error(`${name} must be one env:NAME or file:PATH that contains the whole value, not the value itself`);
}

/** @throws {Error} that names the variable or file. */
export function readHeaderValue(
  source: SecretSource,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  const value = readSecretText(source, environment, "the header's value");
  if (/^[ -~]+$/.test(value) && value.length <= VALUE_BYTES_MAX) return value;
  throw new Error(
    `${source.kind}:${source.name} must be one line of at most ${VALUE_BYTES_MAX} printable ASCII characters`,
  );
}
