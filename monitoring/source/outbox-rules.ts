import { SIDECAR, SIDECAR_NAME, select } from "./expressions.ts";
import { BY_SOURCE, QUARTER, SOURCE } from "./inbox-rules.ts";
import type { Rule } from "./rule.ts";

/** Sidecars that share a table report the same rows, so they are not added up. */
export const OUTBOX: readonly Rule[] = [
  {
    name: "OncewardOutboxUnavailable",
    section: "the-outbox-is-unavailable",
    measure: `min by (job, ${SIDECAR}) (${select("outboxUp", QUARTER)})`,
    comparison: "<",
    threshold: 1,
    lasts: "5m",
    severity: "critical",
    summary: `${SIDECAR_NAME} cannot use the outbox table`,
    remedy: "Rows wait in the table, unless another sidecar relays them. The warning has the cause and the fix.",
  },
  {
    name: "OncewardOutboxLagging",
    section: "the-outbox-lags",
    measure: `max ${BY_SOURCE} (${select("outboxLag", QUARTER)})`,
    comparison: ">",
    threshold: 60,
    lasts: "5m",
    severity: "warning",
    summary: `Outbox rows of ${SOURCE} wait for more than a minute`,
    remedy: "The inbox is full, the store is unavailable, or rows arrive faster than they are relayed. No row is lost.",
  },
  {
    name: "OncewardOutboxRowsRejected",
    section: "outbox-rows-are-rejected",
    measure: `max ${BY_SOURCE} (${select("outboxRejected", QUARTER)})`,
    comparison: ">",
    threshold: 0,
    lasts: "1m",
    severity: "warning",
    summary: `Outbox rows of ${SOURCE} were rejected`,
    remedy: "Their events are not sent until an operator acts. Each row's `error` column has the cause.",
  },
  {
    name: "OncewardOutboxTopicUnknown",
    section: "an-outbox-topic-is-unknown",
    measure: `max by (job, namespace) (${select("outboxUnknownTopics", QUARTER)})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Outbox rows of an unknown topic have waited for five minutes",
    remedy: "The warning names the topic. Correct the rows, or add the topic to `topics` and `outbox.topics`.",
  },
];
