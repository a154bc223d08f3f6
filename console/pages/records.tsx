/** The unfinished records of a namespace. */
import type { ComponentChildren, VNode } from "preact";
import { bulkAction } from "../actions/bulk.tsx";
import { allPages, call, type Messages, readPage } from "../lib/api.ts";
import { useQuery } from "../lib/query.ts";
import { AGES, filterParams, filterRequest, stateParam } from "../lib/record-filter.ts";
import { href, hrefWith, type Params, recordHref, route } from "../lib/route.ts";
import { summaryOf, useSession } from "../lib/session.ts";
import { ActionButton } from "../ui/action.tsx";
import { lookOf, State } from "../ui/badge.tsx";
import { ExportButton } from "../ui/export.tsx";
import { Filters } from "../ui/form.tsx";
import { Card, Empty, Loaded, Notice, Page, type Tab, Tabs } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

export const UNFINISHED = ["UNKNOWN", "DEAD_LETTERED", "RETRYABLE", "IN_PROGRESS"] as const;

export const RECORD_COLUMNS: readonly Column<Messages["Record"]>[] = [
  ["Key", "main", ({ address }) => <RecordLink of={address} />],
  ["State", "fit", ({ state }) => <State of={state} />],
  ["Operation", "wide", ({ address }) => <Text of={address?.operation} short />],
  ["Last error", "wide", ({ lastError }) => <Text of={lastError} short />],
  ["Attempts", "number", ({ attempts }) => attempts],
  ["Changed", "fit", ({ updatedAt }) => <Time at={updatedAt} ago />],
];

export function RecordLink({ of }: { readonly of: Messages["RecordAddress"] | undefined }): VNode {
  return (
    <a href={recordHref(of)}>
      <Text of={of?.key} code short />
    </a>
  );
}

/** The heading and tabs that the pages about records share. */
export function RecordsFrame({
  actions,
  children,
}: {
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}): VNode {
  const { page, params } = route.get();
  const filter = page === "records" || page === "causes" ? filterParams(params) : {};
  const tabs: readonly Tab[] = [
    ["Unfinished", href("records", filter), page === "records"],
    ["By cause", href("causes", filter), page === "causes"],
    ["Find a key", href("find"), page === "find"],
    ["Reconcile", href("reconcile", { operation: filter.operation }), page === "reconcile"],
  ];
  return (
    <Page
      title="Records"
      about="One record for each effect. Unknown and dead-lettered records wait for your decision."
      actions={actions}
    >
      <Tabs label="Views of records" of={tabs} />
      {children}
    </Page>
  );
}

export function RecordFilters(): VNode {
  const operations = summaryOf(useSession())?.operations.filter((name) => name !== "") ?? [];
  return (
    <Filters
      inputs={[
        {
          name: "state",
          label: "State",
          options: [["", "Any"], ...UNFINISHED.map((state) => [stateParam(state), lookOf(state)[0]] as const)],
        },
        {
          name: "operation",
          label: "Operation",
          options: [["", "Any"], ...operations.map((name) => [name, name] as const)],
        },
        {
          name: "older",
          label: "Unchanged for",
          options: [["", "Any time"], ...Object.keys(AGES).map((age) => [age, `${age} or more`] as const)],
        },
        { name: "error", label: "Error contains" },
      ]}
    />
  );
}

export function NoRecords({ params }: { readonly params: Params }): VNode {
  if (params.group || Object.values(filterParams(params)).some(Boolean)) {
    return (
      <Empty icon="search" title="No record matches">
        <a href={href(route.get().page)}>Clear the filters</a> to see all unfinished records.
      </Empty>
    );
  }
  return (
    <Empty title="No unfinished records">
      Finished records are not listed. To look one up, <a href={href("find")}>find it by its key</a>.
    </Empty>
  );
}

const CSV_HEADER = [
  "namespace",
  "operation",
  "stream",
  "key",
  "state",
  "attempts",
  "owner",
  "last_error",
  "created_at",
  "updated_at",
];

async function* csvPages(params: Params, signal: AbortSignal): AsyncGenerator<string[][]> {
  const read = (pageToken: string) =>
    call("AdminService/ListRecords", { ...filterRequest(params), pageSize: 1000, pageToken }, { signal });
  for await (const { records } of allPages(read)) {
    yield records.map(({ address: at, state, attempts, owner, lastError, createdAt, updatedAt }) =>
      [at?.namespace, at?.operation, at?.stream, at?.key, state, attempts, owner, lastError, createdAt, updatedAt].map(
        (cell) => String(cell ?? ""),
      ),
    );
  }
}

export function RecordsPage({ params }: { readonly params: Params }): VNode {
  const { canAct } = useSession();
  const query = useQuery(
    params,
    ({ signal }) => {
      const read = (page: object) =>
        call("AdminService/ListRecords", { ...filterRequest(params), ...page }, { signal });
      return readPage(params.after ?? "", read, ({ records }) => records);
    },
    "scan",
  );
  const hasRows = (query.data?.items.length ?? 0) > 0;
  return (
    <RecordsFrame
      actions={
        hasRows && (
          <ExportButton
            name={`records-${params.ns}.csv`}
            header={CSV_HEADER}
            pages={(signal) => csvPages(params, signal)}
          />
        )
      }
    >
      {params.group && (
        <Notice tone="info">
          Only the records of one cause are shown. <a href={hrefWith({ group: undefined })}>Show all causes</a>
        </Notice>
      )}
      <Card>
        <RecordFilters />
        {hasRows && canAct && (
          <div class="bulk">
            <span class="muted">All matching records, on every page:</span>
            <div class="buttons">
              <ActionButton action={() => bulkAction(params, "RETRY")}>Retry all…</ActionButton>
              <ActionButton action={() => bulkAction(params, "FAILED")}>Fail all…</ActionButton>
              <ActionButton action={() => bulkAction(params, "FORGET")}>Forget all…</ActionButton>
            </div>
          </div>
        )}
        <Loaded query={query}>
          {(page) => (
            <PagedTable
              label="Unfinished records"
              page={page}
              columns={RECORD_COLUMNS}
              id={({ address }) => address}
              empty={<NoRecords params={params} />}
            />
          )}
        </Loaded>
      </Card>
    </RecordsFrame>
  );
}
