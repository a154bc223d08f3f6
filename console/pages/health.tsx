/** The sidecar and its store. */
import type { VNode } from "preact";
import { call, type Messages } from "../lib/api.ts";
import { formatBytes, formatCount, formatDuration, message, sentence } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { href } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { Badge, State } from "../ui/badge.tsx";
import { Card, Facts, Notice, Page } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { Sidecars } from "./sidecars.tsx";

type Info = Messages["GetServerInfoResponse"];

const NODE_COLUMNS: readonly Column<Messages["LeaseNode"] | Messages["Shard"]>[] = [
  ["State", "fit", ({ state }) => <State of={state} />],
  ["Address", "wide", ({ address }) => <Text of={address} code />],
  ["Problem", "wide", ({ reason }) => <Text of={reason} />],
];

const ABOUT = "The sidecar that serves this console, and the store as it sees it.";

export function HealthPage(): VNode {
  const { info, isCurrent } = useSession();
  if (!isCurrent) {
    return (
      <Page title="Health" about={ABOUT}>
        <Notice tone="bad">The sidecar is not responding, so the state of the store is unknown.</Notice>
      </Page>
    );
  }
  const { warnings, gapWindows, topology, leases } = info;
  const isServing = topology?.shards.every(({ state }) => state === "SERVING") && leases?.serving;
  return (
    <Page title="Health" about={ABOUT}>
      {isServing && warnings.length + gapWindows.length === 0 && (
        <Notice tone="good">The store is serving. There are no warnings, and no data loss was detected.</Notice>
      )}
      {gapWindows.map(({ shard, beganAt, noticedAt }) => (
        <Notice key={`${shard} ${noticedAt}`} tone="bad">
          <strong>
            Possible data loss on shard <Text of={shard} />.
          </strong>{" "}
          Effects that ran{" "}
          {beganAt ? (
            <>
              between <Time at={beganAt} /> and
            </>
          ) : (
            "before"
          )}{" "}
          <Time at={noticedAt} /> may run again. Check that period for duplicates with your providers.
        </Notice>
      ))}
      {warnings.map(({ code, message: text, since }) => (
        <Notice key={`${code} ${text}`} tone="warn">
          <WarningText of={text} />
          <p class="muted">
            <small>
              <code>{code}</code>, noticed <Time at={since} ago />
            </small>
          </p>
        </Notice>
      ))}
      <Card title="Shards">
        <Table
          label="Shards"
          rows={topology?.shards ?? []}
          columns={[["Name", "wide", ({ name }) => <Text of={name} code />], ...NODE_COLUMNS]}
          id={({ name }) => name}
        />
      </Card>
      {(leases?.nodes.length ?? 0) > 0 && (
        <Card title="Lease nodes">
          <Table label="Lease nodes" rows={leases?.nodes ?? []} columns={NODE_COLUMNS} id={({ address }) => address} />
        </Card>
      )}
      <div class="columns">
        <Sidecar info={info} />
        <Defaults info={info} />
      </div>
      <Sidecars />
    </Page>
  );
}

/** A source, which may need quotes, and its target. */
const QUEUE = /(?:'([^']*)'|([^\s']+)) --target (\S+)/.source;
/** A command at the end of a warning, whose work the inbox's pages do. */
const INBOX_COMMAND = new RegExp(
  `[:.] (?:run|see) onceward inbox (resume|list) (?:--state stale|${QUEUE}) --namespace (\\S+)(?: --reason resumed)?$`,
  "i",
);

function WarningText({ of }: { readonly of: string }): VNode {
  const found = INBOX_COMMAND.exec(of);
  if (found === null) return <Text of={message(of)} />;
  const [, command, quoted, source = quoted, target, ns] = found;
  return (
    <>
      <Text of={sentence(of.slice(0, found.index))} />{" "}
      {target === undefined ? (
        <a href={href("inbox", { ns })}>Open its queue in the inbox to see the stale events</a>
      ) : (
        <a href={href("queue", { ns, source, target })}>Open the queue{command === "resume" && " to resume it"}</a>
      )}
    </>
  );
}

function Sidecar({ info }: { readonly info: Info }): VNode {
  const stats = useQuery("stats", ({ signal }) => call("AdminService/GetStats", {}, { signal })).data;
  const { leases, storeFormat, encryptionKeyIds, currentEncryptionKeyId } = info;
  return (
    <Card title="This sidecar">
      <Facts
        of={[
          ["Version", info.version],
          ["Uptime", stats ? formatDuration(stats.uptimeMs) : "–"],
          [
            "Calls in flight",
            stats ? `${formatCount(stats.inFlight)} of ${formatCount(info.limits?.inFlightMax ?? 0)}` : "–",
          ],
          ["Access control", info.caller ? "On" : "Off"],
          [
            "Store",
            <>
              {info.storeKind}
              {storeFormat > 0 && `, format ${storeFormat}`}
            </>,
          ],
          encryptionKeyIds.length > 0 && ["Loaded keys", <Text of={encryptionKeyIds.join(", ")} code />],
          encryptionKeyIds.length > 0 && [
            "Current key",
            currentEncryptionKeyId ? (
              <Text of={currentEncryptionKeyId} code />
            ) : (
              "None. New data is stored as plain text."
            ),
          ],
          ["Durability", <Text of={sentence(info.durability)} />],
          [
            "Leases",
            leases?.serving ? (
              <State of="SERVING" />
            ) : (
              <>
                <Badge tone="bad">Not serving</Badge> <Text of={leases?.reason} />
              </>
            ),
          ],
        ]}
      />
    </Card>
  );
}

function Defaults({ info: { defaults, limits, lapsePolicy } }: { readonly info: Info }): VNode | null {
  if (!defaults || !limits) return null;
  return (
    <Card title="Defaults" about="A namespace or a request can override them.">
      <Facts
        of={[
          ["Attempt lease", formatDuration(defaults.leaseMs)],
          lapsePolicy !== "" && ["Lapse policy", <Text of={lapsePolicy} code />],
          ["Results kept", formatDuration(defaults.retentionMs)],
          ["Duplicates blocked", formatDuration(defaults.tombstoneRetentionMs)],
          ["Retryable kept", formatDuration(defaults.unfinishedRetentionMs)],
          ["Backoff", `${formatDuration(defaults.backoffBaseMs)} to ${formatDuration(defaults.backoffCapMs)}`],
          ["Largest result", formatBytes(limits.resultInlineMaxBytes)],
        ]}
      />
    </Card>
  );
}
