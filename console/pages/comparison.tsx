/** Compares a provider's export with the unknown records, and shows the report. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Found, Noted, Reconciliation, RepeatedKey } from "../../src/reconcile/reconcile.ts";
import { listMatching, runOnAll } from "../actions/bulk.tsx";
import { downloadCsv } from "../lib/export.ts";
import { counted, formatBytes, formatCount, sentence } from "../lib/format.ts";
import { type LoadContext, useQuery } from "../lib/query.ts";
import { useSession } from "../lib/session.ts";
import { type Action, ActionButton } from "../ui/action.tsx";
import type { Values } from "../ui/form.tsx";
import { Icon } from "../ui/icon.tsx";
import { Card, Loading, Notice, Tile } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text } from "../ui/text.tsx";
import { RecordLink } from "./records.tsx";

const FILE_BYTES_MAX = 50_000_000;
const ROWS_SHOWN_MAX = 20;

export interface Job {
  readonly file: File;
  readonly values: Values;
  /** Makes a second click compare again. */
  readonly startedAt: number;
}

/** A text is the progress so far. */
type Compared = string | { readonly report: Reconciliation; readonly action: Action };

async function compare(ns: string, job: Job, { signal, partial }: LoadContext<string>): Promise<Compared> {
  const { file, values } = job;
  if (file.size > FILE_BYTES_MAX)
    throw new Error("the file is larger than 50 MB: use onceward reconcile, which reads up to 1 GB");
  const library = await import("../../src/reconcile/reconcile.ts");
  const listed = await listMatching(
    { ns, operation: values.operation },
    { signal, onProgress: (count) => partial(`Listed ${counted(count, "record")}…`) },
  );
  async function* bytes() {
    for (let at = 0; at < file.size; at += 2 ** 20) {
      signal.throwIfAborted();
      partial(`Read ${formatBytes(at)} of ${formatBytes(file.size)}…`);
      yield new Uint8Array(await file.slice(at, at + 2 ** 20).arrayBuffer());
    }
  }
  const [, column, value = ""] = /^([^=]+)=(.*)$/.exec(values.where ?? "") ?? [];
  const records = listed.filter(({ address }) => address.operation === values.operation);
  const report = await library.reconcile(records, bytes(), {
    keyColumn: values["key-column"] ?? "",
    resultColumn: values["result-column"] || undefined,
    part: values.part || undefined,
    where: column === undefined ? [] : [[column, value]],
  });
  const tombstone = { tombstoneRetentionMs: library.TOMBSTONE_MS_DEFAULT, tombstoneAtLeast: true };
  const action: Action = {
    title: `Resolve ${counted(report.found.length, "record")} as succeeded`,
    subject: [
      ["Operation", <Text of={values.operation} short />],
      ["Evidence", <Text of={file.name} short />],
    ],
    effect:
      "The provider has these effects, so they will not run again. " +
      "A record that has changed since the comparison is skipped.",
    warning: [library.SKIPPED_WORK_WARNING, ...report.warnings].join(" "),
    confirm: "Resolve as succeeded",
    command: () => ({
      // Empty options are left out, but this one is required.
      name: values.operation ? "reconcile" : "reconcile --operation ''",
      argument: file.name,
      options: { namespace: ns, ...values, apply: true },
    }),
    run: (context) =>
      runOnAll(
        { kind: "reconcile", namespace: ns, ...context.audit, details: {} },
        report.found,
        (found) => ({ resolve: { ...library.resolutionOf(found, context.audit), ...tombstone } }),
        context,
        "resolved as succeeded",
      ),
  };
  return { report, action };
}

const KEY: Column<Found | Noted> = ["Key", "main", ({ record }) => <RecordLink of={record.address} />];
const NOTED: readonly Column<Noted>[] = [KEY, ["Note", "wide", ({ note }) => <Text of={note} short />]];
const FOUND: readonly Column<Found>[] = [
  KEY,
  ["Result", "wide", ({ result }) => <Text of={result} code short />],
  ["Row", "number", ({ row }) => row],
];
const REPEATED: readonly Column<RepeatedKey>[] = [
  ["Key", "main", ({ key }) => <Text of={key} code short />],
  ["Times", "number", ({ count }) => count],
  ["First row", "number", ({ firstRow }) => firstRow],
  ["Last row", "number", ({ lastRow }) => lastRow],
];

