import { RawJson } from "../../base/raw-json.ts";
import { type HttpField, showField } from "../../config/http-routes.ts";
import { formField } from "../http/form.ts";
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

/** The key in a JSON body or a form that `bodyContent` has decoded; undefined if there is none. */
export function keyInBody(content: Buffer, field: HttpField): string | Problem | undefined {
  if (field.kind === "form") {
    const found = formField(content, field.names[0] ?? "");
    if (found?.isAmbiguous) return invalid(`The request has different keys in ${showField(field)}. Send one.`);
    return found && checked(found.value.toString());
  }
  const found = RawJson.of(content)?.at(field.names);
  if (found === undefined || found.kind === "null") return undefined;
  const value = found.scalar();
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
