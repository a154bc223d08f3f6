/** The Inbox page's card for the outbox table. */
import type { VNode } from "preact";
import { UNLISTED_TOPIC_ADVICE } from "../../src/domain/inbox/advice.ts";
import type { Messages } from "../lib/api.ts";
import { isLagging } from "../lib/findings.ts";
import { formatCount, formatDuration } from "../lib/format.ts";
import { Badge } from "../ui/badge.tsx";
import { Card } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text } from "../ui/text.tsx";

type Topic = Messages["OutboxTopic"] & { readonly source: string; readonly isUnlisted?: boolean };

const UNLISTED = { isUnlisted: true, available: true, rejected: "0", error: UNLISTED_TOPIC_ADVICE } as const;

function statusOf(topic: Topic): VNode {
  if (topic.isUnlisted) return <Badge tone="warn">Not relayed</Badge>;
  if (!topic.available) return <Badge tone="bad">Unavailable</Badge>;
  if (topic.error !== "") return <Badge tone="warn">Retrying</Badge>;
  if (topic.rejected !== "0") return <Badge tone="bad">Has rejected rows</Badge>;
  return isLagging(topic) ? <Badge tone="warn">Behind</Badge> : <Badge tone="good">Relaying</Badge>;
}

function noteOf({ table, rejected, error }: Topic): VNode {
  if (error !== "" || rejected === "0") return <Text of={error} />;
  return <Text of={`SELECT id, error FROM ${table} WHERE error IS NOT NULL`} code />;
}

const COLUMNS: readonly Column<Topic>[] = [
  ["Topic", "main", ({ source }) => <Text of={source} code />],
  ["Status", "wide", statusOf],
  ["Note", "wide", noteOf],
  [
    "Lag",
    "number",
    ({ available, lagMs }) => (available && Number(lagMs) >= 1000 ? formatDuration(Number(lagMs)) : ""),
  ],
  ["Rejected rows", "number", (topic) => (topic.available && !topic.isUnlisted ? formatCount(topic.rejected) : "")],
];

/** Empty if the namespace does not use the outbox. */
export function OutboxCard({ sources, unlistedTopics }: Omit<Messages["ListQueuesResponse"], "queues">): VNode | null {
  const topics: Topic[] = [
    ...sources.flatMap(({ source, outbox }) => (outbox ? [{ ...outbox, source }] : [])),
    ...unlistedTopics.map(({ topic, ...rows }) => ({ ...rows, ...UNLISTED, source: topic })),
  ];
  if (topics.length === 0) return null;
  return (
    <Card title="Outbox" about="Rows in the application's database that have yet to reach the queues.">
      <Table label="Outbox topics" rows={topics} columns={COLUMNS} id={({ source }) => source} />
    </Card>
  );
}
