/** The finished records of a namespace, from its journal. */
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { isJournalStart, type JournalHole } from "../../src/reconcile/holes.ts";
import { OUTCOME_COLUMNS } from "../../src/reconcile/outcome-columns.ts";
import { allPages, call, type ListPage, type Messages, readPage } from "../lib/api.ts";
import { useQuery } from "../lib/query.ts";
import { outcomesRequest } from "../lib/record-filter.ts";
import { href, type Params } from "../lib/route.ts";
import { Badge, State } from "../ui/badge.tsx";
import { ExportButton, type ExportPages } from "../ui/export.tsx";
import { Filters } from "../ui/form.tsx";
import { Holes } from "../ui/holes.tsx";
import { Card, Empty, Loaded, Notice } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { RecordLink, RecordsFrame, stateFilter, useOperationFilter } from "./records.tsx";

type Entry = Messages["JournalEntry"];

const ABOUT =
  "One row for each time that a record finished, the newest first. " +
  "The result of a succeeded record can be a rejection, such as a declined payment.";

const ENDINGS: Readonly<Record<string, string>> = {
  COMPLETED: "Completed",
  LATE: "Completed late",
  RESTORED: "Restored after a loss",
  LOOKUP: "Looked up",
  RESOLVED: "Resolved",
  AMENDED: "Amended",
};

const COLUMNS: readonly Column<Entry>[] = [
  ["Key", "main", ({ address }) => <RecordLink of={address} withStream />],
  [
    "State",
    "fit",
    ({ state, maybeExecuted }) => (
      <div class="badges">
        <State of={state} />
        {maybeExecuted && <Badge tone="warn">May have happened earlier</Badge>}
      </div>
    ),
  ],
  ["Operation", "wide", ({ address }) => <Text of={address?.operation} short />],
  ["Ending", "fit", ({ ending }) => ENDINGS[ending] ?? ending],
  ["Attempts", "number", ({ attempts }) => attempts],
  ["Finished", "fit", ({ finishedAt }) => <Time at={finishedAt} />],
];

interface Coverage {
  /** The holes that make the list incomplete. */
  readonly holes: readonly JournalHole[];
  /** Where the journal begins, if the filter has no start of its own. */
  readonly start: string | undefined;
}

/** Reads the journal. Rows can expire meanwhile, so `coverage` follows the latest page. */
function openJournal(params: Params, signal: AbortSignal) {
  const request = outcomesRequest(params);
  let holes: readonly JournalHole[] = [];
  return {
    async read(page: { readonly pageSize: number; readonly pageToken: string }) {
      const response = await call("AdminService/ListOutcomes", { ...request, ...page }, { signal });
      holes = response.holes;
      return response;
    },
    coverage: (): Coverage => ({
      holes: holes.filter((hole) => !isJournalStart(hole, request)),
      start: holes.findLast((hole) => isJournalStart(hole, request))?.to,
    }),
  };
}

async function loadPage(params: Params, signal: AbortSignal): Promise<ListPage<Entry> & Coverage> {
  const { read, coverage } = openJournal(params, signal);
  const page = await readPage(params.after ?? "", read, ({ outcomes }) => outcomes);
  return { ...page, ...coverage() };
}

export function FinishedPage({ params }: { readonly params: Params }): VNode {
  const query = useQuery(params, ({ signal }) => loadPage(params, signal), "scan");
  const [exportHoles, setExportHoles] = useState<readonly JournalHole[]>([]);
  useLayoutEffect(() => setExportHoles([]), [params]);
  async function* csvPages(signal: AbortSignal): ExportPages {
    const { read, coverage } = openJournal(params, signal);
    for await (const { outcomes } of allPages((pageToken) => read({ pageSize: 1000, pageToken }))) {
      yield outcomes.map((entry) => Object.values(OUTCOME_COLUMNS).map((cell) => cell(entry)));
    }
    const { holes } = coverage();
    setExportHoles(holes);
    return { isIncomplete: holes.length > 0 };
  }
  const { items = [], holes = [], start } = query.data ?? {};
  const exportButton = (
    <ExportButton name={`finished-${params.ns}.csv`} header={Object.keys(OUTCOME_COLUMNS)} pages={csvPages} />
  );
  return (
    <RecordsFrame actions={items.length > 0 && exportButton}>
      <Holes title="This list may be incomplete." of={holes} />
      <Holes title="The exported file may be incomplete, and its name says so." of={exportHoles} />
      {start && (
        <Notice tone="info">
          The journal begins at <Time at={start} />. Records that finished earlier may be missing.
        </Notice>
      )}
      <Card title="Journal" about={ABOUT}>
        <Filters
          inputs={[
            stateFilter(["SUCCEEDED", "FAILED"]),
            useOperationFilter(),
            { name: "key", label: "Key contains" },
            { name: "from", label: "Finished after", type: "time" },
            { name: "to", label: "Finished before", type: "time" },
          ]}
        />
        <Loaded query={query}>
          {(page) => (
            <PagedTable
              label="Finished records"
              page={page}
              columns={COLUMNS}
              id={({ address, finishedAt }) => [address, finishedAt]}
              empty={<NoOutcomes params={params} />}
            />
          )}
        </Loaded>
      </Card>
    </RecordsFrame>
  );
}

function NoOutcomes({ params: { state, operation, key, from, to } }: { readonly params: Params }): VNode {
  const isFiltered = Boolean(state || operation || key || from || to);
  return (
    <Empty icon="search" title={isFiltered ? "Nothing in the journal matches" : "Nothing is in the journal"}>
      {isFiltered && (
        <>
          <a href={href("finished")}>Clear the filters</a> to see the whole journal.{" "}
        </>
      )}
      You can <a href={href("find", { key })}>find a record by its key</a> without the journal.
    </Empty>
  );
}
