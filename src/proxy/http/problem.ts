/** Answers of the listener's own, as `application/problem+json` (RFC 9457). */
import { randomUUID } from "node:crypto";
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import { runAfter } from "../../base/wait.ts";
import type { HttpAnswer } from "../../telemetry/http-answers.ts";

const DOCS = "https://github.com/onceward/onceward/blob/main/docs";
/** Longest rest of a request's body that is read only to keep the connection, bytes. */
const REST_BYTES_MAX = 64 * 1024;
/** How long a longer one is thrown away, ms: who is cut off while it sends does not read why. */
const REST_MS_MAX = 1000;

/** Every reason for which the listener answers in place of the service. `retry`: the same request may succeed later. */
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
  body_too_long: { status: 413, retry: false },
  key_reused: { status: 422, retry: false },
  head_too_long: { status: 431, retry: false },
  not_guarded: { status: 500, retry: false },
  webhook_elsewhere: { status: 404, retry: false },
  webhook_unsigned: { status: 400, retry: false },
  webhook_malformed: { status: 400, retry: false },
  webhook_wrong_signature: { status: 403, retry: false },
  webhook_too_old: { status: 403, retry: false },
  webhook_too_new: { status: 403, retry: true },
  webhook_id_missing: { status: 400, retry: false },
  webhook_id_reused: { status: 422, retry: false },
  webhook_unordered: { status: 422, retry: false },
  webhook_postponed: { status: 503, retry: true },
  service_broke_off: { status: 502, retry: false },
  service_unreachable: { status: 503, retry: true },
  store_unavailable: { status: 503, retry: true },
  busy: { status: 503, retry: true },
} as const satisfies Record<string, { status: number; retry: boolean }>;

/** Problems that are counted singly, or under another name. */
const COUNTED: Partial<Readonly<Record<ProblemName, HttpAnswer>>> = {
  ...{ in_progress: "in_progress", outcome_unknown: "outcome_unknown", answer_not_kept: "answer_not_kept" },
  ...{ key_reused: "key_reused", service_unreachable: "service_unreachable", service_broke_off: "service_broke_off" },
  ...{ store_unavailable: "unavailable", busy: "unavailable", not_guarded: "unavailable" },
};

/** The name under which a problem is counted. */
export function countedAs(name: ProblemName): HttpAnswer {
  return COUNTED[name] ?? "refused";
}

export type ProblemName = keyof typeof PROBLEMS;

export interface Problem {
  readonly name: ProblemName;
  /** What has happened, and what mends it. */
  readonly detail: string;
  /** When to send the request again, ms from now; undefined = this is not said. */
  readonly retryAfterMs?: number | undefined;
}

/** A problem's body, and the headers that belong to it. */
export function problemText({ name, detail }: Problem): { readonly status: number; readonly text: string } {
  const { status, retry } = PROBLEMS[name];
  const page = name.startsWith("webhook_") ? "webhooks" : "guard";
  const type = `${DOCS}/${page}.md#${name.replaceAll("_", "-")}`;
  const instance = `urn:uuid:${randomUUID()}`;
  const value = { type, title: STATUS_CODES[status], status, detail, instance, retryable: retry };
  return { status, text: `${JSON.stringify(value)}\n` };
}

/** Answers with a problem, unless an answer has begun. */
export function sendProblem(response: ServerResponse, problem: Problem): void {
  const { status, text } = problemText(problem);
  sendText(response, { status, text, contentType: PROBLEM_TYPE, retryAfterMs: problem.retryAfterMs });
}

export const PROBLEM_TYPE = "application/problem+json";

interface OwnAnswer {
  readonly status: number;
  readonly value: unknown;
  readonly retryAfterMs: number | undefined;
}

/** Answers with JSON, unless an answer has begun. */
export function sendAnswer(response: ServerResponse, { status, value, retryAfterMs }: OwnAnswer): void {
  sendText(response, { status, text: `${JSON.stringify(value)}\n`, contentType: "application/json", retryAfterMs });
}

interface TextAnswer {
  readonly status: number;
  readonly text: string;
  readonly contentType: string;
  readonly retryAfterMs: number | undefined;
}

function sendText(response: ServerResponse, { status, text, contentType, retryAfterMs }: TextAnswer): void {
  const { req: request } = response;
  if (response.headersSent || response.closed) return;
  if (retryAfterMs !== undefined) response.setHeader("retry-after", Math.ceil(retryAfterMs / 1000));
  const isCutShort = !request.complete && mayGoOn(request);
  if (isCutShort) response.setHeader("connection", "close");
  response.writeHead(status, { "content-type": contentType, "content-length": Buffer.byteLength(text) });
  if (request.method !== "HEAD") response.write(text);
  const end = () => void response.end();
  request.resume();
  if (!isCutShort) {
    end();
    return;
  }
  request.once("end", end);
  response.once("close", runAfter(REST_MS_MAX, end));
}

/** Whether much may follow of a body, or nothing though it was announced. */
function mayGoOn({ headers }: IncomingMessage): boolean {
  const { "content-length": length, "transfer-encoding": coding, expect } = headers;
  return Number(length) > REST_BYTES_MAX || coding !== undefined || expect !== undefined;
}
