import { NAMESPACE_PATTERN } from "../base/limits.ts";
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
      "The value must not change between retries. Of several parts, only the first is required.",
  ),
  http_namespace: setting(
    inputSchema(parseNamespace),
    "default",
    "Namespace of the service's idempotency keys and webhook events. Services that share a store each need their own.",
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

function parseNamespace(text: string): string {
  if (NAMESPACE_PATTERN.test(text)) return text;
  throw new Error("must be a name of up to 63 lower-case letters, digits, dots and hyphens, such as payments");
}
