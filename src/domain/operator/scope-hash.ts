/** The hash of an HTTP client's scope, which is stored in record keys and so must never change. */
import { hash } from "node:crypto";

/** Bytes of the scope's hash in a record's key, as in the middlewares of the clients. */
const SCOPE_BYTES = 16;
/** Never occurs in UTF-8, so a scope with one part cannot have the hash of a scope with several. */
const PART_SEPARATOR = Buffer.of(0xff);
/** How many 307 or 308 redirects one key can follow, as in the middlewares. */
export const HOPS_MAX = 5;

export function hashScope({ first, further }: { readonly first: string; readonly further: string }): string {
  const input = further === "" ? first : Buffer.concat([Buffer.from(first), PART_SEPARATOR, Buffer.from(further)]);
  return hash("sha256", input).slice(0, 2 * SCOPE_BYTES);
}

/** The `further` of a scope: the names and values of all parts but the first. */
export function joinScopeParts(parts: ReadonlyArray<readonly [name: string, value: string]>): string {
  return [...new Set(parts.map((part) => JSON.stringify(part)))].sort().join("");
}
