import { quantile, select } from "./expressions.ts";
import { HERE, highest, type Panel, perSecond, query } from "./panel.ts";

const SOURCE = "onceward_inbox_source";
const TARGET = "onceward_inbox_target";
const RESULT = "onceward_inbox_result";
const STATE = "onceward_inbox_state";

export const INBOX: readonly Panel[] = [
  {
    title: "Incoming events",
    meaning: "Webhooks and Enqueue calls. The sender must retry after `full` and `unavailable`.",
    unit: "reqps",
    width: 6,
    queries: [perSecond(`${SOURCE}, ${RESULT}`, "inboxEvents", HERE)],
  },
  {
    title: "Deliveries",
    meaning: "By target and result; metrics.md explains the values.",
    unit: "reqps",
    width: 6,
    queries: [perSecond(`${TARGET}, ${RESULT}`, "inboxDeliveries", HERE)],
  },
  {
    title: "Undelivered events",
    meaning: "`parked` events wait for an earlier event. `dead` events wait for an operator.",
    unit: "short",
    width: 6,
    queries: [highest(`${SOURCE}, ${TARGET}, ${STATE}`, "inboxEntries", HERE)],
  },
  {
    title: "Open circuit breakers",
    meaning: "Number of sidecars that send only probes to a target.",
    unit: "short",
    width: 6,
    queries: [
      query(`sum by (${TARGET}) (max by (instance, ${TARGET}) (${select("inboxBreaker", HERE)}))`, `{{${TARGET}}}`),
    ],
  },
  {
    title: "Lag and delivery delay",
    meaning: "Age of the oldest waiting event, and the time from accepting an event to the target's 2xx.",
    unit: "s",
    queries: [
      query(`max by (${TARGET}) (${select("inboxLag", HERE)})`, `{{${TARGET}}} lag`),
      query(quantile(0.99, "inboxDelay", HERE, TARGET), `{{${TARGET}}} delay p99`),
    ],
  },
  {
    title: "Backlog fill",
    meaning: "New events are rejected at 100%.",
    unit: "percentunit",
    max: 1,
    queries: [highest(SOURCE, "inboxFill", HERE)],
  },
  {
    title: "Stored payloads",
    meaning: "Undelivered events (`backlog`), and delivered events that can be replayed (`kept`).",
    unit: "bytes",
    queries: [highest(`${SOURCE}, ${STATE}`, "inboxBytes", HERE)],
  },
  {
    title: "Held queues",
    meaning: "1 while a queue is paused, is not in the settings or has a failed delivery.",
    unit: "short",
    width: 12,
    queries: [highest(`${SOURCE}, ${TARGET}, onceward_inbox_cause`, "inboxHeld", HERE)],
  },
  {
    title: "Unexpected drops",
    meaning: "Acknowledged events that were dropped although they look neither late nor repeated.",
    unit: "reqps",
    width: 12,
    queries: [perSecond(`${SOURCE}, onceward_inbox_reason`, "inboxDropped", HERE)],
  },
];

export const OUTBOX: readonly Panel[] = [
  {
    title: "Outbox rows",
    meaning: "Rows that were moved into the inbox or rejected. `restored` means that the store had lost the event.",
    unit: "reqps",
    queries: [perSecond(`${SOURCE}, ${RESULT}`, "outboxRows", HERE)],
  },
  {
    title: "Outbox lag",
    meaning: "How long the next row has waited in the table.",
    unit: "s",
    queries: [highest(SOURCE, "outboxLag", HERE)],
  },
  {
    title: "Outbox problems",
    meaning: "Each of these needs an operator.",
    unit: "short",
    queries: [
      query(`max by (${SOURCE}) (${select("outboxRejected", HERE)})`, `{{${SOURCE}}} rejected rows`),
      query(`max(${select("outboxUnknownTopics", HERE)})`, "unknown topics"),
      query(`sum(1 - ${select("outboxUp", HERE)})`, "sidecars that cannot use the table"),
    ],
  },
];
