/**
 * Reads a request's scope: the headers, cookies or token claims (its parts) that identify the client. Keys are separate
 * per scope. Without this, one client could read another's stored response.
 */

import type { IncomingMessage } from "node:http";
import { valueAtPointer } from "../../base/json-pointer.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import { type ScopePart, showScope } from "../../config/http-scope.ts";
import { joinScopeParts } from "../../domain/operator/scope-hash.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { parseJson, parseJsonKeepingDigits } from "../http/content.ts";
import { valuesOf } from "../http/headers.ts";
import type { Problem } from "../http/problem.ts";
import type { TokenVerifier } from "./jwt.ts";

/**
 * Authentication schemes that sign each request, so that the header's value differs between a request and its retry.
 */
const SIGNED_EACH_TIME = /^(AWS4-[\w-]+|Digest|Hawk|HMAC[\w-]*|Mac|Negotiate|NTLM|OAuth|Signature)\s/i;
/** Matches a JSON Web Token, alone or as a bearer token. */
const TOKEN = /^(?:\w+\s+)?([\w-]{8,}\.[\w-]{8,}\.[\w-]*)$/;
/** A token with at least this lifetime counts as a stable credential, in seconds. */
const STABLE_LIFETIME_S = 30 * 86_400;

/** With these headers, one Stripe API key acts for several accounts. */
const STRIPE_PARTS: readonly ScopePart[] = [
  { kind: "header", name: "stripe-account" },
  { kind: "header", name: "stripe-context" },
];

const FIX = "ONCEWARD_HTTP_SCOPE to a stable identity such as header:x-user-id, cookie:session or jwt:sub";

/**
 * The values may be credentials, so only their hash is stored. That hash is part of a record's address, so the format
 * of the values must never change.
 */
export interface RequestScope {
  /** The value of the first configured part, which every request must have. */
  readonly first: string;
  /** The names and values of the scope's other parts, and the exact first value if `first` is a rounded number. */
  readonly further: string;
  /** The error to return if a value is short-lived. */
  readonly unstable: Problem | undefined;
}

export type ScopeReader = (request: IncomingMessage, route: HttpRoute) => Promise<RequestScope | Problem>;

interface VerifiedToken {
  readonly token: string;
  readonly claims: object;
}

export function scopeReader({
  settings,
  clock,
  logger,
}: Pick<ServiceDeps, "settings" | "clock" | "logger">): ScopeReader {
  let verifier: Promise<TokenVerifier> | undefined;
  const verify = async (request: IncomingMessage): Promise<VerifiedToken | Problem | undefined> => {
    const [, token] = /^(?:Bearer|DPoP)\s+(\S+)$/i.exec(headerOf(request, "authorization")) ?? [];
    if (token === undefined) return undefined;
    // The verifier is loaded on demand, because most sidecars never need its library.
    verifier ??= import("./jwt.ts").then(({ TokenVerifier }) => new TokenVerifier(settings.http, logger));
    const claims = await (await verifier).verify(token);
    if (typeof claims === "string") return { name: "scope_invalid", detail: `The bearer token ${claims}.` };
    return { token, claims };
  };

  return async (request, route) => {
    const configured = route.scope ?? settings.http_scope;
    const parts = route.preset === "stripe" ? [...configured, ...STRIPE_PARTS] : configured;
    const verified = parts.some(({ kind }) => kind === "jwt") ? await verify(request) : undefined;
    if (verified !== undefined && "detail" in verified) return verified;
    const [required] = configured;
    const values = parts.map((part) => ({ part, value: valueOfPart(request, part, verified) }));
    const first = required.kind === "jwt" ? plainClaim(verified, required.name) : (values[0]?.value ?? "");
    if (first === "") return scopeMissing(required);
    // If the first part is a long numeric claim, `first` holds it rounded. Its exact value then differs from `first`,
    // and is added to `further`, so that two clients never share a scope.
    const further = values
      .filter(({ part, value }) => value !== "" && !(value === first && showScope([part]) === showScope([required])))
      .map(({ part, value }) => [showScope([part]), value] as const);
    const shortLived = values.find(({ part, value }) => part.kind !== "jwt" && expiresSoon(value, clock.now() / 1000));
    const unstable = shortLived && scopeExpires(shortLived.part);
    return { first, further: joinScopeParts(further), unstable };
  };
}

/** Empty if the request does not have this part. The part `shared` puts all clients in one scope. */
function valueOfPart(request: IncomingMessage, part: ScopePart, verified: VerifiedToken | undefined): string {
  if (part.kind === "shared") return "shared";
  if (part.kind === "header") return headerOf(request, part.name);
  return part.kind === "cookie" ? cookieOf(request, part.name) : exactClaim(verified, part.name);
}

function headerOf({ rawHeaders }: IncomingMessage, name: string): string {
  return valuesOf(rawHeaders, name).join(", ").trim();
}

function cookieOf({ headers }: IncomingMessage, name: string): string {
  const cookies = (headers.cookie ?? "").split(";").map((cookie) => cookie.trim());
  return cookies.find((cookie) => cookie.startsWith(`${name}=`))?.slice(name.length + 1) ?? "";
}

/** A string or number claim as `JSON.parse` read it, so a long number is rounded. */
function plainClaim(verified: VerifiedToken | undefined, name: string): string {
  const value = valueAtPointer(verified?.claims, [name]);
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}

/** A claim of any type, with all digits of its numbers: two 64-bit ids can round to the same double. */
function exactClaim(verified: VerifiedToken | undefined, name: string): string {
  const value = valueAtPointer(verified?.claims, [name]) ?? "";
  if (verified === undefined || typeof value === "string" || Number.isSafeInteger(value)) return String(value);
  const exact = valueAtPointer(parseJsonKeepingDigits(payloadOf(verified.token)), [name]);
  return typeof exact === "string" ? exact : JSON.stringify(exact);
}

function payloadOf(token: string): string {
  return Buffer.from(token.split(".")[1] ?? "", "base64url").toString();
}

/** True if a credential may differ on a retry: it is a per-request signature, or a short-lived or expired token. */
function expiresSoon(value: string, nowS: number): boolean {
  if (SIGNED_EACH_TIME.test(value)) return true;
  const [, token] = TOKEN.exec(value) ?? [];
  if (token === undefined) return false;
  const claims = parseJson(payloadOf(token));
  const exp = valueAtPointer(claims, ["exp"]);
  const iat = valueAtPointer(claims, ["iat"]);
  if (typeof exp !== "number") return false;
  // An expired token must not read stored responses, however long it was valid.
  return exp < nowS || exp - Math.min(typeof iat === "number" ? iat : nowS, nowS) < STABLE_LIFETIME_S;
}

function describePart(part: ScopePart): string {
  if (part.kind === "shared") return part.kind;
  return part.kind === "jwt" ? `bearer token with the claim ${part.name}` : `${part.name} ${part.kind}`;
}

function scopeMissing(part: ScopePart): Problem {
  const detail = `The request has no ${describePart(part)} to identify the client. Send it, or set ${FIX}.`;
  return { name: "scope_missing", detail };
}

function scopeExpires(part: ScopePart): Problem {
  const cause = `The credential in the ${describePart(part)} is short-lived or has expired`;
  return { name: "scope_expires", detail: `${cause}, so a retry could execute twice. Set ${FIX}.` };
}
