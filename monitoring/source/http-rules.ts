import type { HttpAnswer } from "../../src/telemetry/http-answers.ts";
import { increase, rate, type Scope, select } from "./expressions.ts";
import type { Rule } from "./rule.ts";

const QUARTER: Scope = { all: "", namespaced: "", range: "15m" };
const FIVE: Scope = { all: "", namespaced: "", range: "5m" };

function answers(...names: readonly HttpAnswer[]) {
  return { "onceward.http.answer": names.join("|") };
}

/** Alerts about the listener in front of a service. */
export const HTTP: readonly Rule[] = [
  {
    name: "OncewardHttpUnavailable",
    measure:
      `sum by (instance) (${rate("httpRequests", FIVE, answers("unavailable", "service_unreachable"))}) / ` +
      `clamp_min(sum by (instance) (${rate("httpRequests", FIVE)}), 1)`,
    comparison: ">",
    threshold: 0.01,
    lasts: "5m",
    severity: "critical",
    summary: "More than 1 % of the requests in front of the service at {{ $labels.instance }} are refused with 503",
    remedy:
      "None of them was carried out. `unavailable`: the store does not answer, see `/readyz`, or http.body_memory is " +
      "too small; `service_unreachable`: nothing listens at ONCEWARD_HTTP_UPSTREAM.",
  },
  {
    name: "OncewardHttpOutcomeUnknown",
    measure: `sum by (instance) (${increase("httpRequests", QUARTER, answers("outcome_unknown"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary:
      "Callers at {{ $labels.instance }} get 409, since nobody knows whether their first request was carried out",
    remedy:
      "The service answered 5xx or was killed. `onceward list --state unknown` names the keys: look into the " +
      "service's data, then `onceward resolve`.",
  },
  {
    name: "OncewardHttpNotRecorded",
    measure: `sum by (instance) (${increase("httpRequests", QUARTER, answers("not_recorded"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Answers at {{ $labels.instance }} were sent before they could be recorded",
    remedy: "Their keys are held, and a retry gets 409. Look why the store did not answer.",
  },
  {
    name: "OncewardHttpInProgress",
    measure:
      `sum by (instance) (${rate("httpRequests", QUARTER, answers("in_progress"))}) / ` +
      `clamp_min(sum by (instance) (${rate("httpRequests", QUARTER, answers("carried_out"))}), 1)`,
    comparison: ">",
    threshold: 0.05,
    lasts: "15m",
    severity: "info",
    summary: "Callers at {{ $labels.instance }} repeat requests that are still being worked on",
    remedy: "The service takes longer than they wait. Raise their time-out, or `wait` of the route.",
  },
  {
    name: "OncewardHttpNoRequests",
    // The counters start at 0 with the process, so their totals cover its whole uptime.
    measure:
      `max by (instance) (${select("uptime", FIVE)} and ${select("httpListening", FIVE)} == 1 ` +
      `unless on (job, instance) (${select("httpRequests", FIVE)} > 0 or ${select("webhooks", FIVE)} > 0))`,
    comparison: ">",
    threshold: 3600,
    lasts: "0m",
    severity: "warning",
    summary: "The guard at {{ $labels.instance }} has received no request since it started over an hour ago",
    remedy:
      "Traffic may be bypassing the guard. On Kubernetes, set the Service's `targetPort` to the name of the guarded " +
      "port, not its number. Elsewhere, point clients at ONCEWARD_HTTP_LISTEN.",
  },
];
