/** Who holds a lease. */
import type { VNode } from "preact";
import { call, type Messages, readPage } from "../lib/api.ts";
import { formatDuration } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { href, type Params } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { type Action, ActionButton } from "../ui/action.tsx";
import { Filters } from "../ui/form.tsx";
import { Card, Empty, Loaded, Page } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

type Lease = Messages["Lease"];

function forceRelease({ namespace, resource, owner, fencingToken }: Lease): Action {
  return {
    title: "Force-release this lease",
    subject: [
      ["Resource", <Text of={resource} code short />],
      ["Owner", <Text of={owner} short />],
    ],
    effect: "Another client can acquire the resource immediately, with a higher fencing token.",
    warning: "The owner is not stopped. If it is still running, it continues until its next renewal fails.",
    confirm: "Force-release",
    danger: true,
    command: () => ({ name: "lease force-release", options: { namespace, resource, token: fencingToken } }),
    async run({ audit }) {
      const { outcome } = await call("LeaseService/ForceRelease", { namespace, resource, fencingToken, ...audit });
      if (outcome === "RELEASED") return { tone: "good", text: "The lease is released." };
      return {
        tone: "warn",
        text: `Nothing was changed. ${outcome === "FENCED" ? "It has a new lease now." : "The lease has ended."}`,
      };
    },
  };
}

export function LeasesPage({ params }: { readonly params: Params }): VNode {
  const { namespace, canAct } = useSession();
  const { resource, after = "" } = params;
  const query = useQuery(
    params,
    async ({ signal }) => {
      if (!resource)
        return readPage(
          after,
          (page) => call("LeaseService/List", { namespace, ...page }, { signal }),
          ({ leases }) => leases,
        );
      const { lease } = await call("LeaseService/Inspect", { namespace, resource }, { signal });
      return { items: lease ? [lease] : [], next: "" };
    },
    "scan",
  );
  const columns: readonly Column<Lease>[] = [
    ["Resource", "main", (lease) => <Text of={lease.resource} code short />],
    ["Owner", "wide", ({ owner }) => <Text of={owner} short />],
    ["Token", "fit", ({ fencingToken }) => <code>{fencingToken}</code>],
    ["Acquired", "fit", ({ acquiredAt }) => <Time at={acquiredAt} ago />],
    ["Time left", "fit", ({ ttlMs }) => formatDuration(ttlMs)],
    canAct && [
      "Actions",
      "actions",
      (lease) => <ActionButton action={() => forceRelease(lease)}>Force-release…</ActionButton>,
    ],
  ];
  const empty = resource ? (
    <Empty icon="lock" title="Nobody holds this resource">
      The name must match exactly. <a href={href("leases")}>Show all leases</a>.
    </Empty>
  ) : (
    <Empty icon="lock" title="No lease is held">
      A lease is listed while a client holds it. Try <code>onceward lease run --resource test -- sleep 60</code>.
    </Empty>
  );
  return (
    <Page title="Leases" about="Distributed locks that are held now.">
      <Card>
        <Filters inputs={[{ name: "resource", label: "Resource" }]} submit="Look up" />
        <Loaded query={query}>
          {(page) => (
            <PagedTable label="Leases" page={page} columns={columns} id={(lease) => lease.resource} empty={empty} />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
