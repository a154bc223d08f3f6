/**
 * The errors that the proxy itself returns, called problems. They are sent as `application/problem+json` (RFC 9457),
 * unless the route's preset selects the error format of another API, such as Stripe's.
 */
import { randomUUID } from "node:crypto";
import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { HttpRoute } from "../../config/http-routes.ts";
import type { HttpOutcome } from "../../telemetry/http-counters.ts";
import { corsHeadersForError } from "./cors.ts";
import type { RawHeaders } from "./headers.ts";
import { endAfterUpload } from "./pass-on.ts";
import { acpError, stripeError, withoutRetry } from "./presets.ts";
import { serverSpanOf } from "./trace.ts";

export const DOCS = "https://github.com/onceward/onceward/blob/main/docs";
/** An unread request body up to this size is discarded to keep the connection open, bytes. */
const REST_BYTES_MAX = 64 * 1024;

/** Every error that the proxy returns itself. `retry` is true if the same request may succeed later. */
export const PROBLEMS = {
  bad_request: { status: 400, retry: false },
  key_missing: { status: 400, retry: false },
  key_invalid: { status: 400, retry: false },
  scope_missing: { status: 400, retry: false },
  scope_expires: { status: 400, retry: false },
  scope_invalid: { status: 401, retry: false },
  request_timeout: { status: 408, retry: true },
  in_progress: { status: 409, retry: true },
  outcome_unknown: { status: 409, retry: false },
  answer_not_kept: { status: 409, retry: false },
  request_failed: { status: 409, retry: false },
  body_too_long: { status: 413, retry: false },
  key_reused: { status: 422, retry: false },
  head_too_long: { status: 431, retry: false },
  not_guarded: { status: 500, retry: false },
  /** The request was sent to a webhook's `upstream` path instead of its `path`. */
  webhook_elsewhere: { status: 404, retry: false },
  webhook_no_upstream: { status: 404, retry: false },
  webhook_unsigned: { status: 400, retry: false },
  webhook_malformed: { status: 400, retry: false },
  webhook_wrong_signature: { status: 403, retry: false },
  webhook_too_old: { status: 403, retry: false },
  webhook_too_new: { status: 403, retry: true },
  webhook_id_missing: { status: 400, retry: false },
  webhook_id_reused: { status: 422, retry: false },
  /** The event belongs to a stream, but has no sequence number. */
  webhook_unordered: { status: 422, retry: false },
  webhook_postponed: { status: 503, retry: true },
  webhook_inbox_full: { status: 503, retry: true },
  service_broke_off: { status: 502, retry: false },
  service_unreachable: { status: 503, retry: true },
  store_unavailable: { status: 503, retry: true },
  busy: { status: 503, retry: true },
} as const satisfies Record<string, { status: number; retry: boolean }>;

/** The metric label of each problem. Those not listed are counted as `refused`. */
const COUNTED: Partial<Readonly<Record<ProblemName, HttpOutcome>>> = {
  in_progress: "in_progress",
  outcome_unknown: "outcome_unknown",
  answer_not_kept: "answer_not_kept",
  key_reused: "key_reused",
  service_unreachable: "service_unreachable",
  service_broke_off: "service_broke_off",
  store_unavailable: "unavailable",
  busy: "unavailable",
  not_guarded: "unavailable",
  request_failed: "answer_not_kept",
};

export function countedAs(name: ProblemName): HttpOutcome {
  return COUNTED[name] ?? "refused";
}

export type ProblemName = keyof typeof PROBLEMS;

export interface Problem {
  readonly name: ProblemName;
  /** What happened, and how to fix it. */
  readonly detail: string;
  /** The delay for `Retry-After`, ms; undefined to omit the header. */
  readonly retryAfterMs?: number | undefined;
  /** Overrides the status in {@link PROBLEMS}. */
  readonly status?: number | undefined;
  /** Overrides `retry` in {@link PROBLEMS}. With "unknown", no header is added that stops an SDK from retrying. */
  readonly retry?: boolean | "unknown";
}

export const STOPPING_PROBLEM: Problem = {
  name: "busy",
  detail: "The sidecar is stopping, so the request was not forwarded. Retry later.",
  retryAfterMs: 1000,
};

