/** The result of comparing a provider's export with the unknown records, and the action that applies it. */
import type { VNode } from "preact";
import {
  changeOf,
  decisionsOf,
  noResultWarning,
  retryWarningsOf,
  runDetails,
  SKIPPED_WORK_WARNING,
  summaryOf,
  whyNotApplicable,
} from "../../../src/reconcile/decisions.ts";
import { periodText } from "../../../src/reconcile/period.ts";
import type { Found, Noted, ReconcileOptions, Reconciliation } from "../../../src/reconcile/reconcile.ts";
import type { RepeatedKey } from "../../../src/reconcile/repeated-keys.ts";
import { runOnAll } from "../../actions/bulk.tsx";
import { downloadCsv } from "../../lib/export.ts";
import { counted, formatCount, sentence } from "../../lib/format.ts";
import { useSession } from "../../lib/session.ts";
import { type Action, ActionButton } from "../../ui/action.tsx";
import { Icon } from "../../ui/icon.tsx";
import { type Fact, Notice, Tile } from "../../ui/layout.tsx";
import type { Column } from "../../ui/table.tsx";
import { Text } from "../../ui/text.tsx";
import { RecordLink } from "../records.tsx";
import { Problem } from "./controls.tsx";
import { Part } from "./part.tsx";
import type { ChosenFile } from "./reading.ts";
import { withControls } from "./wording.ts";

interface ReportProps {
  readonly report: Reconciliation;
  readonly files: readonly ChosenFile[];
  readonly options: ReconcileOptions & { readonly operation: string };
  /** Set while a newer comparison runs: its progress. This report cannot be applied then. */
  readonly progress: string | undefined;
  readonly onApplied: () => void;
}

export function Report({ progress, ...applied }: ReportProps): VNode {
  const { report, options } = applied;
  const { namespace } = useSession();
  const { files, found, failed, missing, undecided, repeated, rows } = report;
  const decisions = decisionsOf(report);
  const obstacle = whyNotApplicable(report);
  const retried = missing.filter(({ retry }) => retry).length;
  const placeOf = (file: string, row: number) => <Text of={files.length > 1 ? `${row} of ${file}` : `${row}`} short />;
  const key: Column<Found | Noted> = ["Key", "main", ({ record }) => <RecordLink of={record.address} />];
  const noted: readonly Column<Noted>[] = [key, ["Why", "wide", ({ note }) => <Text of={withControls(note)} />]];
  const foundColumns: readonly Column<Found>[] = [
    key,
    options.resultColumn !== undefined && ["Result", "wide", ({ result }) => <Text of={result} code short />],
    ["Row", "wide", ({ file, row }) => placeOf(file, row)],
  ];
  return (
    <>
      <div class="page-head">
        <p role="status">{progress ?? `Compared ${counted(rows, "row")} of ${counted(files.length, "file")}.`}</p>
        {progress === undefined && (
          <div class="buttons">
            <button type="button" class="button" onClick={() => downloadCsv("reconciliation.csv", reportRows(report))}>
              <Icon name="download" /> Export report
            </button>
            {decisions.length > 0 && obstacle === undefined && (
              <ActionButton primary action={() => applyAction(namespace, applied)}>
                Apply to {counted(decisions.length, "record")}…
              </ActionButton>
            )}
          </div>
        )}
      </div>
      {obstacle !== undefined && (
        <Problem>{`This cannot be applied yet: ${obstacle}. Mark this operation's values as "Happened".`}</Problem>
      )}
      {warningsOf(report).map((warning) => (
        <Notice key={warning} tone="warn">
          <Text of={warning} />
        </Notice>
      ))}
      <div class="tiles">
        <Tile
          label="Happened"
          value={formatCount(found.length)}
          note="Will be resolved as succeeded"
          tone="good"
          icon="ok"
        />
        <Tile label="Did not happen" value={formatCount(failed.length)} note="Will be allowed to retry" icon="retry" />
        <Tile
          label="Not in the file"
          value={formatCount(missing.length)}
          note={retried > 0 ? `${formatCount(retried)} will be allowed to retry` : "Stay unknown"}
          tone="warn"
          icon="unknown"
        />
        <Tile
          label="Undecided"
          value={formatCount(undecided.length)}
          note="Stay as they are"
          tone="warn"
          icon="warning"
        />
      </div>
      <Part title="Repeated keys: possible double charges" rows={repeated} columns={repeatedColumns(placeOf)} />
      <Part title="Undecided" rows={undecided} columns={noted} />
      <Part
        title="Not in the file"
        rows={missing}
        columns={[
          key,
          [
            "Outcome",
            "wide",
            (one) => <Text of={one.retry ? "Will be allowed to retry" : one.note || "Stays unknown"} />,
          ],
        ]}
      />
      <Part title="Did not happen" rows={failed} columns={noted} />
      <Part title="Happened" rows={found} columns={foundColumns} />
    </>
  );
}

