import canonicalize from "canonicalize";
import { jsonMistake } from "../base/json-mistake.ts";

/** Explains why a JSON string has no canonical form. The message goes to the caller, and never quotes the input. */
export class CanonicalJsonError extends Error {}

/**
 * Returns the canonical form of a JSON string (RFC 8785). It rejects input that could give different payloads the same
 * form: duplicate property names (parsers keep only one), and integers beyond 2^53 (doubles round them). A leading byte
 * order mark, which some editors write, is ignored.
 * @throws {CanonicalJsonError}
 */
export function canonicalJson(given: string): string {
  const text = given.replace(/^\ufeff/, "");
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new CanonicalJsonError(`is not valid JSON: ${jsonMistake(text)}`);
  }
  rejectAmbiguity(text);
  let canonical: string | undefined;
  try {
    canonical = canonicalize(value);
  } catch {
    throw new CanonicalJsonError(
      "has a value that RFC 8785 cannot represent, such as a lone surrogate or a number that is too large",
    );
  }
  if (canonical === undefined) throw new CanonicalJsonError("is not valid JSON");
  return canonical;
}

/** Matches the strings, numbers and punctuation of input that is known to be valid JSON. */
const TOKEN = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*|[{}[\],:]/g;

function rejectAmbiguity(json: string): void {
  /** The property names of each open object, innermost last; undefined for an array. */
  const open: (Set<string> | undefined)[] = [];
  let expectsName = false;
  for (const [token] of json.matchAll(TOKEN)) {
    const names = open.at(-1);
    if (token === "{" || token === "[") open.push(token === "{" ? new Set() : undefined);
    else if (token === "}" || token === "]") open.pop();
    else if (token.startsWith('"') && expectsName && names !== undefined) addName(names, token);
    else if (/^[-\d]/.test(token)) rejectInexact(Number(token));
    expectsName = token === "{" || token === ",";
  }
}

function addName(names: Set<string>, token: string): void {
  const name: string = JSON.parse(token);
  if (names.has(name)) throw new CanonicalJsonError("has an object with duplicate member names");
  names.add(name);
}

function rejectInexact(value: number): void {
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
    throw new CanonicalJsonError("has an integer beyond 2^53, which JSON readers round: send it as a string");
  }
}
