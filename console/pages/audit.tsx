/** Who decided what, when and why. */
import type { VNode } from "preact";
import { allPages, call, type Messages, readPage } from "../lib/api.ts";
import { useQuery } from "../lib/query.ts";
import { AGES, ageMs } from "../lib/record-filter.ts";
import { href, type Params, recordHref } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { ExportButton } from "../ui/export.tsx";
import { Filters, type Input } from "../ui/form.tsx";
import { Card, Empty, Loaded, Page } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { LongText, Text, Time } from "../ui/text.tsx";

type Entry = Messages["AuditEntry"];

const ACTIONS: Readonly<Record<string, string>> = {
  resolve: "Resolve",
  forget: "Forget",
  read_result: "Read result",
  skip: "Skip",
  reset: "Reset",
  force_release: "Force-release",
  redrive: "Redrive",
  discard: "Discard",
  replay: "Replay",
  upgrade: "Upgrade",
  accept_loss: "Accept loss",
};

const FILTERS: readonly Input[] = [
  { name: "action", label: "Action", options: [["", "Any"], ...Object.entries(ACTIONS)] },
  {
    name: "since",
    label: "Time",
    options: [["", "Any time"], ...Object.keys(AGES).map((age) => [age, `Last ${age}`] as const)],
  },
  { name: "actor", label: "Operator" },
  { name: "subject", label: "Key, stream or resource" },
];

export function actionLabel({ action, outcome, details }: Entry): string {
  const resolution = details.resolution?.toLowerCase();
  const name =
    resolution === undefined
      ? (ACTIONS[action] ?? action)
      : resolution === "retry"
        ? "Allow retry"
        : `Resolve as ${resolution}`;
  return outcome === "done" ? name : `${name} (${outcome.replaceAll("_", " ")})`;
}

/** The name is only claimed. The credential was authenticated. */
export function Actor({ of: { actor, credential } }: { readonly of: Entry }): VNode {
  return (
    <>
      <Text of={actor || credential} short />
      {credential !== "" && (
        <small class="muted">
          credential <Text of={credential} />
        </small>
      )}
    </>
  );
}

function Subject({ of: entry }: { readonly of: Entry }): VNode {
  const { action, operation, stream, key, resource, details } = entry;
  const isRecord = ["resolve", "forget", "read_result"].includes(action);
  const name = <Text of={isRecord ? key : resource || operation || stream} code short />;
  const more = Object.entries({ ...(!isRecord && operation !== "" && { stream, key }), ...details }).filter(
    ([field, value]) => field !== "resolution" && value !== "",
  );
  const note = isRecord ? operation : more.map(([field, value]) => `${field.replaceAll("_", " ")} ${value}`).join(", ");
  return (
    <>
      {isRecord ? <a href={recordHref(entry)}>{name}</a> : name}
      {note !== "" && (
        <small class="muted">
          <Text of={note} short />
        </small>
      )}
    </>
  );
}

const COLUMNS: readonly Column<Entry>[] = [
  ["When", "fit", ({ at }) => <Time at={at} />],
  ["Action", "fit", (entry) => <strong>{actionLabel(entry)}</strong>],
  ["Subject", "main", (entry) => <Subject of={entry} />],
  ["Operator", "wide", (entry) => <Actor of={entry} />],
  ["Reason", "wide", ({ reason }) => <LongText of={reason} />],
];

const CSV_FIELDS = [
  "at",
  "namespace",
  "action",
  "outcome",
  "actor",
  "credential",
  "reason",
  "operation",
  "stream",
  "key",
  "resource",
] as const;

export function AuditPage({ params }: { readonly params: Params }): VNode {
  const { namespace, isOperator } = useSession();
  const { action, actor, subject, since, after = "" } = params;
  const list = (page: object, signal: AbortSignal) =>
    call(
      "AdminService/ListAudit",
      { namespace, action, actor, subject, newerThanMs: ageMs(since), ...page },
      { signal },
    );
  const query = useQuery(
    params,
    async ({ signal }) =>
      isOperator
        ? readPage(
            after,
            (page) => list(page, signal),
            ({ entries }) => entries,
          )
        : null,
    "scan",
  );
  async function* csvPages(signal: AbortSignal) {
    for await (const { entries } of allPages((pageToken) => list({ pageSize: 1000, pageToken }, signal))) {
      yield entries.map((entry) => [...CSV_FIELDS.map((field) => entry[field] ?? ""), JSON.stringify(entry.details)]);
    }
  }
  const empty =
    action || actor || subject || since ? (
      <Empty icon="search" title="No entry matches">
        Names must match exactly. <a href={href("audit")}>Clear the filters</a> to see all entries.
      </Empty>
    ) : (
      <Empty icon="audit" title="No operator actions yet">
        Every decision that is made here or on the command line will be listed, with its reason.
      </Empty>
    );
  const exportButton = (
    <ExportButton name={`audit-${namespace}.csv`} header={[...CSV_FIELDS, "details"]} pages={csvPages} />
  );
  return (
    <Page
      title="Audit"
      about="Who decided what, when and why. The newest entry is first."
      actions={(query.data?.items.length ?? 0) > 0 && exportButton}
    >
      <Card>
        {isOperator && <Filters inputs={FILTERS} />}
        <Loaded query={query}>
          {(page) =>
            page ? (
              <PagedTable label="Audit log" page={page} columns={COLUMNS} id={({ id }) => id} empty={empty} />
            ) : (
              <Empty icon="lock" title="The audit log needs the role operator">
                Sign in with an operator's token to read it.
              </Empty>
            )
          }
        </Loaded>
      </Card>
    </Page>
  );
}