function repeatedColumns(placeOf: (file: string, row: number) => VNode): readonly Column<RepeatedKey>[] {
  return [
    ["Key", "main", ({ key }) => <Text of={key} code short />],
    ["Times", "number", ({ count }) => count],
    ["First row", "wide", ({ firstFile, firstRow }) => placeOf(firstFile, firstRow)],
    ["Last row", "wide", ({ lastFile, lastRow }) => placeOf(lastFile, lastRow)],
  ];
}

function warningsOf(report: Reconciliation): readonly string[] {
  const noResult = noResultWarning(report, "open More options and choose a result column");
  const ofRetries = retryWarningsOf(decisionsOf(report), 'check "Only held records"');
  return [...report.warnings, ...ofRetries, ...(noResult === undefined ? [] : [noResult])];
}

/** Each list of values, with its label and its option in the CLI. */
const CONDITIONS = [
  ["where", "Happened", "where"],
  ["failedWhere", "Did not happen", "failed-where"],
  ["startedWhere", "Only started", "started-where"],
  ["undecidedWhere", "Undecided", "undecided-where"],
  ["otherWhere", "Another kind", "other-where"],
  ["ignoreWhere", "Never a payment or return", "ignore-where"],
] as const;

function applyAction(namespace: string, { report, files, options, onApplied }: Omit<ReportProps, "progress">): Action {
  const decisions = decisionsOf(report);
  const names = report.files.map(({ name }) => name);
  const pairs = (all: ReconcileOptions["where"] = []) => all.map((pair) => pair.join("="));
  const isChosen = files.some(({ headerRow, separator }) => headerRow ?? separator);
  const period = options.retryMissing && periodText(options.retryMissing);
  return {
    title: sentence(summaryOf(decisions)).slice(0, -1),
    subject: [
      ["Operation", <Text of={options.operation} short />],
      ["Evidence", <Text of={names.join(", ")} short />],
      ...CONDITIONS.map(
        ([list, label]): Fact => !!options[list]?.length && [label, <Text of={pairs(options[list]).join(", ")} />],
      ),
      period !== undefined && ["Period", period],
    ],
    effect:
      "A succeeded effect will not run again. If a retry is allowed, the effect runs when its caller next retries. " +
      "A record that has changed since the comparison is skipped.",
    warning: [...(report.found.length > 0 ? [SKIPPED_WORK_WARNING] : []), ...warningsOf(report)].join(" "),
    confirm: "Apply",
    command: () => ({
      // Empty options are left out, but this one is required.
      name: options.operation ? "reconcile" : "reconcile --operation ''",
      argument: names,
      options: {
        namespace,
        operation: options.operation,
        "key-column": options.keyColumn,
        "header-row": isChosen && report.files.map(({ headerRow }) => `${headerRow}`),
        separator: isChosen && report.files.map(({ separator }) => separator),
        ...Object.fromEntries(CONDITIONS.map(([list, , option]) => [option, pairs(options[list])])),
        "all-succeeded": options.allSucceeded,
        "retry-missing": period,
        margin: period !== undefined && options.margin !== undefined && `${options.margin / 1000}s`,
        "trust-key-column": options.trustKeyColumn,
        "only-held": options.onlyHeld,
        "ignore-case": options.ignoreCase,
        "key-in-text": options.keyInText,
        "result-column": options.resultColumn,
        "result-field": options.resultColumn !== undefined && options.resultField,
        part: options.part,
        apply: true,
      },
    }),
    run: (context) =>
      runOnAll(
        { kind: "reconcile", namespace, ...context.audit, details: runDetails(report, options) },
        decisions,
        (decision) => changeOf(decision, context.audit.reason, options),
        context,
        ({ done }) => sentence(summaryOf(done, ["resolved", "released"])),
      ).finally(onApplied),
  };
}

function reportRows({ found, failed, missing, undecided, repeated }: Reconciliation): string[][] {
  const row = (finding: string, { record: { address } }: Found | Noted, note: string) => [
    finding,
    address.key,
    address.stream,
    note,
  ];
  return [
    ["finding", "key", "stream", "note"],
    ...repeated.map(({ key, count, firstFile, firstRow, lastFile, lastRow }) => [
      "repeated",
      key,
      "",
      `${count} times from row ${firstRow} of ${firstFile} to row ${lastRow} of ${lastFile}`,
    ]),
    ...undecided.map((one) => row("undecided", one, withControls(one.note))),
    ...missing.map((one) => row("missing", one, one.retry ? "within the period" : one.note)),
    ...failed.map((one) => row("failed", one, one.note)),
    ...found.map((one) => row("found", one, `row ${one.row} of ${one.file}`)),
  ];
}
