import type { HttpField } from "../../config/http-routes.ts";
import type { Problem } from "../http/problem.ts";

/** Longest key, characters: what is left of a record's key beside the scope. */
const KEY_LENGTH_MAX = 255;
const PRINTABLE = /^[ -~]+$/;

/** The key that a header gives; undefined = there is none. */
export function keyInHeader(values: readonly string[], { names }: HttpField): string | Problem | undefined {
  const [value, ...others] = values;
  if (value === undefined) return undefined;
  if (others.length > 0) return invalid(`The request has ${values.length} headers ${names[0]}: send one.`);
  return checked(unquoted(value.trim()));
}

/** The key that a member of a JSON body gives; undefined = there is none. */
export function keyInBody(body: Buffer, { names }: HttpField): string | Problem | undefined {
  const value = memberOf(body, names);
  if (value === undefined || value === null) return undefined;
  if (typeof value === "string" || Number.isSafeInteger(value)) return checked(String(value));
  return invalid(`The member /${names.join("/")} of the body is the request's key: it must be a text.`);
}

/** A member of a JSON text by the names that lead to it; undefined = there is none, or the text is no JSON. */
function memberOf(json: Buffer, names: readonly string[]): unknown {
  let value: unknown;
  try {
    value = JSON.parse(json.toString());
  } catch {
    return undefined;
  }
  for (const name of names) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
    value = (value as Readonly<Record<string, unknown>>)[name];
  }
  return value;
}

/** A key in quotes, as the draft of the header has it, is the same as a bare one. */
function unquoted(text: string): string {
  const [, inner] = /^"(.*)"$/s.exec(text) ?? [];
  return inner === undefined ? text : inner.replace(/\\(["\\])/g, "$1");
}

function checked(key: string): string | Problem {
  if (key.length <= KEY_LENGTH_MAX && PRINTABLE.test(key)) return key;
  return invalid(`The key must be 1 to ${KEY_LENGTH_MAX} printable characters of ASCII, such as a UUID.`);
}

function invalid(detail: string): Problem {
  return { name: "key_invalid", detail };
}
