/** The stored events that have left one queue: those that were delivered, and those that were dropped as stale. */
import type { VNode } from "preact";
import { call, type Messages, readPage } from "../lib/api.ts";
import { useQuery } from "../lib/query.ts";
import { href, type Params } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { State } from "../ui/badge.tsx";
import { Filters, type Input } from "../ui/form.tsx";
import { Card, Empty, Loaded, Page } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

const FILTERS: readonly Input[] = [
  { name: "key", label: "Key or event id" },
  { name: "stream", label: "Stream" },
  { name: "from", label: "Accepted since", type: "time" },
];

const LISTS = {
  DELIVERED: { title: "Delivered events", about: "By stream, and oldest first." },
  STALE: {
    title: "Stale events",
    about: "Dropped, because their streams have moved past them. Open an event to send it anyway.",
  },
} as const;

export function DeliveredLink({ of: { source, target, key, stream } }: { readonly of: Params }): VNode {
  return (
    <a class="button" href={href("delivered", { source, target, key, stream })}>
      Delivered events
    </a>
  );
}

export function DeliveredPage({ params }: { readonly params: Params }): VNode {
  return <KeptEvents params={params} state="DELIVERED" />;
}

export function StalePage({ params }: { readonly params: Params }): VNode {
  return <KeptEvents params={params} state="STALE" />;
}

function KeptEvents({ params, state }: { readonly params: Params; readonly state: keyof typeof LISTS }): VNode {
  const { title, about } = LISTS[state];
  const { namespace, isOperator } = useSession();
  const { source = "", target = "", stream, key, from = "", after = "" } = params;
  const request = { namespace, source, target, stream, key, fromMs: Date.parse(from) || 0, state };
  const query = useQuery(
    params,
    ({ signal }) =>
      readPage(
        after,
        (page) => call("InboxService/ListDeliveries", { ...request, ...page }, { signal }),
        ({ deliveries }) => deliveries,
      ),
    "scan",
  );
  const columns: readonly Column<Messages["Delivery"]>[] = [
    [
      "Event",
      "main",
      (row) => {
        const text = <Text of={row.key} code short />;
        return isOperator ? <a href={href("event", { source, id: row.eventId })}>{text}</a> : text;
      },
    ],
    ["Type", "wide", ({ type }) => <Text of={type} short />],
    ["Stream", "wide", (row) => <Text of={row.sequence ? `#${row.sequence} in ${row.stream}` : row.stream} short />],
    ["Attempts", "number", ({ attempts }) => attempts],
    ["Accepted", "fit", ({ acceptedAt }) => <Time at={acceptedAt} ago />],
    state === "STALE" && ["State", "fit", (row) => <State of={row.sentAnywayAt ? "SENT_ANYWAY" : "STALE"} />],
    state === "DELIVERED" && ["Delivered", "fit", ({ deliveredAt }) => <Time at={deliveredAt} ago />],
  ];
  const heading = (
    <span>
      <Text of={source} code /> to <Text of={target} code />
    </span>
  );
  const empty = (
    <Empty icon="search" title={`No ${state.toLowerCase()} event matches`}>
      Events are kept only within the source's <code>inbox.keep</code> and <code>inbox.keep_bytes</code>.
    </Empty>
  );
  return (
    <Page title={title} heading={heading} parent={["Queue", href("queue", { source, target })]}>
      <Card title={title} about={about}>
        <Filters inputs={FILTERS} />
        <Loaded query={query}>
          {(page) => <PagedTable label={title} page={page} columns={columns} id={(row) => row.eventId} empty={empty} />}
        </Loaded>
      </Card>
    </Page>
  );
}
