import {
  calls,
  DUPLICATES,
  held,
  hitRate,
  notable,
  quantile,
  rate,
  type Scope,
  select,
  unfinished,
  unknownShare,
} from "./expressions.ts";

const HERE: Scope = { all: "", namespaced: "", range: "5m" };

/** What an operator asks, and what answers. */
export const QUESTIONS: readonly (readonly [question: string, expression: string])[] = [
  [
    "How many Begins were duplicates?",
    `sum(${rate("calls", HERE, DUPLICATES)}) / sum(${rate("calls", HERE, calls("Begin"))})`,
  ],
  ["What share of effects was replayed?", hitRate(HERE)],
  ["How many attempts crashed or outlasted their lease?", unknownShare(HERE)],
  ["How many attempts were taken over?", `sum(${rate("notableEvents", HERE, notable("takeover"))})`],
  ["How many calls were fenced?", `sum(${rate("calls", HERE, calls("Complete", "fenced", "superseded"))})`],
  ["How many records are held?", held(HERE)],
  ["How many records are unknown or dead-lettered?", unfinished(HERE, "unknown|dead_lettered")],
  ["How old is the oldest unfinished record?", `max by (onceward_state) (${select("oldestUnfinished", HERE)})`],
  ["What is the RPC latency?", quantile(0.99, "rpcDuration", HERE, "rpc.method")],
  ["What is the store latency?", quantile(0.99, "storeDuration", HERE, "onceward.transition")],
  ["How long do calls wait?", quantile(0.99, "waitDuration", HERE, "onceward.wait.for")],
  ["How long are leases held?", quantile(0.99, "leaseHold", HERE, "onceward.outcome")],
  ["How many calls are rejected during backoff?", `sum(${rate("calls", HERE, calls("Begin", "backing_off"))})`],
  [
    "How many events arrive out of order?",
    `sum by (onceward_outcome) (${rate("calls", HERE, calls("Begin", "gap", "stale", "conflict"))})`,
  ],
  ["Is a single key retried excessively?", `max by (onceward_namespace) (${select("topDuplicates", HERE)})`],
];
