/** When each alert fires and when it does not, as series written by hand. `a+bxn`: from a on, b more n times. */

import { ACCESS_CASES } from "./access-cases.ts";
import { DEPLOYMENT_CASES } from "./deployment-cases.ts";
import { EFFECTS } from "./effect-cases.ts";
import { HTTP_CASES } from "./http-cases.ts";
import { INBOX_CASES } from "./inbox-cases.ts";
import { OUTBOX_CASES } from "./outbox-cases.ts";
import { RECORD_CASES } from "./record-cases.ts";
import { REPLICATION_CASES } from "./replication-cases.ts";
import { RETRY_CASES } from "./retry-cases.ts";
import { begins, bucket, error, event, PROCESS, pay, type RuleCase, shard, uptime } from "./rule-case.ts";

const RARE = "0x4 1x4 2x4 3x4 4x4 5x4";
const up = `up{${PROCESS}}`;
const build = `onceward_build_info{${PROCESS}}`;

const STORE: readonly RuleCase[] = [
  {
    rule: "OncewardShardDown",
    story: "one of two sidecars cannot reach one of two shards",
    series: { [shard("a")]: "1x10", [shard("b")]: "1x10", [shard("b", "c")]: "1x3 0x7" },
    at: "6m",
    fires: [{ labels: { onceward_shard: "b" }, summary: "Shard b is not served by every sidecar" }],
  },
  {
    rule: "OncewardShardDown",
    story: "one of three shards is stopped after a loss, and the only pod is new and not ready",
    series: { [shard("a")]: "_x3 1x7", [shard("b")]: "_x3 0x7", [shard("c")]: "_x3 1x7", [uptime]: "_x3 2+60x7" },
    at: "6m",
    fires: [{ labels: { onceward_shard: "b" }, summary: "Shard b is not served by every sidecar" }],
  },
  {
    rule: "OncewardShardDown",
    story: "the only shard is stopped after a loss, and no call arrives",
    series: { [shard("main")]: "1x3 0x7", [uptime]: "9000+60x10" },
    at: "6m",
    fires: [{ labels: { onceward_shard: "main" }, summary: "Shard main is not served by every sidecar" }],
  },
  {
    rule: "OncewardShardDown",
    story: "each new pod of a rolling update is first scraped while it connects",
    series: {
      ...{ [shard("a")]: "_x3 0 1x6", [uptime]: "_x3 2+60x7" },
      ...{ [shard("a", "b")]: "_x4 0 1x5", [uptime.replace('"a"', '"b"')]: "_x4 2+60x6" },
    },
    at: "4m",
    fires: [],
  },
  {
    rule: "OncewardShardDown",
    story: "a shard is away for a moment",
    series: { [shard("a")]: "1x3 0 1x6" },
    at: "6m",
    fires: [],
  },
  {
    rule: "OncewardLeaseNodeDown",
    story: "a lease node is away for long",
    series: { [`onceward_lease_node_up{${PROCESS},onceward_node="h1:6379"}`]: "1 0x20" },
    at: "10m",
    fires: [{ labels: { onceward_node: "h1:6379" }, summary: "Lease node h1:6379 does not vote" }],
  },
  {
    rule: "OncewardLeaseNodeDown",
    story: "a lease node restarts",
    series: { [`onceward_lease_node_up{${PROCESS},onceward_node="h1:6379"}`]: "1 0x2 1x20" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardGapWindow",
    story: "a flush was noticed",
    series: { [`onceward_gap_windows{${PROCESS}}`]: "0x3 1x10" },
    at: "5m",
    fires: [{ labels: {}, summary: "The store has lost acknowledged records" }],
  },
  {
    rule: "OncewardGapWindow",
    story: "nothing was lost",
    series: { [`onceward_gap_windows{${PROCESS}}`]: "0x10" },
    at: "5m",
    fires: [],
  },
  {
    rule: "OncewardEvictedRecords",
    story: "a full Redis drops keys",
    series: { [`onceward_evicted_records_total{${PROCESS},onceward_shard="a"}`]: "0x5 100+100x10" },
    at: "10m",
    fires: [{ labels: { onceward_shard: "a" }, summary: "Redis is evicting keys on shard a" }],
  },
  {
    rule: "OncewardEvictedRecords",
    story: "it did before this sidecar came",
    series: { [`onceward_evicted_records_total{${PROCESS},onceward_shard="a"}`]: "100x20" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardSuccessAfterFailure",
    story: "an attempt succeeds after an operator resolved its record as failed",
    series: { [event("success_after_failure")]: "0x5 1x10" },
    at: "10m",
    fires: [{ labels: pay, summary: "Effects of pay succeeded after their records had finished as failed" }],
  },
  {
    rule: "OncewardSuccessAfterFailure",
    story: "late results differ from those that ask stored",
    series: { [event("success_after_failure")]: "0x15", [event("differing_completion")]: "0+1x15" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardRestoredCompletions",
    story: "a completion finds no record",
    series: { [event("restored_completion")]: "0x5 1x10" },
    at: "10m",
    fires: [{ labels: pay, summary: "Completions in pay restored missing records" }],
  },
  {
    rule: "OncewardRestoredCompletions",
    story: "completions come late only",
    series: { [event("restored_completion")]: "0x15", [event("late_completion")]: "0+1x15" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardUnguardedStarts",
    story: "the store is away and effects run all the same",
    series: { [event("unguarded_start")]: "0x5 0+7x10" },
    at: "10m",
    fires: [{ labels: pay, summary: "Effects of pay run without a record, since the store is unreachable" }],
  },
  {
    rule: "OncewardUnguardedStarts",
    story: "none runs so",
    series: { [event("unguarded_start")]: "0x15" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardConfigurationWarning",
    story: "Redis may evict and does not persist",
    series: {
      [`onceward_gap_windows{${PROCESS}}`]: "0x30",
      [`onceward_warnings{${PROCESS},onceward_warning="MAXMEMORY_POLICY"}`]: "1x30",
      [`onceward_warnings{${PROCESS},onceward_warning="NO_PERSISTENCE"}`]: "1x30",
    },
    at: "15m",
    fires: [{ labels: { instance: "a" }, summary: "The store of a has 2 active warnings" }],
  },
  {
    rule: "OncewardConfigurationWarning",
    story: "there is nothing to find",
    series: { [`onceward_gap_windows{${PROCESS}}`]: "0x30" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardStoreSlow",
    story: "two in a hundred take a second",
    series: { [bucket("0.5")]: "0+98x40", [bucket("1")]: "0+100x40", [bucket("+Inf")]: "0+100x40" },
    at: "30m",
    fires: [
      {
        labels: { onceward_transition: "begin" },
        summary: "The p99 store latency of begin exceeds 500 ms",
      },
    ],
  },
  {
    rule: "OncewardStoreSlow",
    story: "a quiet service has a slow call every five minutes",
    series: { [bucket("0.5")]: "0x40", [bucket("1")]: RARE, [bucket("+Inf")]: RARE },
    at: "24m",
    fires: [],
  },
  {
    rule: "OncewardStoreSlow",
    story: "all are quick",
    series: { [bucket("0.5")]: "0+100x40", [bucket("1")]: "0+100x40", [bucket("+Inf")]: "0+100x40" },
    at: "30m",
    fires: [],
  },
  {
    rule: "OncewardSweepBehind",
    story: "the sweep falls behind",
    series: { [`onceward_sweep_lag_seconds{${PROCESS},onceward_shard="main"}`]: "0+60x60" },
    at: "40m",
    fires: [
      { labels: { instance: "a" }, summary: "The sweep of expired records on a is more than ten minutes behind" },
    ],
  },
  {
    rule: "OncewardSweepBehind",
    story: "it catches up",
    series: { [`onceward_sweep_lag_seconds{${PROCESS},onceward_shard="main"}`]: "700x5 0x50" },
    at: "40m",
    fires: [],
  },
];

const REST: readonly RuleCase[] = [
  {
    rule: "OncewardSidecarDown",
    story: "a sidecar has stopped",
    series: { [up]: "1x3 0x60", [build]: "1x3 stale" },
    at: "60m",
    fires: [{ labels: { instance: "a" }, summary: "The sidecar a is stopped or cannot be scraped" }],
  },
  {
    rule: "OncewardSidecarDown",
    story: "a rolling update deletes the pod",
    series: { [up]: "1x3 0 stale", [build]: "1x3 stale" },
    at: "9m",
    fires: [],
  },
  {
    rule: "OncewardSidecarDown",
    story: "another program's target is down",
    series: { [up]: "1x20", [build]: "1x20", 'up{job="node",instance="a"}': "0x20" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardErrors",
    story: "the pods of a long rolling update reject calls as they stop",
    series: { [error("SHUTTING_DOWN")]: "0+100x30", [error("INTERNAL")]: "0x30", [begins("started")]: "0+900x30" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardKeyMissing",
    story: "a single replay needs a key that the sidecar lacks",
    series: { [error("KEY_MISSING")]: "_x5 1x30" },
    at: "8m",
    fires: [{ labels: { instance: "a" }, summary: "a lacks the key of encrypted records or events" }],
  },
  {
    rule: "OncewardKeyMissing",
    story: "a delivery has waited for its key for half an hour",
    series: { [error("KEY_MISSING")]: "0+12x30" },
    at: "30m",
    fires: [{ labels: { instance: "a" }, summary: "a lacks the key of encrypted records or events" }],
  },
  {
    rule: "OncewardKeyMissing",
    story: "no call has needed the key for twenty minutes",
    series: { [error("KEY_MISSING")]: "_x5 1x30" },
    at: "26m",
    fires: [],
  },
  {
    rule: "OncewardErrors",
    story: "the store restarts",
    series: { [error("STORE_UNAVAILABLE")]: "0x5 100 200 300x20", [begins("started")]: "0+900x30" },
    at: "11m",
    fires: [],
  },
  {
    rule: "OncewardErrors",
    story: "the store is away for one call in ten",
    series: { [error("STORE_UNAVAILABLE")]: "0+100x30", [begins("started")]: "0+900x30" },
    at: "15m",
    fires: [{ labels: {}, summary: "More than 1% of calls fail with a server error" }],
  },
  {
    rule: "OncewardErrors",
    story: "a full inbox has its own alert",
    series: {
      [error("INBOX_FULL")]: "0+900x30",
      [error("STORE_UNAVAILABLE")]: "0x30",
      [begins("started")]: "0+900x30",
    },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardErrors",
    story: "callers send nonsense",
    series: {
      [error("INVALID_ARGUMENT")]: "0+900x30",
      [error("STORE_UNAVAILABLE")]: "0x30",
      [begins("started")]: "0+900x30",
    },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardWaitersSaturated",
    story: "nine of ten places are taken",
    series: { [`onceward_waiting_calls{${PROCESS}}`]: "90x20", [`onceward_waiting_calls_limit{${PROCESS}}`]: "100x20" },
    at: "10m",
    fires: [{ labels: { instance: "a" }, summary: "a is close to its limit of waiting calls" }],
  },
  {
    rule: "OncewardWaitersSaturated",
    story: "a wave of waiters comes and goes",
    series: {
      [`onceward_waiting_calls{${PROCESS}}`]: "90x3 10x17",
      [`onceward_waiting_calls_limit{${PROCESS}}`]: "100x20",
    },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardInFlightSaturated",
    story: "the process is nearly full",
    series: {
      [`onceward_in_flight_calls{${PROCESS}}`]: "4000x20",
      [`onceward_in_flight_calls_limit{${PROCESS}}`]: "4096x20",
    },
    at: "10m",
    fires: [{ labels: { instance: "a" }, summary: "a is close to its limit of calls in flight" }],
  },
  {
    rule: "OncewardInFlightSaturated",
    story: "there is room",
    series: {
      [`onceward_in_flight_calls{${PROCESS}}`]: "400x20",
      [`onceward_in_flight_calls_limit{${PROCESS}}`]: "4096x20",
    },
    at: "10m",
    fires: [],
  },
];

export const RULE_CASES: readonly RuleCase[] = [
  ...RECORD_CASES,
  ...EFFECTS,
  ...STORE,
  ...REST,
  ...HTTP_CASES,
  ...INBOX_CASES,
  ...OUTBOX_CASES,
  ...ACCESS_CASES,
  ...DEPLOYMENT_CASES,
  ...REPLICATION_CASES,
  ...RETRY_CASES,
];
