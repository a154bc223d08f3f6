/** The unfinished records of a namespace. */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { seenOf } from "../../src/reconcile/bulk.ts";
import {
  causeOf,
  failureOf,
  hasEarlierDoubt,
  isHeld,
  mayHaveHappened,
  outcomeOf,
} from "../../src/reconcile/failure.ts";
import { bulkAction } from "../actions/bulk.tsx";
import { allPages, type Messages, readPage } from "../lib/api.ts";
import { counted, formatCount } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { AGES, filterParams, stateParam } from "../lib/record-filter.ts";
import { type Cause, listRecords, loadCauses, recordsIn } from "../lib/records.ts";
import { href, hrefWith, type Params, recordHref, route } from "../lib/route.ts";
import { summaryOf, useSession } from "../lib/session.ts";
import { ActionButton } from "../ui/action.tsx";
import { Badge, lookOf, State } from "../ui/badge.tsx";
import { ExportButton } from "../ui/export.tsx";
import { Filters, type Input } from "../ui/form.tsx";
import { Card, Empty, Loaded, Notice, Page, type Tab, Tabs } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";

export const UNFINISHED = ["UNKNOWN", "DEAD_LETTERED", "RETRYABLE", "IN_PROGRESS"] as const;

export const RECORD_COLUMNS: readonly Column<Messages["Record"]>[] = [
  ["Key", "main", ({ address }) => <RecordLink of={address} />],
  [
    "State",
    "fit",
    (record) => (
      <div class="badges">
        <State of={record.state} />
        {hasEarlierDoubt(record) && <Badge tone="warn">May have happened</Badge>}
      </div>
    ),
  ],
  ["Operation", "wide", ({ address }) => <Text of={address?.operation} short />],
  ["Last error", "wide", (record) => <Text of={failureOf(record)} short />],
  ["Attempts", "number", ({ attempts }) => attempts],
  ["Changed", "fit", ({ updatedAt }) => <Time at={updatedAt} ago />],
];

const LIST_COLUMNS = RECORD_COLUMNS.toSpliced(-1, 0, [
  "Started",
  "fit",
  ({ createdAt }) => <Time at={createdAt} ago />,
]);

interface RecordLinkProps {
  readonly of: Messages["RecordAddress"] | undefined;
  readonly withStream?: boolean;
}