export function Comparison({ job }: { readonly job: Job }): VNode {
  const { namespace } = useSession();
  const { data = "Comparing…", error } = useQuery<Compared, string>(
    job.startedAt,
    (context) => compare(namespace, job, context),
    "once",
  );
  const [isApplied, setApplied] = useState(false);
  if (error)
    return (
      <div role="alert">
        <Notice tone="bad">
          <Text of={sentence(error.message)} />
        </Notice>
      </div>
    );
  if (typeof data === "string") return <Loading>{data}</Loading>;
  const { found, missing, undecided, repeated, warnings, rows, selectedRows } = data.report;
  const apply = (): Action => ({
    ...data.action,
    run: (context) => Promise.resolve(data.action.run?.(context)).finally(() => setApplied(true)),
  });
  return (
    <>
      <div class="page-head" ref={scrollIntoView}>
        <p role="status">
          Compared {formatCount(selectedRows)} of {counted(rows, "row")}.{" "}
          {isApplied && "This report is from before you resolved: compare again to see what is left."}
        </p>
        <div class="buttons">
          <button
            type="button"
            class="button"
            onClick={() => downloadCsv("reconciliation.csv", reportRows(data.report))}
          >
            <Icon name="download" /> Export report
          </button>
          {found.length > 0 && !isApplied && (
            <ActionButton primary action={apply}>
              Resolve {counted(found.length, "record")}…
            </ActionButton>
          )}
        </div>
      </div>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          <Text of={warning} />
        </Notice>
      ))}
      <div class="tiles">
        <Tile
          label="In the file"
          value={formatCount(found.length)}
          note="Can be resolved as succeeded"
          tone="good"
          icon="ok"
        />
        <Tile
          label="Not in the file"
          value={formatCount(missing.length)}
          note="Stay unknown"
          tone="warn"
          icon="unknown"
        />
        <Tile
          label="Undecided"
          value={formatCount(undecided.length)}
          note="Check them by hand"
          tone="warn"
          icon="warning"
        />
        <Tile
          label="Repeated keys"
          value={formatCount(repeated.length)}
          note="Possible double charges"
          tone="bad"
          icon="copy"
        />
      </div>
      <Part title="Repeated keys" rows={repeated} columns={REPEATED} />
      <Part title="Undecided" rows={undecided} columns={NOTED} />
      <Part title="Not in the file" rows={missing} columns={NOTED} />
      <Part title="In the file" rows={found} columns={FOUND} />
    </>
  );
}

/** The report appears below the form, often outside the window. */
function scrollIntoView(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "center" });
}

function Part<Row>({
  title,
  rows,
  columns,
}: {
  readonly title: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
}): VNode | null {
  if (rows.length === 0) return null;
  return (
    <Card
      title={title}
      about={rows.length > ROWS_SHOWN_MAX && `The first ${ROWS_SHOWN_MAX} are shown. The exported report has all.`}
    >
      <Table label={title} rows={rows.slice(0, ROWS_SHOWN_MAX)} columns={columns} id={(row) => row} />
    </Card>
  );
}

function reportRows({ found, missing, undecided, repeated }: Reconciliation): string[][] {
  const row = (finding: string, { record: { address } }: Found | Noted, note: string) => [
    finding,
    address.key,
    address.stream,
    note,
  ];
  return [
    ["finding", "key", "stream", "note"],
    ...repeated.map(({ key, count, firstRow, lastRow }) => [
      "repeated",
      key,
      "",
      `${count} times in rows ${firstRow} to ${lastRow}`,
    ]),
    ...undecided.map((one) => row("undecided", one, one.note)),
    ...missing.map((one) => row("missing", one, one.note)),
    ...found.map((one) => row("found", one, `row ${one.row}`)),
  ];
}
