/**
 * A route's preset makes the guard's errors look like those of a known API, so that its SDKs understand them: Stripe,
 * or the Agentic Commerce Protocol (ACP). For example, Stripe's SDK treats JSON without `error` as a success.
 */
import type { HttpRoute } from "../../config/http-routes.ts";
import { type RawHeaders, valuesOf, without } from "./headers.ts";

/** The first version of the Agentic Commerce Protocol that responds with 422 to a reused key. */
const ACP_CONFLICT_SINCE = "2026-04-17";
const ACP_CODES: Readonly<Record<string, string>> = {
  key_missing: "idempotency_key_required",
  in_progress: "idempotency_in_flight",
  key_reused: "idempotency_conflict",
};
const RETRY_HEADERS: ReadonlySet<string> = new Set(["x-should-retry", "stripe-should-retry"]);

/** An error that the proxy itself returns. */
interface OwnError {
  readonly name: string;
  readonly status: number;
  readonly detail: string;
}

interface PresetError {
  readonly status: number;
  readonly value: object;
}

export function acpError({ name, status, detail }: OwnError, version: string = ACP_CONFLICT_SINCE): PresetError {
  const type = status >= 500 ? "service_unavailable" : "invalid_request";
  const value = { type, code: ACP_CODES[name] ?? name, message: detail };
  return { status: name === "key_reused" && version < ACP_CONFLICT_SINCE ? 409 : status, value };
}

export function stripeError({ name, status, detail }: OwnError): PresetError {
  if (name === "key_reused") return { status: 400, value: { error: { type: "idempotency_error", message: detail } } };
  const type = status >= 500 ? "api_error" : "invalid_request_error";
  const code = name === "in_progress" ? "idempotency_key_in_use" : name;
  return { status, value: { error: { type, code, message: detail } } };
}

/** Adds the header that stops SDKs from retrying, in place of the upstream's. By default they retry 409 and 5xx. */
export function withoutRetry(headers: RawHeaders, preset: HttpRoute["preset"]): RawHeaders {
  const name = preset === "stripe" ? "Stripe-Should-Retry" : "X-Should-Retry";
  const isCrossOrigin = valuesOf(headers, "access-control-allow-origin").length > 0;
  const exposed = isCrossOrigin ? ["Access-Control-Expose-Headers", name] : [];
  return [...without(headers, RETRY_HEADERS), name, "false", ...exposed];
}
