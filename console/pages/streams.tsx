/** What blocks a stream. */
import type { VNode } from "preact";
import { CRASHED_WRITER, reservedWarning } from "../../src/reconcile/advice.ts";
import { moveAction } from "../actions/stream.tsx";
import { call, type Messages, readPage } from "../lib/api.ts";
import { formatDuration } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { href, type Params, recordHref } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { ActionButton } from "../ui/action.tsx";
import { Badge } from "../ui/badge.tsx";
import { Filters } from "../ui/form.tsx";
import { Card, Empty, Facts, Loaded, Page } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

type Blocked = Messages["BlockedStream"];

interface MovesProps {
  readonly stream: string;
  readonly position: Messages["SequenceServiceGetResponse"] | undefined;
  readonly next: string;
}

/** Only Reset can give an unknown stream a position. */
function Moves({ stream, position, next }: MovesProps): VNode {
  const at = { namespace: useSession().namespace, stream, last: position?.last, reserved: reservedWarning(position) };
  return (
    <div class="buttons">
      {position?.found && <ActionButton action={() => moveAction("Skip", at, next)}>Skip…</ActionButton>}
      <ActionButton action={() => moveAction("Reset", at, position?.last ?? next)}>Reset…</ActionButton>
    </div>
  );
}

function Cause({
  of: { cause, nextSequence, sequence, stream, operation, key, position },
}: {
  readonly of: Blocked;
}): VNode {
  const { namespace } = useSession();
  const reserved = cause === "RESERVED" ? CRASHED_WRITER : reservedWarning(position);
  return cause !== "FAILED" ? (
    <>
      <Badge tone="warn" icon="pause">{`Waits for ${nextSequence}`}</Badge>
      {reserved === undefined ? (
        <small class="muted">Sequence {sequence} arrived before it</small>
      ) : (
        <small>
          {reserved} <a href={href("records")}>Unfinished records</a>
        </small>
      )}
    </>
  ) : (
    <>
      <Badge tone="bad">{`Sequence ${sequence} failed`}</Badge>
      <small>
        <a href={recordHref({ namespace, operation, stream, key })}>
          <Text of={key} code short />
        </a>
      </small>
    </>
  );
}

function reservationText({ sequence, leaseMs }: Messages["Reservation"]): string {
  return `Sequence ${sequence}, ${leaseMs === "0" ? "by a lapsed attempt" : `for ${formatDuration(leaseMs)}`}`;
}

function OneStream({ stream }: { readonly stream: string }): VNode {
  const { namespace } = useSession();
  const query = useQuery(stream, ({ signal }) => call("SequenceService/Get", { namespace, stream }, { signal }));
  const next = String(BigInt(query.data?.last ?? -1) + 1n);
  return (
    <Card title="Stream" actions={query.data && <Moves stream={stream} position={query.data} next={next} />}>
      <Loaded query={query}>
        {({ found, last, epoch, reservation, updatedAt }) => (
          <Facts
            of={[
              ["Name", <Text of={stream} code />],
              [
                "Position",
                found
                  ? (last ?? "Before sequence 0")
                  : "Unknown stream: nothing has begun in it. Check the name and the namespace.",
              ],
              found && ["Epoch", epoch],
              reservation && ["Reserved", reservationText(reservation)],
              found && ["Changed", <Time at={updatedAt} />],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function StreamsPage({ params: { stream, after = "" } }: { readonly params: Params }): VNode {
  const { namespace, canAct } = useSession();
  const query = useQuery(
    after,
    ({ signal }) =>
      readPage(
        after,
        (page) => call("SequenceService/ListStreams", { namespace, ...page }, { signal }),
        ({ streams }) => streams.toSorted((a, b) => Date.parse(a.blockedAt ?? "") - Date.parse(b.blockedAt ?? "")),
      ),
    "scan",
  );
  const columns: readonly Column<Blocked>[] = [
    [
      "Stream",
      "main",
      (one) => (
        <a href={href("streams", { stream: one.stream })}>
          <Text of={one.stream} code short />
        </a>
      ),
    ],
    ["Blocked by", "wide", (one) => <Cause of={one} />],
    ["Position", "number", ({ position }) => position?.last ?? "–"],
    ["Since", "fit", ({ blockedAt }) => <Time at={blockedAt} ago />],
    canAct && [
      "Actions",
      "actions",
      (one) => <Moves stream={one.stream} position={one.position} next={one.nextSequence} />,
    ],
  ];
  const empty = (
    <Empty title="No stream is blocked">
      A stream is listed when an event is missing, has failed or is unresolved. To see any other stream, look it up by
      name.
    </Empty>
  );
  return (
    <Page title="Streams" about="Ordered streams that cannot continue until an event arrives or you move them.">
      <Card>
        <Filters inputs={[{ name: "stream", label: "Stream" }]} submit="Look up" />
      </Card>
      {stream && <OneStream stream={stream} />}
      <Card title="Blocked streams">
        <Loaded query={query}>
          {(page) => (
            <PagedTable label="Blocked streams" page={page} columns={columns} id={(one) => one.stream} empty={empty} />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
