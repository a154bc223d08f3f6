import { heldRecords, PROCESS, type RuleCase, uptime, webhooks } from "./rule-case.ts";

const answered = (answer: string) => `onceward_http_requests_total{${PROCESS},onceward_http_answer="${answer}"}`;
const labels = { instance: "a" };
const listening = `onceward_http_listening{${PROCESS}}`;
const rejected = `onceward_http_rejected_connections_total{${PROCESS}}`;
const idle = { [uptime]: "0+60x90", [listening]: "1x90", [answered("passed")]: "0x90" };

/** When the alerts about the listener in front of a service fire and when they do not. */
export const HTTP_CASES: readonly RuleCase[] = [
  {
    rule: "OncewardHttpUnavailable",
    story: "the store is away",
    series: { [answered("unavailable")]: "0+60x30", [answered("carried_out")]: "0+600x30" },
    at: "15m",
    fires: [{ labels, summary: "The HTTP proxy at a rejects more than 1% of requests with 503" }],
  },
  {
    rule: "OncewardHttpUnavailable",
    story: "the application takes two minutes to start in a rolling update",
    series: { [answered("service_unreachable")]: "0x5 60 120x20", [answered("carried_out")]: "0x7 0+600x20" },
    at: "11m",
    fires: [],
  },
  {
    rule: "OncewardHttpUnavailable",
    story: "one request met a restart of the service",
    series: { [answered("service_unreachable")]: "0x10 1x20", [answered("carried_out")]: "0+600x30" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardHttpConnectionsRejected",
    story: "the proxy reaches its limit",
    series: { [rejected]: "0x8 40x12" },
    at: "10m",
    fires: [{ labels, summary: "The HTTP proxy at a has too many connections and rejects new ones" }],
  },
  {
    rule: "OncewardHttpConnectionsRejected",
    story: "the rejections have stopped",
    series: { [rejected]: "0x2 40x18" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardHttpOutcomeUnknown",
    story: "somebody comes back for a request that ended with 500",
    series: { [answered("outcome_unknown")]: "0x5 1x15", [heldRecords]: "0x4 1x16" },
    at: "10m",
    fires: [{ labels, summary: "Clients of a get 409 because the outcome of their first request is unknown" }],
  },
  {
    rule: "OncewardHttpOutcomeUnknown",
    story: "the record has been resolved",
    series: { [answered("outcome_unknown")]: "0x5 1x15", [heldRecords]: "0x4 1x3 0x12" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardHttpOutcomeUnknown",
    story: "all is well",
    series: { [answered("outcome_unknown")]: "0x20", [answered("carried_out")]: "0+600x20" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardHttpNotRecorded",
    story: "the store went away while the service worked",
    series: { [answered("not_recorded")]: "0x5 3x15" },
    at: "10m",
    fires: [{ labels, summary: "Responses at a were sent before they could be recorded" }],
  },
  {
    rule: "OncewardHttpNotRecorded",
    story: "every answer is recorded",
    series: { [answered("not_recorded")]: "0x20", [answered("carried_out")]: "0+600x20" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardHttpInProgress",
    story: "one in six requests comes too early",
    series: { [answered("in_progress")]: "0+100x60", [answered("carried_out")]: "0+600x60" },
    at: "45m",
    fires: [{ labels, summary: "Clients of a retry requests that are still in progress" }],
  },
  {
    rule: "OncewardHttpInProgress",
    story: "a few are repeated early",
    series: { [answered("in_progress")]: "0+1x60", [answered("carried_out")]: "0+600x60" },
    at: "45m",
    fires: [],
  },
  {
    rule: "OncewardHttpNoRequests",
    story: "a Service bypasses the guard",
    series: idle,
    at: "61m",
    fires: [{ labels, summary: "The guard at a has received no request since it started over an hour ago" }],
  },
  {
    rule: "OncewardHttpNoRequests",
    story: "the first hour has not passed",
    series: idle,
    at: "59m",
    fires: [],
  },
  {
    rule: "OncewardHttpNoRequests",
    story: "one request arrived before the first scrape",
    series: { ...idle, [answered("carried_out")]: "1x90" },
    at: "90m",
    fires: [],
  },
  {
    rule: "OncewardHttpNoRequests",
    story: "the proxy receives only webhooks",
    series: { ...idle, [webhooks("taken")]: "0x5 1x85" },
    at: "90m",
    fires: [],
  },
  {
    rule: "OncewardHttpNoRequests",
    story: "the sidecar has no guard",
    series: { ...idle, [listening]: "0x90" },
    at: "90m",
    fires: [],
  },
];
