/** Answers of the Connect protocol. An error is a JSON object, and has the status of HTTP that belongs to its code. */
import { ERRORS, type ErrorCode } from "../../base/errors.ts";
import type { ErrorStatus } from "../../service/status.ts";
import { type PackedMessage, packedType, unpackedJson } from "./json-writer.ts";

export interface RpcAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

/** Our errors in Connect's words. */
const CODES = {
  INVALID_ARGUMENT: { code: "invalid_argument", status: 400 },
  UNAUTHENTICATED: { code: "unauthenticated", status: 401 },
  PERMISSION_DENIED: { code: "permission_denied", status: 403 },
  RESOURCE_EXHAUSTED: { code: "resource_exhausted", status: 429 },
  INTERNAL: { code: "internal", status: 500 },
  UNAVAILABLE: { code: "unavailable", status: 503 },
} as const satisfies Record<(typeof ERRORS)[ErrorCode]["status"], { code: string; status: number }>;

export function errorAnswer({ reason, message, retryAfterMs, ...status }: ErrorStatus): RpcAnswer {
  const { code, status: httpStatus } = CODES[ERRORS[reason].status];
  const details = status.details as readonly PackedMessage[]; // the type of Any says too little
  const headers = retryAfterMs === undefined ? {} : { "retry-after": String(Math.ceil(retryAfterMs / 1000)) };
  const challenge = reason === "UNAUTHENTICATED" ? { "www-authenticate": "Bearer" } : {};
  return jsonAnswer(httpStatus, { code, message, details: details.map(detailShown) }, { ...headers, ...challenge });
}

/** `debug` says the same as `value`, for people. */
function detailShown(detail: PackedMessage) {
  const value = detail.value.toString("base64").replace(/=+$/, "");
  return { type: packedType(detail), value, debug: unpackedJson(detail) };
}

/** Refuses what does not get as far as an RPC. */
export function rejectedCall(
  { status, code }: { readonly status: number; readonly code: string },
  message: string,
  headers: RpcAnswer["headers"] = {},
): RpcAnswer {
  return jsonAnswer(status, { code, message }, headers);
}

/** Ends with a line break, for whoever reads it in a terminal. */
function jsonAnswer(status: number, value: unknown, headers: RpcAnswer["headers"] = {}): RpcAnswer {
  return { status, body: `${JSON.stringify(value)}\n`, headers: { "content-type": "application/json", ...headers } };
}
