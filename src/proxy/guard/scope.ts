/** Whose key a request has. Without this, one caller of a service would read the stored answer of another. */
import type { IncomingMessage } from "node:http";
import type { HttpScope } from "../../config/http-scope.ts";
import { valuesOf } from "../http/headers.ts";
import type { Problem } from "../http/problem.ts";
import type { TokenVerifier } from "./jwt.ts";

/** Authentication schemes that sign each request anew, so that no retry would have the scope of the first try. */
const SIGNED_EACH_TIME = /^(AWS4-[\w-]+|Digest|Hawk|HMAC[\w-]*|Mac|Negotiate|NTLM|OAuth|Signature)\s/i;
/** Matches a JSON Web Token, alone or as a bearer token. */
const TOKEN = /^(?:\w+\s+)?([\w-]{8,}\.[\w-]{8,}\.[\w-]*)$/;
/** A token that lasts for so long is taken for one that stays, s: 30 days. */
const LASTING_S = 30 * 86_400;

const MEND = "name something that stays, such as header:x-user-id, cookie:session or jwt:sub, in ONCEWARD_HTTP_SCOPE";

interface Circumstances {
  readonly verifier: TokenVerifier;
  /** Seconds since 1970. */
  readonly nowS: number;
}

/** What stands for the caller, in full: it may be a secret, and has to be hashed. */
export function readScope(
  request: IncomingMessage,
  scope: HttpScope,
  { verifier, nowS }: Circumstances,
): string | Problem {
  if (scope.kind === "shared") return "shared";
  if (scope.kind === "jwt") return claimOf(request, scope.name, { verifier, nowS });
  const value = scopeValue(request, scope);
  if (value === undefined || value === "") {
    const where = `${scope.kind} ${scope.name}`;
    const detail = `The request has no ${where}, which says whose key it is: send it, or ${MEND}.`;
    return { name: "scope_missing", detail };
  }
  if (!expiresSoon(value, nowS)) return value;
  const what = `The ${scope.kind} ${scope.name} is another one after a while, and a retry would then run again`;
  return { name: "scope_expires", detail: `${what}: ${MEND}.` };
}

/** The value of the header or the cookie, whether it stays or not. */
export function scopeValue(request: IncomingMessage, scope: HttpScope): string | undefined {
  if (scope.kind === "header") return headerOf(request, scope.name);
  return scope.kind === "cookie" ? cookieOf(request, scope.name) : undefined;
}

function headerOf({ rawHeaders }: IncomingMessage, name: string): string | undefined {
  const values = valuesOf(rawHeaders, name);
  return values.length === 0 ? undefined : values.join(", ").trim();
}

function cookieOf({ headers }: IncomingMessage, name: string): string | undefined {
  const cookies = (headers.cookie ?? "").split(";").map((cookie) => cookie.trim());
  return cookies.find((cookie) => cookie.startsWith(`${name}=`))?.slice(name.length + 1);
}

function expiresSoon(value: string, nowS: number): boolean {
  if (SIGNED_EACH_TIME.test(value)) return true;
  const [, payload = ""] = TOKEN.exec(value)?.[1]?.split(".") ?? [];
  if (payload === "") return false;
  try {
    const { exp } = JSON.parse(Buffer.from(payload, "base64url").toString());
    return typeof exp === "number" && exp < nowS + LASTING_S;
  } catch {
    return false;
  }
}

function claimOf(request: IncomingMessage, claim: string, { verifier, nowS }: Circumstances): string | Problem {
  const [, token] = /^(?:Bearer|DPoP)\s+(\S+)$/i.exec(headerOf(request, "authorization") ?? "") ?? [];
  if (token === undefined) {
    return { name: "scope_missing", detail: "The request has no bearer token, which says whose key it is: send one." };
  }
  const claims = verifier.verify(token, nowS);
  if (typeof claims === "string") return { name: "scope_invalid", detail: `The bearer token ${claims}.` };
  const value = claims[claim];
  if ((typeof value === "string" && value !== "") || typeof value === "number") return String(value);
  const detail = `The bearer token has no claim ${claim}, which says whose key it is: ONCEWARD_HTTP_SCOPE names it.`;
  return { name: "scope_missing", detail };
}
