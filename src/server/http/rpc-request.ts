/** What a request says before its body: which RPC it calls, in which format, and how long its caller waits. */
import type { IncomingMessage } from "node:http";
import { METHODS } from "../../api/gen/messages.ts";
import { nearest } from "../../base/nearest.ts";
import { readVersion } from "../../base/version.ts";
import { type RpcAnswer, rejectedCall } from "./rpc-response.ts";
import { type Format, ROUTES, type Route } from "./rpc-routes.ts";

/** Longest path that is compared with those there are. */
const PATH_LENGTH_MAX = 100;
/** At most ten digits, by the protocol. */
const TIMEOUT = /^\d{1,10}$/;
const EXAMPLE = "/onceward.v1.IdempotencyService/Begin";

/** By Connect's table `unimplemented` is 501, which some callers take for a passing fault; its clients know 404 too. */
const UNKNOWN_PATH = { status: 404, code: "unimplemented" } as const;
const WRONG_METHOD = { status: 405, code: "unimplemented" } as const;
const WRONG_TYPE = { status: 415, code: "invalid_argument" } as const;
const WRONG_ENCODING = { status: 501, code: "unimplemented" } as const;
const WRONG_HEADER = { status: 400, code: "invalid_argument" } as const;

export interface RequestHead {
  readonly route: Route;
  readonly contentType: string;
  readonly format: Format;
  /** How long the caller waits, ms; undefined = it does not say. */
  readonly timeoutMs: number | undefined;
}

/** What is asked for, or the answer to a request that calls no RPC. */
export function readHead({ method = "", url = "", headers }: IncomingMessage): RequestHead | RpcAnswer {
  const path = URL.parse(url, "http://rpc")?.pathname ?? url;
  if (path === "/") return welcome(method);
  const route = ROUTES.get(path);
  if (route === undefined) return rejectedCall(UNKNOWN_PATH, unknownPath(path.slice(0, PATH_LENGTH_MAX)));
  if (method !== "POST") return rejectedCall(WRONG_METHOD, `${method} is not allowed: use POST`, { allow: "POST" });
  const contentType = headers["content-type"]?.replace(/;.*/, "").trim().toLowerCase() ?? "";
  const format = route.formats.get(contentType);
  if (format === undefined) {
    const types = [...route.formats.keys()];
    const why = `Content-Type must be ${types.join(" or ")}: with curl, use --json instead of --data`;
    return rejectedCall(WRONG_TYPE, why, { "accept-post": types.join(", ") });
  }
  const { "content-encoding": encoding = "identity", "connect-protocol-version": version = "1" } = headers;
  if (encoding !== "identity" && encoding !== "gzip") {
    return rejectedCall(WRONG_ENCODING, "Content-Encoding must be gzip or identity", { "accept-encoding": "gzip" });
  }
  if (version !== "1") return rejectedCall(WRONG_HEADER, "Connect-Protocol-Version must be 1 or omitted");
  const timeout = headers["connect-timeout-ms"]?.toString();
  if (timeout !== undefined && !TIMEOUT.test(timeout)) {
    return rejectedCall(WRONG_HEADER, "Connect-Timeout-Ms must be a whole number of at most 10 digits, such as 5000");
  }
  return { route, contentType, format, timeoutMs: timeout === undefined ? undefined : Number(timeout) };
}

function welcome(method: string): RpcAnswer {
  if (method !== "GET" && method !== "HEAD") {
    return rejectedCall(WRONG_METHOD, `a call needs a path, such as ${EXAMPLE}`, { allow: "GET, HEAD" });
  }
  const body = `onceward ${readVersion()} accepts JSON calls here, such as POST ${EXAMPLE}: see docs/calling.md\n`;
  return { status: 200, body, headers: { "content-type": "text/plain; charset=utf-8" } };
}

function unknownPath(path: string): string {
  if (path.slice(1) in METHODS) return `${path} is only available over gRPC`;
  return `there is no ${path}: did you mean ${nearest(path, ROUTES.keys()) ?? EXAMPLE}?`;
}
