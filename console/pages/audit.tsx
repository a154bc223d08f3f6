/** Who decided what, when and why. */
import type { VNode } from "preact";
import { allPages, call, type Messages, readPage } from "../lib/api.ts";
import { counted, formatCount, formatLocalTime } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { AGES, ageMs } from "../lib/record-filter.ts";
import { href, type Params, recordHref, route } from "../lib/route.ts";
import { useSession } from "../lib/session.ts";
import { ExportButton } from "../ui/export.tsx";
import { Filters, type Input } from "../ui/form.tsx";
import { Card, Empty, type Fact, Facts, Loaded, Notice, Page } from "../ui/layout.tsx";
import { type Column, PagedTable } from "../ui/table.tsx";
import { LongText, Text, Time } from "../ui/text.tsx";

type Entry = Messages["AuditEntry"];

const ACTIONS: Readonly<Record<string, string>> = {
  resolve: "Resolve",
  amend: "Amend",
  forget: "Forget",
  run: "Bulk run",
  erase: "Erase",
  read_result: "Read result",
  read_event: "Read event",
  skip: "Skip",
  reset: "Reset",
  force_release: "Force-release",
  redrive: "Redrive",
  discard: "Discard",
  replay: "Replay",
  pause: "Pause",
  resume: "Resume",
  upgrade: "Upgrade",
  accept_loss: "Accept loss",
  backup: "Backup",
  merge: "Merge",
};

const RUN_NAMES: Readonly<Record<string, string>> = {
  reconcile: "Reconcile",
  retry_all: "Bulk retry",
  fail_all: "Bulk fail",
  forget_all: "Bulk forget",
};

/** The counts in a run's details. */
const RUN_COUNTS = {
  succeeded: "resolved as succeeded",
  failed: "resolved as failed",
  released: "allowed to retry",
  forgotten: "forgotten",
  skipped: "skipped",
  left: "left",
} as const;

const FILTERS: readonly Input[] = [
  { name: "action", label: "Action", options: [["", "Any"], ...Object.entries(ACTIONS)] },
  {
    name: "since",
    label: "Time",
    options: [["", "Any time"], ...Object.keys(AGES).map((age) => [age, `Last ${age}`] as const)],
  },
  { name: "actor", label: "Operator", trim: true },
  { name: "subject", label: "Key, stream or resource", trim: true },
];

function actionName(action: string, details: Entry["details"]): string {
  const resolution = details.resolution?.toLowerCase();
  if (resolution === undefined) return ACTIONS[action] ?? action;
  if (action === "amend") return `Amend from ${details.was} to ${resolution}`;
  return resolution === "retry" ? "Allow retry" : `Resolve as ${resolution}`;
}