export const PROBLEM_TYPE = "application/problem+json";

interface ErrorBody {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
}

/** The last problem and the start of its JSON. During an overload, most responses are for the same problem. */
let last: { readonly problem: Problem; readonly json: string } | undefined;

/** Formats a problem as `application/problem+json`. */
export function problemText(problem: Problem): ErrorBody {
  const { name, detail, status = PROBLEMS[name].status, retry = PROBLEMS[name].retry } = problem;
  if (last?.problem !== problem) {
    const page = name.startsWith("webhook_") ? "webhooks" : "guard";
    const type = `${DOCS}/${page}.md#${name.replaceAll("_", "-")}`;
    last = { problem, json: JSON.stringify({ type, title: STATUS_CODES[status], status, detail }).slice(0, -1) };
  }
  const text = `${last.json},"instance":"urn:uuid:${randomUUID()}","retryable":${retry === true}}\n`;
  return { status, contentType: PROBLEM_TYPE, text };
}

/** Formats a problem in the error format of a preset. */
export function presetText({ headers }: IncomingMessage, problem: Problem, preset: HttpRoute["preset"]): ErrorBody {
  if (preset === "ietf") return problemText(problem);
  const error = { ...problem, status: problem.status ?? PROBLEMS[problem.name].status };
  const { status, value } = preset === "acp" ? acpError(error, headers["api-version"]?.toString()) : stripeError(error);
  return { status, contentType: "application/json", text: `${JSON.stringify(value)}\n` };
}

type RouteFinder = (request: IncomingMessage) => HttpRoute | undefined;
const routeFinders = new WeakMap<Socket, RouteFinder>();

/**
 * Makes every problem on a server use the error format of its request's route, whichever code sends it. `findRoute` is
 * stored once per connection and called only for a problem, so successful requests do no extra work.
 */
export function formatProblemsByRoute(server: Server, findRoute: RouteFinder): void {
  server.on("connection", (socket) => routeFinders.set(socket, findRoute));
}

/** The whole response for a problem. */
export function problemResponse(
  request: IncomingMessage,
  problem: Problem,
): ErrorBody & { readonly headers: RawHeaders } {
  const { name, retryAfterMs, retry = PROBLEMS[name].retry } = problem;
  const { preset = "ietf", key } = routeFinders.get(request.socket)?.(request) ?? {};
  const { status, contentType, text } = presetText(request, problem, preset);
  const headers = ["content-type", contentType, "content-length", String(Buffer.byteLength(text))];
  headers.push(...corsHeadersForError(request, key));
  if (retryAfterMs !== undefined) headers.push("retry-after", String(Math.ceil(retryAfterMs / 1000)));
  if (name === "scope_invalid") headers.push("www-authenticate", 'Bearer error="invalid_token"');
  return { status, contentType, text, headers: retry === false ? withoutRetry(headers, preset) : headers };
}

/** Responds with a problem, unless a response has begun. */
export function sendProblem(response: ServerResponse, problem: Problem): void {
  const { req: request } = response;
  if (response.headersSent || response.closed) return;
  serverSpanOf(request)?.set({ "onceward.http.problem": problem.name });
  const { status, headers, text } = problemResponse(request, problem);
  // The application may have exited for good, and a new connection can reach another pod.
  if (problem.name === "service_unreachable") response.shouldKeepAlive = false;
  const closesConnection = !request.complete && mayHaveLongRest(request);
  response.writeHead(status, closesConnection ? [...headers, "connection", "close"] : [...headers]);
  const body = request.method === "HEAD" ? "" : text;
  request.resume();
  if (!closesConnection) {
    response.end(body);
    return;
  }
  if (body !== "") response.write(body);
  endAfterUpload(response);
}

/** True if the rest of the body may be long, or may never come because the client waits for `100 Continue`. */
function mayHaveLongRest({ headers }: IncomingMessage): boolean {
  const { "content-length": length, "transfer-encoding": coding, expect } = headers;
  return Number(length) > REST_BYTES_MAX || coding !== undefined || expect !== undefined;
}
