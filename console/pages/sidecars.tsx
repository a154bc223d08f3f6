/** The sidecars that use the store, for the Health page. */
import type { VNode } from "preact";
import { call, type Messages, PAGE_ROWS } from "../lib/api.ts";
import { counted, formatCount } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { route } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { Card, Loading } from "../ui/layout.tsx";
import { PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

/** A request reads a row for each sidecar, and they report only this often, ms. */
const RELOAD_MS = 60_000;

/** Outlives the page, so that returning to it sends no request either. */
let last: { readonly at: number; readonly response: Promise<Messages["GetServerInfoResponse"]> } | undefined;

function listSidecars(): Promise<Messages["GetServerInfoResponse"]> {
  if (last === undefined || performance.now() - last.at >= RELOAD_MS) {
    last = { at: performance.now(), response: call("AdminService/GetServerInfo", { listSidecars: true }) };
  }
  return last.response;
}

export function Sidecars(): VNode {
  const { caller } = useSession().info;
  const obstacle = caller?.namespaces.includes("*") === false && "Only a credential for all namespaces can list them.";
  const about = "Updated every minute. A killed sidecar stays for 3 minutes.";
  return (
    <Card title="Sidecars on this store" about={!obstacle && about}>
      {obstacle ? <p class="padded muted">{obstacle}</p> : <List />}
    </Card>
  );
}

function List(): VNode {
  const { data, error, loading } = useQuery("sidecars", listSidecars);
  if (loading) return <Loading>Loading…</Loading>;
  if (error || !data?.compared) {
    return <p class="padded">The list is unavailable, because the {error ? "sidecar" : "store"} did not respond.</p>;
  }
  // The rarest version comes first, so that the first page has the sidecars that a rollout has missed.
  const versions = [...Map.groupBy(data.sidecars, ({ version }) => version)].sort((a, b) => a[1].length - b[1].length);
  const rows = versions.flatMap(([, all]) => all);
  const from = Number(route.get().params.after) || 0;
  const to = from + PAGE_ROWS;
  return (
    <>
      <p class="padded">
        <strong>{counted(rows.length, "sidecar")}:</strong>{" "}
        <Text of={versions.map(([version, all]) => `${formatCount(all.length)} on ${version}`).join(", ")} />
      </p>
      <PagedTable
        label="Sidecars"
        page={{ items: rows.slice(from, to), next: to < rows.length ? String(to) : "" }}
        columns={[
          ["Name", "main", ({ name }) => <Text of={name} code />],
          ["Deployment", "wide", ({ deployment }) => <Text of={deployment} code />],
          ["Version", "fit", ({ version }) => <Text of={version} />],
          ["Last seen", "fit", ({ seenAt }) => <Time at={seenAt} ago />],
        ]}
        id={(row) => rows.indexOf(row)}
        scrollsToCard
      />
    </>
  );
}
