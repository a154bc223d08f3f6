import { NAMESPACE_PATTERN } from "../base/limits.ts";
import { parseStatuses } from "./http-routes.ts";
import { parseScope } from "./http-scope.ts";
import { inputSchema } from "./input-schema.ts";
import { setting } from "./setting.ts";
import { integer, optionalListenAddress, path, size, upstreamAddress } from "./values.ts";

const KIB = 1024;

/** The settings of the listener in front of a service. What differs by route is in the part `http` of the file. */
export const HTTP_SETTINGS = {
  http_listen: setting(
    optionalListenAddress("0.0.0.0:8080"),
    "",
    "Address of the HTTP proxy for your service, such as 0.0.0.0:8080. It deduplicates POST and PATCH requests " +
      "with an `Idempotency-Key`, and forwards all other requests.",
  ),
  http_upstream: setting(
    upstreamAddress,
    "",
    "Address of your service behind the proxy: host:port, such as 127.0.0.1:3000, or unix:/path. Optional " +
      "if every webhook has only `url` targets.",
  ),
  http_connections_max: setting(
    integer({ min: 1, max: 1_000_000 }),
    "16384",
    "Maximum number of client connections to the HTTP proxy. Further ones are closed immediately. A low limit of " +
      "open files reduces it.",
  ),
  http_scope: setting(
    inputSchema(parseScope, { list: true }),
    "header:authorization",
    "Identifies the client that owns a key, so clients cannot read each other's responses: header:NAME, " +
      "cookie:NAME, jwt:CLAIM, several of these separated by commas, or `shared` for all clients together. " +
      "The value must not change between retries. Of several parts, only the first is required. " +
      "Required for the guard: the default applies only to observe mode.",
  ),
  http_retry_on: setting(
    inputSchema(parseRetryOn, { list: true }),
    "",
    "Statuses that your service sends only before any effect, such as 401,429, or `none`. After them, a retry " +
      "executes. An unlisted 401, 408, 425 or 429 holds the key. Required for the guard.",
  ),
  http_namespace: setting(
    inputSchema(parseNamespace),
    "default",
    "Namespace of the service's idempotency keys and webhook events. Required with Redis or PostgreSQL, where " +
      "each service needs its own.",
  ),
  http_observations: setting(
    path,
    "",
    "Log file for routes with `mode: observe`, read by `onceward report`. Each sidecar needs its own.",
  ),
  http_observations_max: setting(
    size({ min: 64 * KIB, max: 64 * KIB ** 3 }),
    "256MiB",
    "Size at which the observation log is rotated. One previous file is kept, with the suffix `.1`.",
  ),
} as const;

/** No value of these is safe for every service, so a sidecar that needs one does not start with its default. */
export const CHOICES = ["http_scope", "http_retry_on", "http_namespace"] as const;
export type Choice = (typeof CHOICES)[number];

function parseRetryOn(text: string): readonly number[] {
  try {
    return text.toLowerCase() === "none" ? [] : parseStatuses(text);
  } catch {
    throw new Error("must be statuses from 400 to 599, such as 401,429, or none");
  }
}

function parseNamespace(text: string): string {
  if (NAMESPACE_PATTERN.test(text)) return text;
  throw new Error("must be a name of up to 63 lower-case letters, digits, dots and hyphens, such as payments");
}
