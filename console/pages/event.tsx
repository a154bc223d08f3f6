/** A stored event, and its attempts for each target. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { fromBase64 } from "../../src/cli/console/proto-json.ts";
import { inboxAction } from "../actions/inbox.tsx";
import { allPages, call, type Messages } from "../lib/api.ts";
import { formatBytes } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { href, type Params, recordHref } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { ActionButton } from "../ui/action.tsx";
import { State } from "../ui/badge.tsx";
import { Body } from "../ui/body.tsx";
import { Card, Empty, Facts, Loaded, Notice, Page } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { LongText, Text, Time, Trace } from "../ui/text.tsx";

type StoredEvent = Messages["StoredEvent"];

async function findEvent({ ns, source, id, key, stream }: Params, signal: AbortSignal) {
  const read = (pageToken: string) =>
    call("InboxService/GetEvent", { namespace: ns, source, eventId: id, key, stream, pageToken }, { signal });
  for await (const { event, targets, ...chunk } of allPages(read)) if (event) return { event, targets, chunk };
  return null;
}

export function EventPage({ params }: { readonly params: Params }): VNode {
  const { source = "" } = params;
  const query = useQuery(params, ({ signal }) => findEvent(params, signal), "scan");
  const key = query.data?.event.key;
  return (
    <Page
      title="Event"
      heading={key === undefined ? "Event" : <Text of={key} code short />}
      parent={["Inbox", href("inbox")]}
    >
      <Loaded query={query}>
        {(found) =>
          found ? (
            <>
              <Targets source={source} event={found.event} targets={found.targets} />
              <div class="columns">
                <Details source={source} event={found.event} />
                <Request key={found.event.eventId} event={found.event} chunk={found.chunk} />
              </div>
            </>
          ) : (
            <Card>
              <Empty icon="search" title="This event is not stored">
                A delivered event is kept only for the source's <code>inbox.keep</code>. Its record lasts longer:{" "}
                <a href={href("find", { key: params.key })}>find it by its key</a>.
              </Empty>
            </Card>
          )
        }
      </Loaded>
    </Page>
  );
}

interface EventProps {
  readonly source: string;
  readonly event: StoredEvent;
}

function Targets({
  source,
  event,
  targets,
}: EventProps & { readonly targets: readonly Messages["TargetRecord"][] }): VNode {
  const { namespace, canAct } = useSession();
  const key = event.subscription === "" ? event.key : `${event.key} ${event.subscription}`;
  const actions = ({ target, record }: Messages["TargetRecord"]) => {
    const selection = { namespace, source, target, stream: event.stream, key };
    const kinds = record?.state === "DEAD_LETTERED" ? (["Redrive", "Discard"] as const) : (["Replay"] as const);
    return (
      <div class="buttons">
        {kinds.map((kind) => (
          <ActionButton key={kind} action={() => inboxAction(kind, selection)}>
            {kind}…
          </ActionButton>
        ))}
      </div>
    );
  };
  const columns: readonly Column<Messages["TargetRecord"]>[] = [
    [
      "Target",
      "main",
      ({ target }) => (
        <a href={href("queue", { source, target })}>
          <Text of={target} code />
        </a>
      ),
    ],
    [
      "State",
      "fit",
      ({ record }) => (record ? <State of={record.state} /> : <span class="muted">No attempt yet</span>),
    ],
    ["Last error", "wide", ({ record }) => <Text of={record?.lastError} short />],
    [
      "Attempts",
      "fit",
      ({ record }) => (record ? <a href={recordHref(record.address)}>{record.attempts} (timeline)</a> : 0),
    ],
    canAct && ["Actions", "actions", actions],
  ];
  return (
    <Card title="Deliveries">
      <Table label="Targets" rows={targets} columns={columns} id={({ target }) => target} />
    </Card>
  );
}

function Details({ source, event }: EventProps): VNode {
  return (
    <Card title="Details">
      <Facts
        of={[
          ["Key", <LongText of={event.key} code />],
          ["Source", <Text of={source} code />],
          event.stream !== "" && ["Stream", <Text of={event.stream} code />],
          event.sequence !== undefined && ["Sequence", event.sequence],
          event.subscription !== "" && ["Subscription", <Text of={event.subscription} code />],
          ["Event id", <Text of={event.eventId} code />],
          ["Accepted", <Time at={event.acceptedAt} />],
          event.traceparent !== "" && ["Trace", <Trace of={event.traceparent} />],
        ]}
      />
    </Card>
  );
}

function Request({
  event,
  chunk,
}: {
  readonly event: StoredEvent;
  readonly chunk: Pick<Messages["GetEventResponse"], "body" | "bodyBase64">;
}): VNode {
  const [isShown, setShown] = useState(false);
  const isCut = event.bodyChunks > 1;
  const toggle = (
    <button type="button" class="button" onClick={() => setShown(!isShown)}>
      {isShown ? "Hide" : "Show request"}
    </button>
  );
  return (
    <Card title="Request" actions={toggle}>
      <div class="stack padded">
        {event.payloadError !== "" && (
          <Notice tone="bad">
            <Text of={event.payloadError} />
          </Notice>
        )}
        <p class="muted">
          <Text of={event.method} /> with a body of {formatBytes(event.bodySize)}.
          {isShown && isCut && (
            <>
              {" "}
              Only its start is shown; <code>onceward inbox show</code> prints all of it.
            </>
          )}
        </p>
        {isShown && (
          <Body of={{ body: event.headers.map(({ name, value }) => `${name}: ${value}`).join("\n") }} label="Headers" />
        )}
        {isShown && (
          <Body of={isCut && chunk.bodyBase64 ? textIfOnlyCut(chunk.bodyBase64) : chunk} label="Body of the event" />
        )}
      </div>
    </Card>
  );
}

/** The first chunk of a text may end within a character. */
function textIfOnlyCut(bodyBase64: string): { readonly body?: string; readonly bodyBase64?: string } {
  try {
    return { body: new TextDecoder("utf-8", { fatal: true }).decode(fromBase64(bodyBase64), { stream: true }) };
  } catch {
    return { bodyBase64 };
  }
}