export function actionLabel({ action, outcome, details }: Entry): string {
  if (action === "run") {
    const name = Object.hasOwn(RUN_NAMES, details.kind ?? "") ? RUN_NAMES[details.kind ?? ""] : "Bulk run";
    return outcome === "done" ? `${name}` : `${name} (${outcome === "requested" ? "unfinished" : outcome})`;
  }
  const name = actionName(action, details);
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

function runResult({ outcome, details }: Entry): string {
  if (outcome === "requested") return "No result: it is still running, or was interrupted";
  const counts = Object.entries(RUN_COUNTS).filter(([name]) => details[name] !== undefined);
  return counts.map(([name, text]) => `${formatCount(details[name] ?? 0)} ${text}`).join(", ");
}

/** The action's label says the same. The CSV export has them. */
const HIDDEN_DETAILS = ["resolution", "rpc"];
/** The details that are timestamps in milliseconds. 0 means no limit. */
const TIMES: Readonly<Record<string, string>> = { from_ms: "accepted since", to_ms: "accepted until" };

function detailText([field, value]: readonly [string, string]): string[] {
  if (!Object.hasOwn(TIMES, field)) return [`${field.replaceAll("_", " ")} ${value}`];
  // The API accepts times that no date can hold.
  const at = new Date(Number(value)).getTime();
  return at > 0 ? [`${TIMES[field]} ${formatLocalTime(at)}`] : [];
}

function Subject({ of: entry }: { readonly of: Entry }): VNode {
  const { action, operation, stream, key, resource, details, runId } = entry;
  const runUrl = href("audit", { run: runId });
  if (action === "run") {
    return (
      <>
        <a href={runUrl}>{counted(details.total ?? 0, "record")}</a>
        <small class="muted">{runResult(entry)}</small>
        {details.files && (
          <small class="muted">
            <Text of={details.files} short />
          </small>
        )}
      </>
    );
  }
  if (action === "read_result" && key === "") return <>A list of records with checkpoint data</>;
  const isRecord = ["resolve", "amend", "forget", "erase", "read_result"].includes(action);
  const name = <Text of={isRecord ? key : resource || operation || stream} code short />;
  const more = Object.entries({ ...(!isRecord && operation !== "" && { stream, key }), ...details }).filter(
    ([field, value]) => !HIDDEN_DETAILS.includes(field) && value !== "",
  );
  const note = isRecord ? operation : more.flatMap(detailText).join(", ");
  return (
    <>
      {isRecord ? <a href={recordHref(entry)}>{name}</a> : name}
      {note !== "" && (
        <small class="muted">
          <Text of={note} short />
        </small>
      )}
      {runId !== "" && !route.get().params.run && (
        <small>
          <a href={runUrl}>Part of a run</a>
        </small>
      )}
    </>
  );
}

/** A run's own entry, above the entries of its records. */
function RunCard({ id }: { readonly id: string }): VNode {
  const { namespace } = useSession();
  const query = useQuery(
    [namespace, id],
    async ({ signal }) => {
      const read = (page: object) =>
        call("AdminService/ListAudit", { namespace, runId: id, runs: "COLLAPSED", ...page }, { signal });
      return (await readPage("", read, ({ entries }) => entries.filter(({ runId }) => runId === id))).items[0] ?? null;
    },
    "scan",
  );
  const factsOf = (entry: Entry): Fact[] => {
    const { total = 0, ended_at: endedAt, ...details } = entry.details;
    const own = Object.entries(details).filter(([name]) => !Object.hasOwn(RUN_COUNTS, name));
    return [
      ["Records", formatCount(total)],
      ["Result", runResult(entry)],
      ["Started", <Time at={entry.at} />],
      endedAt !== undefined && ["Ended", <Time at={endedAt} />],
      ["Operator", <Actor of={entry} />],
      ["Reason", <LongText of={entry.reason} />],
      ["Run id", <Text of={id} code />],
      ...own.map(
        ([name, value]): Fact => [
          name.replaceAll("_", " ").replace(/^[a-z]/, (first) => first.toUpperCase()),
          <LongText of={value} code />,
        ],
      ),
    ];
  };
  return (
    <Loaded query={query}>
      {(entry) =>
        entry ? (
          <Card title={actionLabel(entry)}>
            <Facts of={factsOf(entry)} />
          </Card>
        ) : (
          <Notice tone="warn">This namespace has no entry for the run. It may have expired.</Notice>
        )
      }
    </Loaded>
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
  const { action, actor, subject, since, run, after = "" } = params;
  // A run is one entry, unless the filter asks for the entries of its records.
  const isExpanded = action ? action !== "run" : Boolean(subject);
  const runs = run ? "RUNS_UNSPECIFIED" : isExpanded ? "EXPANDED" : "COLLAPSED";
  const list = (page: object, signal: AbortSignal) =>
    call(
      "AdminService/ListAudit",
      { namespace, action, actor, subject, newerThanMs: ageMs(since), runId: run, runs, ...page },
      { signal },
    );
  const query = useQuery(
    params,
    async ({ signal }) =>
      isOperator
        ? readPage(
            after,
            (page) => list(page, signal),
            ({ entries }) => entries.filter(({ runId }) => !run || runId === run),
          )
        : null,
    "scan",
  );
  async function* csvPages(signal: AbortSignal) {
    for await (const { entries } of allPages((pageToken) =>
      list({ pageSize: 1000, pageToken, runs: "EXPANDED" }, signal),
    )) {
      yield entries.map((entry) => [
        ...CSV_FIELDS.map((field) => entry[field] ?? ""),
        JSON.stringify(entry.details),
        entry.runId,
      ]);
    }
  }
  const empty =
    action || actor || subject || since ? (
      <Empty icon="search" title="No entry matches">
        Names must match exactly. <a href={href("audit")}>Clear the filters</a> to see all entries.
      </Empty>
    ) : run ? (
      <Empty icon="audit" title="No records to show">
        The run changed no record, or their entries were removed to make room for newer runs.
      </Empty>
    ) : (
      <Empty icon="audit" title="No operator actions yet">
        Every decision that is made here or on the command line will be listed, with its reason.
      </Empty>
    );
  const exportButton = (
    <ExportButton name={`audit-${namespace}.csv`} header={[...CSV_FIELDS, "details", "run_id"]} pages={csvPages} />
  );
  return (
    <Page
      title={run ? "Run" : "Audit"}
      about={
        run
          ? "One bulk action or reconciliation, and each record that it changed."
          : "Who decided what, when and why. The newest entry is first."
      }
      {...(run && { parent: ["Audit", href("audit")] })}
      actions={(query.data?.items.length ?? 0) > 0 && exportButton}
    >
      {run && isOperator && <RunCard id={run} />}
      <Card>
        {isOperator && <Filters inputs={run ? FILTERS.filter(({ name }) => name === "subject") : FILTERS} />}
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
