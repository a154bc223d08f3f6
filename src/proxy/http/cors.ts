/** Cross-origin requests. The upstream alone decides which origins are allowed. */
import type { IncomingMessage } from "node:http";
import type { HttpField } from "../../config/http-routes.ts";
import { type RawHeaders, valuesOf } from "./headers.ts";

/** The headers that the guard adds to responses, as a value for `Access-Control-Expose-Headers`. */
export const EXPOSED_HEADERS = "Idempotent-Replayed, Retry-After";

/**
 * The CORS headers for an error that the proxy itself returns. They let a page read the error only if its request
 * needed a preflight: the browser sent such a request only because the upstream allowed the origin. Any origin can send
 * requests without a preflight, so their errors get no CORS headers.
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

/** If the upstream's preflight response allows the origin, adds the idempotency key's header to the allowed headers. */
export function allowKeyHeader({ headers }: IncomingMessage, preflight: RawHeaders, keyHeader: string): RawHeaders {
  const [origin] = valuesOf(preflight, "access-control-allow-origin");
  if (origin === undefined || (origin !== "*" && origin !== headers.origin)) return preflight;
  const allowed = valuesOf(preflight, "access-control-allow-headers").flatMap((list) => list.split(","));
  if (allowed.some((name) => name.trim().toLowerCase() === keyHeader)) return preflight;
  return [...preflight, "Access-Control-Allow-Headers", keyHeader];
}
