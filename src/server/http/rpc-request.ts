/** Reads the RPC, the body's format and the timeout from a request's path and headers. */
import type { IncomingMessage } from "node:http";
import { METHODS } from "../../api/gen/messages.ts";
import { nearest } from "../../base/nearest.ts";
import { readVersion } from "../../base/version.ts";
import { type RpcAnswer, rejectedCall } from "./rpc-response.ts";
import { type Format, ROUTES, type Route } from "./rpc-routes.ts";

/** A longer unknown path gets no suggestion of a similar one. */
const PATH_LENGTH_MAX = 100;
/** The Connect protocol allows at most ten digits. */
const TIMEOUT = /^\d{1,10}$/;
const EXAMPLE = "/onceward.v1.IdempotencyService/Begin";

/** Connect maps `unimplemented` to 501, which some callers retry. Its clients also accept 404. */
const UNKNOWN_PATH = { status: 404, code: "unimplemented" } as const;
const WRONG_METHOD = { status: 405, code: "unimplemented" } as const;
const WRONG_TYPE = { status: 415, code: "invalid_argument" } as const;
const WRONG_ENCODING = { status: 501, code: "unimplemented" } as const;
const WRONG_HEADER = { status: 400, code: "invalid_argument" } as const;

export interface RequestHead {
  readonly route: Route;
  readonly contentType: string;
  readonly format: Format;
  /** The caller's timeout, ms; undefined if it sent none. */
  readonly timeoutMs: number | undefined;
}

/** Returns an error response if the request is not a valid call of an RPC. */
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
