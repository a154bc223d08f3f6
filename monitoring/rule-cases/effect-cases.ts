import { begins, completes, PAY, PROCESS, pay, type RuleCase, starts, webhooks } from "./rule-case.ts";

const WITHOUT_ID = `onceward_webhooks_without_id_total{${PROCESS},onceward_webhook_path="/hooks/pay"}`;

/** When the alerts about effects fire and when they do not. */
export const EFFECTS: readonly RuleCase[] = [
  {
    rule: "OncewardZombieCompletions",
    story: "a zombie comes back",
    series: { [completes("fenced")]: "0x5 1x15", [completes("stored")]: "0+10x20" },
    at: "10m",
    fires: [{ labels: pay, summary: "Attempts of pay completed after another had taken over" }],
  },
  {
    rule: "OncewardZombieCompletions",
    story: "the last zombie came long ago",
    series: { [completes("fenced")]: "4x60", [completes("stored")]: "0+10x60" },
    at: "50m",
    fires: [],
  },
  {
    rule: "OncewardRetryStorm",
    story: "twenty duplicates come for each start",
    series: { [starts]: "0+60x30", [begins("replay")]: "0+600x30", [begins("in_progress")]: "0+600x30" },
    at: "15m",
    fires: [{ labels: pay, summary: "Clients in pay send 20 duplicates per started effect" }],
  },
  {
    rule: "OncewardRetryStorm",
    story: "every effect is asked for twice",
    series: { [starts]: "0+600x30", [begins("replay")]: "0+600x30" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardRetryStorm",
    story: "a single duplicate comes while nothing starts",
    series: { [starts]: "5x30", [begins("replay")]: "0x10 1x20" },
    at: "25m",
    fires: [],
  },
  {
    rule: "OncewardRetryStorm",
    story: "four duplicates come in six quiet minutes",
    series: { [starts]: "5x30", [begins("replay")]: "0x5 1 1 2 3 3 4x20" },
    at: "13m",
    fires: [],
  },
  {
    rule: "OncewardRetryStorm",
    story: "a client loops while little starts",
    series: { [starts]: "0+7x30", [begins("replay")]: "0+200x30" },
    at: "15m",
    fires: [{ labels: pay, summary: "Clients in pay send 29 duplicates per started effect" }],
  },
  {
    rule: "OncewardRecordRetried",
    story: "one id comes four hundred times",
    series: { [`onceward_top_duplicates{${PAY}}`]: "0 400x10" },
    at: "5m",
    fires: [{ labels: pay, summary: "One key in pay was retried 400 times within ten minutes" }],
  },
  {
    rule: "OncewardRecordRetried",
    story: "a patient caller retries",
    series: { [`onceward_top_duplicates{${PAY}}`]: "12x10" },
    at: "5m",
    fires: [],
  },
  {
    rule: "OncewardSequenceGaps",
    story: "ten events a minute come ahead of their turn",
    series: { [begins("gap")]: "0+10x60" },
    at: "40m",
    fires: [{ labels: pay, summary: "Events in pay keep arriving out of order" }],
  },
  {
    rule: "OncewardSequenceGaps",
    story: "a few came early once",
    series: { [begins("gap")]: "0x10 20x50" },
    at: "40m",
    fires: [],
  },
  {
    rule: "OncewardWebhooksRefused",
    story: "a sender's secret has changed",
    series: { [webhooks("taken")]: "0+9x20 180x20", [webhooks("wrong_signature")]: "0x20 0+9x20" },
    at: "38m",
    fires: [
      {
        labels: { onceward_webhook_path: "/hooks/pay" },
        summary: "More than 10% of webhooks to /hooks/pay are rejected",
      },
    ],
  },
  {
    rule: "OncewardWebhooksRefused",
    story: "a stranger knocks now and then where little comes",
    series: { [webhooks("taken")]: "0x20 1x20", [webhooks("unsigned")]: "0x20 1x20" },
    at: "25m",
    fires: [],
  },
  {
    rule: "OncewardWebhooksRefused",
    story: "a sender waits for the Basic challenge before every delivery",
    series: { [webhooks("taken")]: "0+9x40", [webhooks("challenged")]: "0+9x40", [webhooks("unsigned")]: "0x40" },
    at: "38m",
    fires: [],
  },
  {
    rule: "OncewardWebhooksRefused",
    story: "a sender has no Basic credentials",
    series: { [webhooks("taken")]: "0x40", [webhooks("challenged")]: "0+9x40", [webhooks("unsigned")]: "0x40" },
    at: "38m",
    fires: [
      {
        labels: { onceward_webhook_path: "/hooks/pay" },
        summary: "More than 10% of webhooks to /hooks/pay are rejected",
      },
    ],
  },
  {
    rule: "OncewardWebhooksUnrecorded",
    story: "the id setting names the wrong field, and three events arrive",
    series: { [webhooks("unrecorded")]: "0x10 3x30", [WITHOUT_ID]: "0x10 3x30" },
    at: "35m",
    fires: [
      {
        labels: { onceward_webhook_path: "/hooks/pay" },
        summary: "Most webhooks to /hooks/pay are unrecorded because they have no event id",
      },
    ],
  },
  {
    rule: "OncewardWebhooksUnrecorded",
    story: "a new path receives one ping",
    series: { [webhooks("unrecorded")]: "0x10 1x30", [WITHOUT_ID]: "0x10 1x30" },
    at: "35m",
    fires: [],
  },
  {
    rule: "OncewardWebhooksUnrecorded",
    story: "the path has id: none",
    series: { [webhooks("unrecorded")]: "0+9x40", [WITHOUT_ID]: "0x40" },
    at: "35m",
    fires: [],
  },
];
