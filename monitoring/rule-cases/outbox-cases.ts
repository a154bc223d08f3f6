import { PROCESS, type RuleCase } from "./rule-case.ts";

const job = { job: "onceward" };
const source = { ...job, onceward_inbox_source: "orders" };
const up = `onceward_outbox_up{${PROCESS}}`;
const unknown = `onceward_outbox_unknown_topics{${PROCESS}}`;
const lag = `onceward_outbox_lag_seconds{${PROCESS},onceward_inbox_source="orders"}`;
const rejected = `onceward_outbox_rejected{${PROCESS},onceward_inbox_source="orders"}`;

export const OUTBOX_CASES: readonly RuleCase[] = [
  {
    rule: "OncewardOutboxUnavailable",
    story: "the table is missing",
    series: { [up]: "0x10" },
    at: "10m",
    fires: [{ labels: { ...job, instance: "a" }, summary: "a cannot use the outbox table" }],
  },
  { rule: "OncewardOutboxUnavailable", story: "a failover", series: { [up]: "1x7 0x2" }, at: "10m", fires: [] },
  {
    rule: "OncewardOutboxLagging",
    story: "the inbox stays full",
    series: { [lag]: "0+60x10" },
    at: "10m",
    fires: [{ labels: source, summary: "Outbox rows of orders wait for more than a minute" }],
  },
  { rule: "OncewardOutboxLagging", story: "a bulk insert", series: { [lag]: "0x7 60 120 180" }, at: "10m", fires: [] },
  {
    rule: "OncewardOutboxRowsRejected",
    story: "one row lacks its sequence",
    series: { [rejected]: "0x5 1x5" },
    at: "10m",
    fires: [{ labels: source, summary: "Outbox rows of orders were rejected" }],
  },
  { rule: "OncewardOutboxRowsRejected", story: "it is fixed", series: { [rejected]: "1x5 0x5" }, at: "10m", fires: [] },
  {
    rule: "OncewardOutboxTopicUnknown",
    story: "a topic is misspelled",
    series: { [unknown]: "0x5 1x5" },
    at: "10m",
    fires: [{ labels: job, summary: "Outbox rows of an unknown topic have waited for five minutes" }],
  },
  { rule: "OncewardOutboxTopicUnknown", story: "it is added", series: { [unknown]: "1x5 0x5" }, at: "10m", fires: [] },
];
