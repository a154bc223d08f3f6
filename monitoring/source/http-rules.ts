import type { HttpOutcome } from "../../src/telemetry/http-counters.ts";
import { heldBySidecar, increase, isOngoing, rate, type Scope, SIDECAR, SIDECAR_NAME, select } from "./expressions.ts";
import type { Rule } from "./rule.ts";

const QUARTER: Scope = { all: "", namespaced: "", range: "15m" };
const FIVE: Scope = { all: "", namespaced: "", range: "5m" };

function answers(...names: readonly HttpOutcome[]) {
  return { "onceward.http.answer": names.join("|") };
}

const REJECTED = answers("unavailable", "service_unreachable");

/** Alerts about the listener in front of a service. */
export const HTTP: readonly Rule[] = [
  {
    name: "OncewardHttpUnavailable",
    section: "the-guard-rejects-requests-or-gets-none",
    measure:
      `sum by (${SIDECAR}) (${rate("httpRequests", FIVE, REJECTED)}) / ` +
      `clamp_min(sum by (${SIDECAR}) (${rate("httpRequests", FIVE)}), 1) * ` +
      isOngoing(`by (${SIDECAR})`, "httpRequests", FIVE, REJECTED),
    comparison: ">",
    threshold: 0.01,
    lasts: "5m",
    severity: "critical",
    summary: `The HTTP proxy at ${SIDECAR_NAME} rejects more than 1% of requests with 503`,
    remedy:
      "These requests were not executed. `unavailable`: the store is not responding (see `/readyz`), or " +
      "http.body_memory is too small. `service_unreachable`: nothing listens at ONCEWARD_HTTP_UPSTREAM.",
  },
  {
    name: "OncewardHttpConnectionsRejected",
    section: "the-guard-rejects-requests-or-gets-none",
    measure: `sum by (${SIDECAR}) (${increase("httpRejectedConnections", FIVE)})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: `The HTTP proxy at ${SIDECAR_NAME} has too many connections and rejects new ones`,
    remedy:
      "Add sidecars, or raise the limit that the sidecar's log names: ONCEWARD_HTTP_CONNECTIONS_MAX or the limit " +
      "of open files.",
  },
  {
    name: "OncewardHttpOutcomeUnknown",
    section: "resolving-an-unknown-outcome",
    measure:
      `sum by (${SIDECAR}) (${increase("httpRequests", QUARTER, answers("outcome_unknown"))}) * ` +
      `(max by (${SIDECAR}) (${heldBySidecar(QUARTER)}) > bool 0)`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: `Clients of ${SIDECAR_NAME} get 409 because the outcome of their first request is unknown`,
    remedy:
      "The upstream was killed, or returned a 5xx, 401, 408, 425 or 429 that ONCEWARD_HTTP_RETRY_ON does not list. " +
      "`onceward find KEY --all-namespaces` takes a client's Idempotency-Key, and prints the cause and the commands " +
      "that resolve it. Check the upstream's data first.",
  },
  {
    name: "OncewardHttpNotRecorded",
    section: "resolving-an-unknown-outcome",
    measure: `sum by (${SIDECAR}) (${increase("httpRequests", QUARTER, answers("not_recorded"))})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "info",
    summary: `Responses at ${SIDECAR_NAME} were sent before they could be recorded`,
    remedy: "Check why the store did not respond. If a key stays held, OncewardUnknownRecords fires.",
  },
  {
    name: "OncewardHttpInProgress",
    section: "the-guard-rejects-requests-or-gets-none",
    measure:
      `sum by (${SIDECAR}) (${rate("httpRequests", QUARTER, answers("in_progress"))}) / ` +
      `clamp_min(sum by (${SIDECAR}) (${rate("httpRequests", QUARTER, answers("carried_out"))}), 1)`,
    comparison: ">",
    threshold: 0.05,
    lasts: "15m",
    severity: "info",
    summary: `Clients of ${SIDECAR_NAME} retry requests that are still in progress`,
    remedy: "The upstream is slower than the clients' timeout. Raise that timeout or the route's `wait`.",
  },
  {
    name: "OncewardHttpNoRequests",
    section: "the-guard-rejects-requests-or-gets-none",
    // The counters start at 0 with the process, so their totals cover its whole uptime.
    measure:
      `max by (${SIDECAR}) (${select("uptime", FIVE)} and ${select("httpListening", FIVE)} == 1 ` +
      `unless on (job, instance) (${select("httpRequests", FIVE)} > 0 or ${select("webhooks", FIVE)} > 0))`,
    comparison: ">",
    threshold: 3600,
    lasts: "0m",
    severity: "info",
    summary: `The guard at ${SIDECAR_NAME} has received no request since it started over an hour ago`,
    remedy:
      "The service is idle, or traffic bypasses the guard. On Kubernetes, set the Service's `targetPort` to the " +
      "name of the guarded port, not its number. Elsewhere, point clients at ONCEWARD_HTTP_LISTEN.",
  },
];
