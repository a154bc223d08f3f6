/** What callers get in place of an answer of the service, by the rules of their route. */
import type { ServerResponse } from "node:http";
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import type { ErrorStatus } from "../../service/status.ts";
import type { HttpAnswers } from "../../telemetry/http-answers.ts";
import { countedAs, PROBLEMS, type Problem, type ProblemName, sendAnswer, sendProblem } from "../http/problem.ts";

/** Shortest time after which a caller should come again, ms: `Retry-After` counts seconds. */
const RETRY_AFTER_MS_MIN = 1000;

/** Why a request did not reach the service, where an attempt was not started and no answer is stored. */
export function problemOf({ outcome, retryAfterMs }: BeginResponse): Problem {
  switch (outcome) {
    case "IN_PROGRESS":
    case "BACKING_OFF": {
      const wait = Math.max(Number(retryAfterMs ?? 0), RETRY_AFTER_MS_MIN);
      const detail = "The first request with this key is still being worked on: send yours again later.";
      return { name: "in_progress", detail, retryAfterMs: wait };
    }
    case "MISMATCH":
      return {
        name: "key_reused",
        detail: "The key was used for another request: send this one with a key of its own.",
      };
    case "UNRESOLVED": {
      const detail =
        "Nobody knows whether the first request with this key was carried out, so it is not repeated: ask the " +
        "service's operator.";
      return { name: "outcome_unknown", detail };
    }
    default:
      return NOT_KEPT;
  }
}

export const NOT_KEPT: Problem = {
  name: "answer_not_kept",
  detail: "The request was carried out before. Its answer was not kept, and it is not repeated.",
};

/** Why a request could not be guarded. It has not reached the service. */
export function problemOfError({ reason, retryAfterMs }: ErrorStatus): Problem {
  if (retryAfterMs === undefined) {
    return { name: "not_guarded", detail: `The request could not be guarded (${reason}): ask the service's operator.` };
  }
  const wait = Math.max(retryAfterMs, RETRY_AFTER_MS_MIN);
  const detail = "The request was not carried out, since nothing can be recorded at the moment: send it again.";
  return { name: reason === "OVERLOADED" ? "busy" : "store_unavailable", detail, retryAfterMs: wait };
}

/** The first version of the Agentic Commerce Protocol that answers 422 to another request under the same key. */
const ACP_CONFLICT_SINCE = "2026-04-17";
const ACP_CODES: Partial<Readonly<Record<ProblemName, string>>> = {
  key_missing: "idempotency_key_required",
  in_progress: "idempotency_in_flight",
  key_reused: "idempotency_conflict",
};

interface Refused {
  readonly response: ServerResponse;
  readonly answers: HttpAnswers;
}

/** Answers by the rules of a route's preset, and counts it. */
export function refuse({ response, answers }: Refused, problem: Problem, { preset }: Pick<HttpRoute, "preset">): void {
  const { name, detail, retryAfterMs } = problem;
  answers.count(countedAs(name));
  const { status } = PROBLEMS[name];
  if (preset === "acp") {
    const version = response.req.headers["api-version"]?.toString() ?? ACP_CONFLICT_SINCE;
    const isOlder = name === "key_reused" && version < ACP_CONFLICT_SINCE;
    const type = status >= 500 ? "service_unavailable" : "invalid_request";
    const value = { type, code: ACP_CODES[name] ?? name, message: detail };
    sendAnswer(response, { status: isOlder ? 409 : status, value, retryAfterMs });
  } else if (preset === "stripe") {
    const isReused = name === "key_reused";
    const type = isReused ? "idempotency_error" : status >= 500 ? "api_error" : "invalid_request_error";
    const code = name === "in_progress" ? "idempotency_key_in_use" : name;
    const value = { error: { type, ...(!isReused && { code }), message: detail } };
    sendAnswer(response, { status: isReused ? 400 : status, value, retryAfterMs });
  } else sendProblem(response, problem);
}
