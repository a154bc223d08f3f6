/** What tells the callers of a service apart, so that one never gets the stored answer of another. */

export type HttpScope =
  | { readonly kind: "shared" }
  /** The value of a header or a cookie, or a claim of the bearer token, which is then verified. */
  | { readonly kind: "header" | "cookie" | "jwt"; readonly name: string };

const EXAMPLES = "header:authorization, cookie:session, jwt:sub or shared";
const NAMED = /^(header|cookie|jwt):\s*([!#$%&'*+.^`|~\w-]+)$/i;

/** @throws {Error} that says what to write. */
export function parseScope(text: string): HttpScope {
  if (text.toLowerCase() === "shared") return { kind: "shared" };
  const [, kind = "", name = ""] = NAMED.exec(text) ?? [];
  if (kind === "") throw new Error(`must be like ${EXAMPLES}`);
  if (/^header$/i.test(kind) && /^(set-)?cookie$/i.test(name)) {
    throw new Error("must name one cookie, since others change: write cookie: and its name");
  }
  // Names of headers are the same in any letter case, those of cookies and claims are not.
  if (/^header$/i.test(kind)) return { kind: "header", name: name.toLowerCase() };
  return { kind: /^cookie$/i.test(kind) ? "cookie" : "jwt", name };
}

/** Formats a scope as it is written in the settings. */
export function showScope(scope: HttpScope): string {
  return scope.kind === "shared" ? scope.kind : `${scope.kind}:${scope.name}`;
}
