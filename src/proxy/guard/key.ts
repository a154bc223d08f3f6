import { valueAtPointer } from "../../base/json-pointer.ts";
import { type HttpField, showField } from "../../config/http-routes.ts";
import { formValues, parseJsonBody } from "../http/content.ts";
import type { Problem } from "../http/problem.ts";

/** Maximum length of a key, characters. It leaves room for the hash of the client's identity in the record's key. */
export const KEY_LENGTH_MAX = 255;
const PRINTABLE = /^[ -~]+$/;

/** The key in a header's values; undefined if the header is absent. */
export function keyInHeader(values: readonly string[], { names }: HttpField): string | Problem | undefined {
  const [value, ...others] = values;
  if (value === undefined) return undefined;
  if (others.length > 0) return invalid(`The request has ${values.length} ${names[0]} headers. Send one.`);
  return checked(unquoted(value.trim()));
}

/** The key in a JSON body or a form that `bodyText` has decoded; undefined if there is none. */
export function keyInBody(text: string, field: HttpField): string | Problem | undefined {
  if (field.kind === "form") {
    const [first, ...others] = new Set(formValues(text, field.names[0] ?? ""));
    if (others.length > 0) return invalid(`The request has different keys in ${showField(field)}. Send one.`);
    return first === undefined ? undefined : checked(first);
  }
  const value = valueAtPointer(parseJsonBody(text), field.names);
  if (value === undefined || value === null) return undefined;
  if (typeof value === "string" || Number.isSafeInteger(value)) return checked(String(value));
  return invalid(`The idempotency key in ${showField(field)} must be a string or an integer below 2^53.`);
}

/** The IETF draft for `Idempotency-Key` puts the key in quotes. A key counts as the same with or without them. */
function unquoted(text: string): string {
  const [, inner] = /^"(.*)"$/s.exec(text) ?? [];
  return inner === undefined ? text : inner.replace(/\\(["\\])/g, "$1");
}

function checked(key: string): string | Problem {
  if (key.length <= KEY_LENGTH_MAX && PRINTABLE.test(key)) return key;
  return invalid(`The idempotency key must be 1 to ${KEY_LENGTH_MAX} printable ASCII characters, such as a UUID.`);
}

function invalid(detail: string): Problem {
  return { name: "key_invalid", detail };
}
