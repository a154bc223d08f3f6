/** The errors that the guard returns instead of an upstream response. */
import type { ServerResponse } from "node:http";
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import type { ErrorStatus } from "../../service/status.ts";
import type { HttpCounters } from "../../telemetry/http-counters.ts";
import { countedAs, type Problem, sendProblem } from "../http/problem.ts";

/** The shortest retry delay, ms, because `Retry-After` counts whole seconds. */
const RETRY_AFTER_MS_MIN = 1000;

/** The error for a Begin that neither started an attempt nor has a response to replay. */
export function problemOf({ outcome, retryAfterMs }: BeginResponse): Problem {
  switch (outcome) {
    case "IN_PROGRESS":
    case "BACKING_OFF": {
      const wait = Math.max(Number(retryAfterMs ?? 0), RETRY_AFTER_MS_MIN);
      const detail = "A request with this idempotency key is still in progress. Retry later.";
      return { name: "in_progress", detail, retryAfterMs: wait };
    }
    case "MISMATCH":
      return {
        name: "key_reused",
        detail:
          "This idempotency key was already used for a different request. A retry must be identical to the first " +
          "request. Use a new key only for a new operation, because it executes again.",
      };
    case "UNRESOLVED": {
      const detail =
        "The outcome of the first request with this idempotency key is unknown, so it will not be executed again. " +
        "Contact the service's operator.";
      return { name: "outcome_unknown", detail };
    }
    default:
      return NOT_KEPT;
  }
}

export const NOT_KEPT: Problem = {
  name: "answer_not_kept",
  detail: "The request was already executed and will not be executed again, but its response is not stored.",
};

export const FAILED: Problem = {
  name: "request_failed",
  detail: "The first request with this idempotency key failed permanently. Use a new key to try again.",
};

/** The error for a Begin that failed. The request has not reached the upstream. */
export function problemOfError({ reason, retryAfterMs }: ErrorStatus): Problem {
  if (retryAfterMs === undefined) {
    return { name: "not_guarded", detail: `The idempotency check failed (${reason}). Contact the service's operator.` };
  }
  const wait = Math.max(retryAfterMs, RETRY_AFTER_MS_MIN);
  const detail = "The request was not executed because the idempotency store is unavailable or overloaded. Retry it.";
  return { name: reason === "OVERLOADED" ? "busy" : "store_unavailable", detail, retryAfterMs: wait };
}

/**
 * The error if the upstream received the request and did not send a complete response. `ambiguous` is the route's
 * setting for such an unknown outcome.
 */
export function upstreamAborted(ambiguous: HttpRoute["ambiguous"]): Problem {
  const retry = ambiguous === "retry";
  const cause = "The upstream connection closed before the response was complete, so the outcome is unknown.";
  const next = retry ? "Retry the request." : "The request will not be executed again. Contact the service's operator.";
  return { name: "service_broke_off", detail: `${cause} ${next}`, retry };
}

interface Rejected {
  readonly response: ServerResponse;
  readonly counters: HttpCounters;
}

/** Responds with an error, and counts it in the metrics. */
export function reject({ response, counters }: Rejected, problem: Problem): void {
  counters.count(countedAs(problem.name));
  sendProblem(response, problem);
}
