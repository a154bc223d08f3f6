/** Whether anything needs a person, at a glance. */
import type { VNode } from "preact";
import { call, type Messages } from "../lib/api.ts";
import {
  type Finding,
  inboxFindings,
  recordFindings,
  retryFindings,
  storeFindings,
  warningFindings,
} from "../lib/findings.ts";
import { formatCompact, formatCount, formatDuration, formatPercent, TIME_ZONE } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { stateParam } from "../lib/record-filter.ts";
import { href } from "../lib/route.ts";
import { summaryOf, unfinishedIn, useSession } from "../lib/session.ts";
import { lookOf, TONE_ICONS } from "../ui/badge.tsx";
import { Chart } from "../ui/chart.tsx";
import { Icon } from "../ui/icon.tsx";
import { Card, Failure, Loading, Notice, Page, Tile } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { UNFINISHED } from "./records.tsx";

export function OverviewPage(): VNode {
  const session = useSession();
  const { namespace, namespaces } = session;
  const summary = summaryOf(session);
  const isCounting = !session.isListed || (summary !== undefined && summary.countedAt === undefined);
  return (
    <Page title="Overview">
      <Attention />
      <div class="section-title">
        <h2>
          Unfinished records in <Text of={namespace} />
        </h2>
        {summary?.countedAt && (
          <p class="muted">
            counted <Time at={summary.countedAt} ago />
          </p>
        )}
      </div>
      <div class="tiles">
        {UNFINISHED.map((state) => {
          const [label, tone, icon] = lookOf(state);
          const { count, oldestMs } = unfinishedIn(summary, state);
          const note = isCounting ? "Counting…" : count === 0 ? "None" : `Oldest ${formatDuration(oldestMs)}`;
          return (
            <Tile
              key={state}
              label={label}
              value={isCounting ? "–" : formatCount(count)}
              note={note}
              tone={tone}
              icon={icon}
              url={href("records", { state: stateParam(state) })}
            />
          );
        })}
      </div>
      <Charts />
      {namespaces.length > 1 && (
        <Card title="Namespaces">
          <Table label="Namespaces" rows={namespaces} columns={NAMESPACE_COLUMNS} id={(one) => one.namespace} />
        </Card>
      )}
    </Page>
  );
}

const NAMESPACE_COLUMNS: readonly Column<Messages["NamespaceSummary"]>[] = [
  [
    "Namespace",
    "main",
    ({ namespace: ns }) => (
      <a href={href("", { ns })}>
        <Text of={ns} />
      </a>
    ),
  ],
  ...UNFINISHED.map(
    (state): Column<Messages["NamespaceSummary"]> => [
      lookOf(state)[0],
      "number",
      (one) => (one.countedAt ? formatCount(unfinishedIn(one, state).count) : "–"),
    ],
  ),
  ["Blocked streams", "number", ({ blockedStreams }) => formatCount(blockedStreams)],
];

function Attention(): VNode {
  const { info, namespaces, namespace: selected, isListed, isCurrent } = useSession();
  const names = namespaces.map(({ namespace }) => namespace);
  const more = useQuery<Finding[]>(
    names,
    async ({ signal }) => {
      const found = names.map(async (namespace) =>
        inboxFindings(namespace, await call("InboxService/ListQueues", { namespace }, { signal })),
      );
      const retries = call("AdminService/GetRetryStats", {}, { signal }).then(retryFindings);
      return (await Promise.all([...found, retries])).flat();
    },
    names.length > 5 ? "scan" : "live",
  );
  const findings = [
    ...storeFindings(info),
    ...namespaces.flatMap(recordFindings),
    ...(more.data ?? []),
    ...warningFindings(info),
  ];
  findings.sort((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad"));
  const isComplete =
    isCurrent && isListed && !more.loading && namespaces.every(({ countedAt }) => countedAt !== undefined);
  const isSpread = findings.some(({ namespace = selected }) => namespace !== selected);
  const failure = more.error && <Failure error={more.error} />;
  if (findings.length === 0) {
    if (!isComplete)
      return (
        <Card>
          <Loading>Checking every namespace…</Loading>
        </Card>
      );
    return (
      failure || (
        <Notice tone="good">
          <strong>Nothing needs attention.</strong> There are no unknown outcomes, dead letters or blocked streams, and
          the store is serving.
        </Notice>
      )
    );
  }
  return (
    <Card title="Needs attention" actions={!isComplete && <span class="muted">Still checking…</span>}>
      <ul class="findings">
        {findings.map(({ tone, title, detail, url, namespace }) => (
          <li key={`${url} ${title.replace(/[\d,]+/, "")}`}>
            <a href={url}>
              <span class={`mark ${tone}`}>
                <Icon name={TONE_ICONS[tone]} />
              </span>
              <span class="finding">
                <strong>{title}</strong>{" "}
                <span class="muted">
                  <Text of={detail} short />
                </span>
                {namespace && isSpread && <span class="tag">{namespace}</span>}
              </span>
              <Icon name="next" />
            </a>
          </li>
        ))}
      </ul>
      {failure}
    </Card>
  );
}

function Charts(): VNode {
  const session = useSession();
  const { namespace } = session;
  const query = useQuery(namespace, ({ signal }) => call("AdminService/GetActivity", { namespace }, { signal }));
  const samples = query.data?.samples ?? [];
  const summary = summaryOf(session);
  // The last point agrees with the tile above, whose count is more recent than the sample's.
  const unknown = (sample: Messages["ActivitySample"]) =>
    sample === samples.at(-1) && summary?.countedAt ? unfinishedIn(summary, "UNKNOWN").count : (sample.unknown ?? null);
  // The first interval also gets a point at its start, so that a single one is a line too.
  const start = samples.slice(0, 1).map(({ at = "", intervalMs }) => (Date.parse(at) - intervalMs) / 1000);
  const times = [...start, ...samples.map(({ at = "" }) => Date.parse(at) / 1000)];
  const points = (...lines: ((sample: Messages["ActivitySample"]) => number | null)[]) =>
    [times, ...lines.map((line) => [...samples.slice(0, 1), ...samples].map(line))] as const;
  const hitRate = ({ started, replayed }: Messages["ActivitySample"]) =>
    started + replayed === 0 ? null : replayed / (started + replayed);
  return (
    <>
      <div class="section-title">
        <h2>Last hour</h2>
        <p class="muted">as seen by this sidecar, times in {TIME_ZONE}</p>
      </div>
      {query.error && <Failure error={query.error} />}
      <div class="charts">
        <Chart
          title="Calls per second"
          points={points(({ calls, intervalMs }) => (calls * 1000) / intervalMs)}
          format={formatCompact}
          top={1}
        />
        <Chart title="Hit rate" points={points(hitRate)} format={formatPercent} top={0.1} />
        <Chart title="Unknown records" points={points(unknown)} format={formatCompact} top={4} tone="warn" />
        <Chart
          title="Latency"
          lines={["p50", "p99"]}
          points={points(
            ({ latencyP50Us }) => latencyP50Us / 1000 || null,
            ({ latencyP99Us }) => latencyP99Us / 1000 || null,
          )}
          format={formatDuration}
          top={1}
        />
      </div>
    </>
  );
}
