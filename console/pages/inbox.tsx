/** The backlog of each target. */
import type { VNode } from "preact";
import { call, type Messages } from "../lib/api.ts";
import { isLagging } from "../lib/findings.ts";
import { formatBytes, formatCount, formatDuration } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { href } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { Badge } from "../ui/badge.tsx";
import { Card, Empty, Loaded, Page } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { OutboxCard } from "./outbox.tsx";

type Queue = Messages["InboxQueue"];

export function QueueStatus({ of: queue }: { readonly of: Queue }): VNode {
  const { paused, configured, breakerOpen, dead, parked, lastError } = queue;
  if (paused)
    return (
      <Badge tone="warn" icon="pause">
        Paused
      </Badge>
    );
  if (!configured) return <Badge tone="warn">Not configured here</Badge>;
  if (breakerOpen) return <Badge tone="bad">Breaker open</Badge>;
  if (dead !== "0")
    return (
      <Badge tone="bad" icon="stop">
        Has dead letters
      </Badge>
    );
  if (lastError !== "") return <Badge tone="warn">Retrying</Badge>;
  if (isLagging(queue)) return <Badge tone="warn">Behind</Badge>;
  return parked === "0" ? (
    <Badge tone="good">Delivering</Badge>
  ) : (
    <Badge tone="warn" icon="pause">
      Has gaps
    </Badge>
  );
}

const QUEUE_COLUMNS: readonly Column<Queue>[] = [
  [
    "Queue",
    "main",
    ({ source, target }) => (
      <a href={href("queue", { source, target })}>
        <Text of={source} code /> to <Text of={target} code />
      </a>
    ),
  ],
  ["Status", "wide", (queue) => <QueueStatus of={queue} />],
  ["Last error", "wide", ({ lastError }) => <Text of={lastError} short />],
  ["Lag", "number", ({ lagMs = "0" }) => (Number(lagMs) < 1000 ? "" : formatDuration(Number(lagMs)))],
  ["Waiting", "number", ({ waiting }) => formatCount(waiting)],
  ["Parked", "number", ({ parked }) => formatCount(parked)],
  ["Dead letters", "number", ({ dead }) => formatCount(dead)],
  ["Stale", "number", ({ stale }) => formatCount(stale)],
];

const SOURCE_COLUMNS: readonly Column<Messages["InboxSource"]>[] = [
  [
    "Source",
    "main",
    ({ source, shortage }) => (
      <>
        <Text of={source} code /> {shortage !== "" && <Badge tone="bad">{`Out of ${shortage}`}</Badge>}
      </>
    ),
  ],
  ["Backlog", "wide", (one) => `${formatBytes(one.backlogBytes)} of ${formatBytes(one.backlogBytesMax)}`],
  ["Deliveries", "wide", (one) => `${formatCount(one.backlogEntries)} of ${formatCount(one.backlogEntriesMax)}`],
  ["Kept for replay", "wide", ({ keptBytes }) => formatBytes(keptBytes)],
  ["Oldest kept", "fit", ({ oldestKeptAt }) => <Time at={oldestKeptAt} ago />],
];

export function InboxPage(): VNode {
  const { namespace } = useSession();
  const query = useQuery(namespace, ({ signal }) => call("InboxService/ListQueues", { namespace }, { signal }));
  return (
    <Page title="Inbox" about="Stored webhooks and events, and their delivery to each target.">
      <Loaded query={query}>
        {({ queues, sources, unlistedTopics }) =>
          queues.length === 0 ? (
            <Card>
              <Empty icon="inbox" title="This namespace has no inbox">
                Select another namespace, or add <code>targets</code> to a webhook or topic in the sidecar's settings
                (see docs/inbox.md).
              </Empty>
            </Card>
          ) : (
            <>
              <Card title="Queues" about="Stale counts the events that this sidecar has dropped since it started.">
                <Table
                  label="Queues"
                  rows={queues}
                  columns={QUEUE_COLUMNS}
                  id={({ source, target }) => [source, target]}
                />
              </Card>
              <OutboxCard sources={sources} unlistedTopics={unlistedTopics} />
              <Card title="Storage" about="A source rejects new events when its backlog is full.">
                <Table label="Sources" rows={sources} columns={SOURCE_COLUMNS} id={({ source }) => source} />
              </Card>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