export function RecordLink({ of, withStream = false }: RecordLinkProps): VNode {
  return (
    <>
      <a href={recordHref(of)}>
        <Text of={of?.key} code short />
      </a>
      {withStream && of?.stream && (
        <small class="muted">
          stream <Text of={of.stream} code short />
        </small>
      )}
    </>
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
  const shared = ["records", "causes", "finished"].includes(page)
    ? { operation: params.operation, key: params.key }
    : {};
  const filter = page === "records" || page === "causes" ? filterParams(params) : shared;
  const tabs: readonly Tab[] = [
    ["Unfinished", href("records", filter), page === "records"],
    ["By cause", href("causes", filter), page === "causes"],
    ["Finished", href("finished", shared), page === "finished"],
    ["Find a key", href("find"), page === "find"],
    ["Reconcile", href("reconcile", { operation: filter.operation }), page === "reconcile"],
    ["Verify", href("verify", { operation: filter.operation }), page === "verify"],
  ];
  return (
    <Page
      title="Records"
      about="One record for each effect. Held and dead-lettered records wait for your decision."
      actions={actions}
    >
      <Tabs label="Views of records" of={tabs} />
      {children}
    </Page>
  );
}

export function stateFilter(states: readonly string[]): Input {
  const options = states.map((state) => [stateParam(state), lookOf(state)[0]] as const);
  return { name: "state", label: "State", options: [["", "Any"], ...options] };
}

export function useOperationFilter(): Input {
  const operations = summaryOf(useSession())?.operations.filter((name) => name !== "") ?? [];
  const options = operations.map((name) => [name, name] as const);
  return { name: "operation", label: "Operation", options: [["", "Any"], ...options] };
}

export function RecordFilters(): VNode {
  return (
    <Filters
      inputs={[
        stateFilter(UNFINISHED),
        useOperationFilter(),
        {
          name: "older",
          label: "Unchanged for",
          options: [["", "Any time"], ...Object.keys(AGES).map((age) => [age, `${age} or more`] as const)],
        },
        { name: "error", label: "Error contains" },
        { name: "key", label: "Key contains" },
        { name: "from", label: "Started after", type: "time" },
        { name: "to", label: "Started before", type: "time" },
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
      For a finished record, <a href={href("finished")}>see the journal</a> or{" "}
      <a href={href("find")}>find it by its key</a>. Deliveries of events are in the <a href={href("inbox")}>inbox</a>.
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
  "cause",
  "maybe_executed",
  "parent_key",
  "outcome",
  "held",
];

async function* csvPages(params: Params, signal: AbortSignal): AsyncGenerator<string[][], void> {
  const read = (pageToken: string) => listRecords(params, { pageSize: 1000, pageToken }, signal);
  for await (const { records } of allPages(read)) {
    yield records.map((record) => {
      const { address: at, state, attempts, owner, lastError, createdAt, updatedAt } = record;
      const cells = [at?.namespace, at?.operation, at?.stream, at?.key, state, attempts, owner, lastError];
      const details = [causeOf(record), mayHaveHappened(record), record.parent?.key, outcomeOf(record), isHeld(record)];
      return [...cells, createdAt, updatedAt, ...details].map((cell) => String(cell ?? ""));
    });
  }
}

/** Only rows that are on the screen can be selected: another page or filter starts with none. */
function useSelection(params: Params, shown: readonly Messages["Record"][]) {
  const view = JSON.stringify(params);
  const [ids, setIds] = useState<readonly string[]>([]);
  useLayoutEffect(() => setIds([]), [view]);
  const idOf = ({ address }: Messages["Record"]) => JSON.stringify(address);
  return {
    nameOf: ({ address }: Messages["Record"]) => address?.key ?? "",
    rows: shown.filter((record) => ids.includes(idOf(record))),
    onChange: (rows: readonly Messages["Record"][]) => setIds(rows.map(idOf)),
  };
}

/** The number of matching records, and the actions on all of them or on the selected ones. */
function BulkBar({
  params,
  selected,
}: {
  readonly params: Params;
  readonly selected: readonly Messages["Record"][];
}): VNode {
  const { canAct } = useSession();
  const { data, loading, error } = useQuery<Cause[], Cause[]>(
    { ...params, after: undefined },
    (context) => loadCauses(params, context),
    "scan",
  );
  const total = counted(recordsIn(data ?? []), "matching record");
  const some = selected.length > 0 ? selected.map(seenOf) : undefined;
  const which = some ? "selected" : "all";
  return (
    <div class="bulk">
      <span>
        {some && <strong>{formatCount(some.length)} selected of </strong>}
        {error ? "an unknown number of records" : loading ? `${total} so far…` : total}
        {!some && canAct && <span class="muted">. Act on all of them, or select rows.</span>}
      </span>
      {canAct && (
        <div class="buttons">
          <ActionButton action={() => bulkAction(params, "RETRY", some)}>Retry {which}…</ActionButton>
          <ActionButton action={() => bulkAction(params, "FAILED", some)}>Fail {which}…</ActionButton>
          <ActionButton action={() => bulkAction(params, "FORGET", some)}>Forget {which}…</ActionButton>
        </div>
      )}
    </div>
  );
}

export function RecordsPage({ params }: { readonly params: Params }): VNode {
  const { canAct } = useSession();
  const query = useQuery(
    params,
    ({ signal }) => {
      return readPage(
        params.after ?? "",
        (page) => listRecords(params, page, signal),
        ({ records }) => records,
      );
    },
    "scan",
  );
  const rows = query.data?.items ?? [];
  const hasRows = rows.length > 0;
  const selection = useSelection(params, rows);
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
        {hasRows && <BulkBar params={params} selected={selection.rows} />}
        <Loaded query={query}>
          {(page) => (
            <PagedTable
              label="Unfinished records"
              page={page}
              columns={LIST_COLUMNS}
              selection={canAct ? selection : undefined}
              id={({ address }) => address}
              empty={<NoRecords params={params} />}
            />
          )}
        </Loaded>
      </Card>
    </RecordsFrame>
  );
}
