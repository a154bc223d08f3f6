/** Identifies the client that owns an idempotency key, so that clients cannot read each other's responses. */

export type ScopePart =
  | { readonly kind: "shared" }
  /** The value of a header or a cookie, or a claim of the bearer token, which is then verified. */
  | { readonly kind: "header" | "cookie" | "jwt"; readonly name: string };

/** A request must have the first part. The others count where they are present. */
export type HttpScope = readonly [ScopePart, ...ScopePart[]];

const EXAMPLES = "header:authorization, cookie:session, jwt:sub or shared";
const NAMED = /^(header|cookie):\s*([!#$%&'*+.^`|~\w-]+)$/i;

/**
 * Parses one part, or several separated by commas.
 * @throws {Error} that names the fix.
 */
export function parseScope(text: string): HttpScope {
  const [first = "", ...others] = text.split(",").map((part) => part.trim());
  const further = others.map(parsePart);
  if (further.some(({ kind }) => kind === "shared")) throw new Error("can have shared only as its first part");
  return [parsePart(first), ...further];
}

function parsePart(text: string): ScopePart {
  if (text.toLowerCase() === "shared") return { kind: "shared" };
  if (/[\s;+](header|cookie|jwt):/i.test(text)) throw new Error("must have commas between its parts");
  const [, claim] = /^jwt:\s*(.+)$/i.exec(text) ?? [];
  if (claim !== undefined) return { kind: "jwt", name: claim };
  const [, kind = "", name = ""] = NAMED.exec(text) ?? [];
  if (kind === "") throw new Error(`must be like ${EXAMPLES}`);
  if (/^cookie$/i.test(kind)) return { kind: "cookie", name };
  if (/^(set-)?cookie$/i.test(name)) throw new Error("must name one cookie, since others change: use cookie:NAME");
  // Header names are case-insensitive; cookie and claim names are not.
  return { kind: "header", name: name.toLowerCase() };
}

/** Formats a scope as it is written in the settings. */
export function showScope(scope: HttpScope): string {
  return scope.map((part) => (part.kind === "shared" ? part.kind : `${part.kind}:${part.name}`)).join(",");
}
