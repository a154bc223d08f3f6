/** How callers retry, and who behaves abnormally. */
import { Fragment, type VNode } from "preact";
import { call, type Messages } from "../lib/api.ts";
import { counted, formatCount, formatDuration, formatPercent, sentence } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { hrefWith, type Params } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { Badge } from "../ui/badge.tsx";
import { Card, Empty, Loaded, Notice, Page, Tile } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { RecordLink } from "./records.tsx";

type Operation = Messages["OperationRetries"];

const FEATURES: Readonly<Record<string, string>> = {
  keys_per_request: "Same request under new keys",
  mismatches: "Changed payloads",
  failures: "Many failures",
  early_retries: "Retries too early",
  duplicates: "Many duplicates",
};

const NEXT_STEPS: Readonly<Record<string, string>> = {
  keys_per_request:
    "Each new key runs the effect again. Check the target for duplicates, and make the caller reuse its key.",
  mismatches: "These requests are rejected. Make the caller use a new key for a new request, and retry one unchanged.",
  failures: "Find the error under Records, By cause, and check the effect's target.",
  early_retries: "Make the caller wait as long as each response says before it retries.",
  duplicates: "They do not run the effect again. Make the caller back off, or block it in your service.",
};

const ANOMALY_COLUMNS: readonly Column<Messages["RetryAnomaly"]>[] = [
  [
    "Caller",
    "main",
    ({ caller, callers, operation }) => (
      <>
        {callers > 1 ? (
          <strong>{counted(callers, "caller")} together</strong>
        ) : (
          <Text of={caller || "(anonymous)"} code short />
        )}
        <small class="muted">
          <Text of={operation} short />
        </small>
      </>
    ),
  ],
  [
    "Finding",
    "wide",
    ({ feature, explanation, active }) => (
      <>
        <strong>{FEATURES[feature] ?? feature}</strong>
        <small class="muted">
          <Text of={sentence(explanation)} />
        </small>
        {active && <small>{NEXT_STEPS[feature]}</small>}
      </>
    ),
  ],
  [
    "Status",
    "fit",
    ({ active }) =>
      active ? (
        <Badge tone="warn">Active</Badge>
      ) : (
        <Badge tone="plain" icon="ok">
          Ended
        </Badge>
      ),
  ],
  ["First seen", "fit", ({ firstSeenAt }) => <Time at={firstSeenAt} ago />],
  ["Last seen", "fit", ({ lastSeenAt }) => <Time at={lastSeenAt} ago />],
];

const OPERATION_COLUMNS: readonly Column<Operation>[] = [
  [
    "Operation",
    "main",
    ({ operation }) => (
      <a href={hrefWith({ operation })}>
        <Text of={operation || "(none)"} short />
      </a>
    ),
  ],
  [
    "Baseline",
    "wide",
    ({ learned }) =>
      learned ? (
        <Badge tone="good">Learned</Badge>
      ) : (
        <Badge tone="plain" icon="clock">
          Learning
        </Badge>
      ),
  ],
  ["Begins", "number", ({ begins }) => formatCount(begins)],
  ["Duplicates", "number", ({ duplicates }) => formatCount(duplicates)],
  ["Hit rate", "number", (one) => hitRate([one])],
  ["Retries OK", "number", ({ retriesSucceeded }) => formatCount(retriesSucceeded)],
  ["Retries failed", "number", ({ retriesFailed }) => formatCount(retriesFailed)],
];

const RETRIED_COLUMNS: readonly Column<Messages["RetriedRecord"]>[] = [
  ["Key", "main", ({ address }) => <RecordLink of={address} />],
  ["Operation", "wide", ({ address }) => <Text of={address?.operation} short />],
  ["Duplicates", "number", ({ duplicatesAtLeast }) => formatCount(duplicatesAtLeast)],
];

function sum(operations: readonly Operation[], count: (operation: Operation) => string | undefined): number {
  return operations.reduce((total, operation) => total + Number(count(operation) ?? 0), 0);
}

function hitRate(operations: readonly Operation[]): string {
  const [replays, starts] = [sum(operations, (one) => one.replays), sum(operations, (one) => one.starts)];
  return replays + starts === 0 ? "–" : formatPercent(replays / (replays + starts));
}

export function RetriesPage({ params }: { readonly params: Params }): VNode {
  const query = useQuery("retries", ({ signal }) => call("AdminService/GetRetryStats", {}, { signal }));
  const about = (
    <>
      Counted by this sidecar only, since it started
      {query.data && (
        <>
          {" "}
          <Time at={query.data.since} ago />
        </>
      )}
      . For the whole fleet, use the metrics.
    </>
  );
  return (
    <Page title="Retries" about={about}>
      {params.operation && (
        <Notice tone="info">
          Only <Text of={params.operation} code /> is shown.{" "}
          <a href={hrefWith({ operation: undefined })}>Show all operations</a>
        </Notice>
      )}
      <Loaded query={query}>{(stats) => <Analytics stats={stats} only={params.operation} />}</Loaded>
    </Page>
  );
}

