import { hash } from "node:crypto";

/** Each role includes the ones before it. */
export const ROLES = ["observer", "caller", "operator"] as const;
export type Role = (typeof ROLES)[number];

/** What one entry of the access file grants. */
export interface Grant {
  readonly name: string;
  readonly role: Role;
  readonly namespaces: ReadonlySet<string> | "*";
}

/** The access file, indexed by credential. */
export interface Callers {
  /** By the token's SHA-256 in lowercase hex. */
  readonly byDigest: ReadonlyMap<string, Grant>;
  /** By subject alternative name with its type: `DNS:payments.internal` or `URI:spiffe://shop/payments`. */
  readonly byCertificate: ReadonlyMap<string, Grant>;
}

export const CALLER_NAME = /^[^\p{Cc}\ufffd]{1,128}$/u;

/** Lets secret scanners recognize a token. */
export const TOKEN_PREFIX = "ow_";

/** The form in which the access file stores a token. */
export function tokenDigest(token: string): string {
  return hash("sha256", token, "hex");
}
