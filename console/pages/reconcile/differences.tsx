/** The result of verifying a statement. */
import type { VNode } from "preact";
import { whyNotApplicable } from "../../../src/reconcile/decisions.ts";
import { holeText } from "../../../src/reconcile/holes.ts";
import { periodText } from "../../../src/reconcile/period.ts";
import {
  AMOUNTS_NOTE,
  DIFFERENCES,
  type Difference,
  UNCHECKED,
  type Unchecked,
  type Verification,
  type VerifyOptions,
} from "../../../src/reconcile/verify.ts";
import { downloadCsv } from "../../lib/export.ts";
import { counted, formatCount } from "../../lib/format.ts";
import { Holes } from "../../ui/holes.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Notice } from "../../ui/layout.tsx";
import type { Column } from "../../ui/table.tsx";
import { LongText, Text } from "../../ui/text.tsx";
import { RecordLink } from "../records.tsx";
import { Problem } from "./controls.tsx";
import { Part } from "./part.tsx";
import { withControls } from "./wording.ts";

export const CANNOT_VERIFY = "The journal does not cover the whole period, so the statement cannot be verified.";

interface DifferencesProps {
  readonly report: Verification;
  readonly options: VerifyOptions;
  readonly actions: VNode;
}

export function Differences({ report, options, actions }: DifferencesProps): VNode {
  const { passed, differences, unchecked, holes, warnings } = report;
  const obstacle = whyNotApplicable(report);
  if (obstacle !== undefined) {
    return <Problem>{`This cannot be verified yet: ${obstacle}. Mark this operation's values as "Happened".`}</Problem>;
  }
  const { namespace, operation } = options;
  const link = ({ key, stream }: Difference | Unchecked) => (
    <RecordLink of={{ namespace, operation, stream, key }} withStream />
  );
  const columnsOf = (some: readonly Difference[]): readonly Column<Difference>[] => [
    ["Key", "main", (one) => (one.hasRecord ? link(one) : <Text of={one.key} code short />)],
    some.some(({ rows }) => rows.length > 0) && ["Rows", "wide", ({ rows }) => <LongText of={rows.join(", ")} />],
    some.some(({ note }) => note) && ["Note", "wide", ({ note }) => <Text of={withControls(note)} />],
  ];
  const download = () =>
    downloadCsv("verification.csv", reportRows(report, options), { isIncomplete: holes.length > 0 });
  return (
    <>
      <div class="page-head">
        <p>{comparedText(report, options)}</p>
        <div class="buttons">
          {actions}
          <button type="button" class="button" onClick={download}>
            <Icon name="download" /> Export report
          </button>
        </div>
      </div>
      <div role="status">
        <Notice tone={!passed ? "bad" : unchecked.length > 0 ? "info" : "good"}>
          <strong>{verdictText(report)}</strong> {countsText(report)}
        </Notice>
      </div>
      <Holes title={CANNOT_VERIFY} of={holes} />
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          <Text of={withControls(warning)} />
        </Notice>
      ))}
      {[...Map.groupBy(differences, ({ kind }) => kind)].map(([kind, some]) => (
        <Part
          key={kind}
          title={`${DIFFERENCES[kind].title}: ${formatCount(some.length)}`}
          about={withControls(DIFFERENCES[kind].next)}
          rows={some}
          columns={columnsOf(some)}
        />
      ))}
      <Part
        title={`${UNCHECKED.title}: ${formatCount(unchecked.length)}`}
        about={UNCHECKED.next}
        rows={unchecked}
        columns={[
          ["Key", "main", link],
          ["Needs the period", "wide", ({ needs }) => needs.replace("..", " to ")],
        ]}
      />
    </>
  );
}

function comparedText({ rows, files }: Verification, { verify }: VerifyOptions): string {
  const period = periodText(verify).replace("..", " to ");
  return `Compared ${counted(rows, "row")} of ${counted(files.length, "file")} with the journal from ${period}.`;
}

function verdictText({ passed, differences }: Verification): string {
  if (passed) return "No differences.";
  if (differences.length === 0) return "Not verified: the journal is incomplete.";
  return `Not verified: ${counted(differences.length, "difference")}.`;
}

function countsText({ matched, unchecked }: Verification): string {
  const notChecked = unchecked.length > 0 ? ` Not checked: ${formatCount(unchecked.length)}.` : "";
  return `${counted(matched, "record matches", "records match")}.${notChecked} ${AMOUNTS_NOTE}`;
}

/** The file is read without the page, so it also has the verdict and the holes. */
function reportRows(report: Verification, options: VerifyOptions): string[][] {
  const { files, differences, unchecked, holes, warnings } = report;
  const remark = (kind: string, note: string) => [kind, "", "", "", note];
  const names = files.map(({ name }) => name).join(", ");
  const scope = `Namespace: ${options.namespace}. Operation: ${options.operation}. Files: ${names}`;
  return [
    ["kind", "key", "stream", "rows", "note"],
    remark("SUMMARY", `${verdictText(report)} ${countsText(report)} ${comparedText(report, options)} ${scope}`),
    ...holes.map((hole) => remark("HOLE", holeText(hole))),
    ...warnings.map((warning) => remark("WARNING", withControls(warning))),
    ...differences.map(({ kind, key, stream, rows, note }) => [kind, key, stream, rows.join(", "), withControls(note)]),
    ...unchecked.map(({ key, stream, needs }) => ["UNCHECKED", key, stream, "", `needs the period ${needs}`]),
  ];
}