function Analytics({
  stats,
  only,
}: {
  readonly stats: Messages["GetRetryStatsResponse"];
  readonly only: string | undefined;
}): VNode {
  const { namespace } = useSession();
  const isShown = (one?: { readonly namespace: string; readonly operation: string }) =>
    (one?.namespace === namespace || one?.namespace === "(other)") && (!only || one.operation === only);
  const operations = stats.operations.filter(isShown);
  const anomalies = stats.anomalies.filter(isShown);
  const retried =
    useQuery("stats", ({ signal }) => call("AdminService/GetStats", {}, { signal })).data?.retriedRecords ?? [];
  if (operations.length === 0) {
    return (
      <Card>
        <Empty icon="retry" title="No calls yet">
          Figures appear when a client begins an effect in this namespace through this sidecar.
        </Empty>
      </Card>
    );
  }
  const total = (count: (operation: Operation) => string) => formatCount(sum(operations, count));
  return (
    <>
      {operations.map(
        ({ operation, warning }) =>
          warning && (
            <Notice key={operation} tone="warn">
              <strong>
                <Text of={operation} />:
              </strong>{" "}
              <Text of={sentence(warning)} />
            </Notice>
          ),
      )}
      <div class="tiles">
        <Tile label="Hit rate" value={hitRate(operations)} note="Replayed instead of run" />
        <Tile
          label="Duplicates"
          value={total((one) => one.duplicates)}
          note={`Of ${total((one) => one.begins)} Begins`}
        />
        <Tile
          label="Retries succeeded"
          value={total((one) => one.retriesSucceeded)}
          note="Attempts after the first"
          tone="good"
          icon="ok"
        />
        <Tile
          label="Retries failed"
          value={total((one) => one.retriesFailed)}
          note="Attempts after the first"
          tone="bad"
          icon="failed"
        />
      </div>
      <Anomalies anomalies={anomalies} isLearning={!operations.some(({ learned }) => learned)} />
      <Card title="Operations">
        <Table
          label="Operations"
          rows={operations}
          columns={OPERATION_COLUMNS}
          id={(one) => [one.namespace, one.operation]}
        />
      </Card>
      <div class="columns">
        <Delays bounds={stats.delayBoundsMs} operations={operations} />
        <Card title="Most retried keys" about="In the last five to ten minutes.">
          <Table
            label="Most retried keys"
            rows={retried.filter(({ address }) => isShown(address)).slice(0, 10)}
            columns={RETRIED_COLUMNS}
            id={({ address }) => address}
            empty={<p class="padded muted">No key was retried.</p>}
          />
        </Card>
      </div>
    </>
  );
}

function Delays({
  bounds,
  operations,
}: {
  readonly bounds: readonly string[];
  readonly operations: readonly Operation[];
}): VNode {
  const labels = [...bounds.map((bound) => `Up to ${formatDuration(bound)}`), "Longer"];
  const counts = labels.map((_, bucket) => sum(operations, ({ delayCounts }) => delayCounts[bucket]));
  const most = Math.max(1, ...counts);
  return (
    <Card title="Delay of duplicates" about="Time from a key's first request to each duplicate.">
      <div class="bars">
        {counts.map((count, bucket) => (
          <Fragment key={labels[bucket]}>
            <span class="muted">{labels[bucket]}</span>
            <span class="bar">
              <span style={{ width: `${(100 * count) / most}%` }} />
            </span>
            <span>{formatCount(count)}</span>
          </Fragment>
        ))}
      </div>
    </Card>
  );
}

function Anomalies({
  anomalies,
  isLearning,
}: {
  readonly anomalies: readonly Messages["RetryAnomaly"][];
  readonly isLearning: boolean;
}): VNode {
  const noAnomaly = isLearning ? (
    <Empty icon="clock" title="No anomalies so far">
      The sidecar is still learning what is normal for these operations. The fixed limits already apply.
    </Empty>
  ) : (
    <Empty title="No anomalies in the last 24 hours">Every caller is within the normal range of its operation.</Empty>
  );
  return (
    <Card
      title="Anomalies"
      about="Callers outside an operation's learned range, or over a fixed limit. They are reported, never blocked."
    >
      <Table
        label="Anomalies"
        rows={anomalies}
        columns={ANOMALY_COLUMNS}
        id={(one) => [one.operation, one.caller, one.feature, one.firstSeenAt]}
        empty={noAnomaly}
      />
    </Card>
  );
}
