/** Unfinished records, one line for each operation and cause. */
import type { VNode } from "preact";
import { counted, formatCount } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { filterParams } from "../lib/record-filter.ts";
import { type Cause, loadCauses, recordsIn } from "../lib/records.ts";
import { href, type Params } from "../lib/route.ts";
import { Badge, lookOf } from "../ui/badge.tsx";
import { Card, Loaded, Loading } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { NoRecords, RecordFilters, RecordLink, RecordsFrame } from "./records.tsx";

const CAUSES_SHOWN_MAX = 100;

function columnsFor(params: Params): readonly Column<Cause>[] {
  return [
    [
      "Cause",
      "main",
      ({ id, operation, errorPattern }) => (
        <>
          <a href={href("records", { ...filterParams(params), group: id })}>
            {errorPattern === "" ? "No error reported" : <Text of={errorPattern} short />}
          </a>
          <small class="muted">
            <Text of={operation} short />
          </small>
        </>
      ),
    ],
    ["Records", "number", ({ count }) => <strong>{formatCount(count)}</strong>],
    [
      "States",
      "fit",
      ({ states, held, maybeExecuted }) => (
        <div class="badges">
          {states.map(({ state, count }) => {
            const [label, tone, icon] = lookOf(state);
            return <Badge key={state} tone={tone} icon={icon}>{`${formatCount(count)} ${label.toLowerCase()}`}</Badge>;
          })}
          {held && <Badge tone="warn">Held</Badge>}
          {maybeExecuted && <Badge tone="warn">May have happened</Badge>}
        </div>
      ),
    ],
    [
      "Examples",
      "wide",
      ({ examples }) => (
        <div class="examples">
          {examples.map((address) => (
            <RecordLink key={address} of={address} />
          ))}
        </div>
      ),
    ],
    ["First", "fit", ({ firstAt }) => <Time at={firstAt} ago />],
    ["Last", "fit", ({ lastAt }) => <Time at={lastAt} ago />],
  ];
}

export function CausesPage({ params }: { readonly params: Params }): VNode {
  const query = useQuery<Cause[], Cause[]>(params, (context) => loadCauses(params, context), "scan");
  const causes = query.data ?? [];
  const total = counted(recordsIn(causes), "record");
  return (
    <RecordsFrame>
      <Card>
        <RecordFilters />
        {causes.length > 0 && (
          <div class="bulk muted">
            {query.loading ? (
              <Loading>Still counting: {total} so far…</Loading>
            ) : (
              `${total} with ${counted(causes.length, "cause")}. Open a cause to act on its records.`
            )}
            {causes.length > CAUSES_SHOWN_MAX && ` The largest ${CAUSES_SHOWN_MAX} are shown; filter to see others.`}
          </div>
        )}
        <Loaded query={query}>
          {() => (
            <Table
              label="Causes"
              rows={causes.slice(0, CAUSES_SHOWN_MAX)}
              columns={columnsFor(params)}
              id={({ id }) => id}
              empty={<NoRecords params={params} />}
            />
          )}
        </Loaded>
      </Card>
    </RecordsFrame>
  );
}
