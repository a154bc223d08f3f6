/** Unfinished records, one line for each operation and error. */
import type { VNode } from "preact";
import { allPages, call, type Messages } from "../lib/api.ts";
import { counted, formatCount } from "../lib/format.ts";
import { type LoadContext, useQuery } from "../lib/query.ts";
import { filterParams, filterRequest } from "../lib/record-filter.ts";
import { href, type Params } from "../lib/route.ts";
import { Badge, lookOf } from "../ui/badge.tsx";
import { Card, Loaded, Loading } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { NoRecords, RecordFilters, RecordLink, RecordsFrame, UNFINISHED } from "./records.tsx";

const CAUSES_SHOWN_MAX = 100;

interface Cause extends Omit<Messages["RecordGroup"], "count" | "states"> {
  readonly count: number;
  readonly states: ReadonlyMap<string, number>;
}

function merge(before: Cause | undefined, group: Messages["RecordGroup"]): Cause {
  const states = new Map(before?.states);
  for (const { state, count } of group.states) states.set(state, (states.get(state) ?? 0) + Number(count));
  const times = [before?.firstAt, before?.lastAt, group.firstAt, group.lastAt].filter((at) => at !== undefined);
  times.sort((a, b) => Date.parse(a) - Date.parse(b));
  const examples = [...(before?.examples ?? []), ...group.examples].slice(0, 3);
  return {
    ...group,
    count: (before?.count ?? 0) + Number(group.count),
    states,
    firstAt: times[0],
    lastAt: times.at(-1),
    examples,
  };
}

async function loadCauses(params: Params, { signal, partial }: LoadContext<Cause[]>): Promise<Cause[]> {
  const { group: _, ...request } = filterRequest(params);
  const causes = new Map<string, Cause>();
  const largestFirst = () => [...causes.values()].sort((a, b) => b.count - a.count);
  for await (const page of allPages((pageToken) =>
    call("AdminService/GroupRecords", { ...request, pageToken }, { signal }),
  )) {
    for (const group of page.groups) causes.set(group.id, merge(causes.get(group.id), group));
    if (page.nextPageToken !== "" && causes.size > 0) partial(largestFirst());
  }
  return largestFirst();
}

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
      ({ states }) => (
        <div class="badges">
          {UNFINISHED.filter((state) => states.has(state)).map((state) => {
            const [label, tone, icon] = lookOf(state);
            return (
              <Badge
                key={state}
                tone={tone}
                icon={icon}
              >{`${formatCount(states.get(state) ?? 0)} ${label.toLowerCase()}`}</Badge>
            );
          })}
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
  const total = counted(
    causes.reduce((sum, { count }) => sum + count, 0),
    "record",
  );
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
