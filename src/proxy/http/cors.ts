/** Cross-origin requests. The upstream alone decides which origins are allowed. */
import type { IncomingMessage } from "node:http";
import type { HttpField } from "../../config/http-routes.ts";
import { type RawHeaders, valuesOf } from "./headers.ts";

/** The headers that the guard adds to responses, as a value for `Access-Control-Expose-Headers`. */
export const EXPOSED_HEADERS = "Idempotent-Replayed, Retry-After";

/**
 * Lets a page read one of the proxy's own errors if its request needed a preflight, which the upstream must then have
 * allowed. Any page can send other requests, so their errors stay unreadable.
 */
export function corsHeadersForError({ headers }: IncomingMessage, key: HttpField | undefined): RawHeaders {
  if (headers.origin === undefined) return [];
  const neededPreflight =
    (key?.kind === "header" && headers[key.names[0] ?? ""] !== undefined) ||
    /^(Bearer|DPoP)\s/i.test(headers.authorization ?? "") ||
    /^application\/([\w.-]+\+)?json\s*(;[^,]*)?$/i.test(headers["content-type"] ?? "");
  if (!neededPreflight) return [];
  return Object.entries({
    "Access-Control-Allow-Origin": headers.origin,
    "Access-Control-Allow-Credentials": "true",
    "Access-Control-Expose-Headers": `${EXPOSED_HEADERS}, WWW-Authenticate`,
    Vary: "Origin",
  }).flat();
}

/** Adds the key header to a preflight response that allows the request's origin. */
export function allowKeyHeader({ headers }: IncomingMessage, preflight: RawHeaders, keyHeader: string): RawHeaders {
  const [origin] = valuesOf(preflight, "access-control-allow-origin");
  if (origin === undefined || (origin !== "*" && origin !== headers.origin)) return preflight;
  const allowed = valuesOf(preflight, "access-control-allow-headers").flatMap((list) => list.split(","));
  if (allowed.some((name) => name.trim().toLowerCase() === keyHeader)) return preflight;
  return [...preflight, "Access-Control-Allow-Headers", keyHeader];
}
