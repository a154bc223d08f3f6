/** Lets the operator say what each status value of an export means. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { onOneLine } from "../../../src/base/text.ts";
import type { Conditions, Meaning as RowMeaning } from "../../../src/reconcile/conditions.ts";
import type { ReadExport } from "../../../src/reconcile/export-reader.ts";
import type { ColumnValues, ValueCount } from "../../../src/reconcile/value-counts.ts";
import { formatCount } from "../../lib/format.ts";
import { Field, Form } from "../../ui/form.tsx";
import { Card } from "../../ui/layout.tsx";
import { Table } from "../../ui/table.tsx";
import { Text } from "../../ui/text.tsx";
import { Check } from "./controls.tsx";

type Meaning = RowMeaning | "other" | "ignored";

const MEANINGS: Readonly<Record<Meaning, string>> = {
  undecided: "Undecided",
  happened: "Happened",
  failed: "Did not happen",
  started: "Only started",
  other: "Another kind",
  ignored: "Never a payment or return",
};

const ABOUT =
  "A row happened if all its values did. It did not happen if one value says so and the others have a meaning.";

export interface Marks {
  /** Has an undecided value only if the operator chose that. */
  readonly values: readonly { readonly column: string; readonly value: string; readonly meaning: Meaning }[];
  /** The columns that the operator has added or marked. */
  readonly columns: readonly string[];
  readonly allSucceeded: boolean;
}

export const NO_MARKS: Marks = { values: [], columns: [], allSucceeded: false };

export function conditionsOf({ values, allSucceeded }: Marks): Conditions {
  const pairs = (wanted: Meaning) =>
    values.filter(({ meaning }) => meaning === wanted).map(({ column, value }) => [column, value] as const);
  return {
    where: pairs("happened"),
    failedWhere: pairs("failed"),
    startedWhere: pairs("started"),
    undecidedWhere: pairs("undecided"),
    otherWhere: pairs("other"),
    ignoreWhere: pairs("ignored"),
    allSucceeded,
  };
}

interface StatusesProps {
  /** How to mark refunds and other special rows. */
  readonly advice: string;
  readonly report: ReadExport;
  /** The report is from before the last change. */
  readonly isStale: boolean;
  readonly marks: Marks;
  readonly onChange: (marks: Marks) => void;
}

export function Statuses({ advice, report, isStale, marks, onChange }: StatusesProps): VNode {
  const isShown = (one: ColumnValues) =>
    marks.columns.includes(one.column) || (!one.hasMore && report.statuses.some(({ column }) => column === one.column));
  const shown = report.columns.filter(isShown);
  const others = report.columns.filter((one) => one.column !== "" && !one.hasMore && !isShown(one));
  // Until one of its values is marked as happened, a column's plain words for success count as that, as in the CLI.
  const happened = marks.values.filter(({ meaning }) => meaning === "happened");
  const hasHappened = happened.length > 0;
  const isMarked = (column: string, value: string) =>
    marks.values.find((mark) => mark.column === column && mark.value === value);
  // Only the operator knows which type is this operation's, so none is preselected.
  const mayPreselect = (column: string) =>
    !isStale && ![...happened, ...report.unnamedStatuses].some((one) => one.column === column);
  const meaningOf = (column: string, { value, meaning }: ValueCount): Meaning =>
    isMarked(column, value)?.meaning ?? (meaning === "happened" && mayPreselect(column) ? meaning : "undecided");
  const mark = (column: string, value: string, meaning: Meaning) => {
    const others = shown
      .flatMap((one) =>
        one.values.map((count) => ({ column: one.column, value: count.value, meaning: meaningOf(one.column, count) })),
      )
      .filter((one) => one.column !== column || one.value !== value)
      .filter((one) => one.meaning !== "undecided" || isMarked(one.column, one.value));
    const values = [...others, { column, value, meaning }];
    onChange({ ...marks, values, columns: [...new Set([...marks.columns, column])] });
  };
  return (
    <Card title="What do the statuses mean?" about={`${ABOUT} ${advice}`}>
      {shown.map(({ column, values }) => (
        <section key={column} class="statuses">
          <h3>
            <Text of={column} short />
          </h3>
          <Table
            label={`Values of ${onOneLine(column)}`}
            rows={values}
            id={({ value }) => value}
            columns={[
              ["Value", "main", ({ value }) => <Text of={value || "(empty)"} short />],
              ["Records", "number", ({ records }) => formatCount(records)],
              ["Rows", "number", ({ rows }) => formatCount(rows)],
              [
                "Meaning",
                "fit",
                (count) => (
                  <select
                    class={`meaning ${meaningOf(column, count)}`}
                    aria-label={onOneLine(`Meaning of ${column} ${count.value || "(empty)"}`)}
                    value={meaningOf(column, count)}
                    onInput={({ currentTarget }) => mark(column, count.value, currentTarget.value as Meaning)}
                  >
                    {Object.entries(MEANINGS).map(([meaning, label]) => (
                      <option key={meaning} value={meaning}>
                        {label}
                      </option>
                    ))}
                  </select>
                ),
              ],
            ]}
          />
        </section>
      ))}
      <div class="stack padded">
        {shown.length === 0 && <p>No column looks like a status.</p>}
        {(report.hasUnknownColumns || marks.allSucceeded) && (
          <Check checked={marks.allSucceeded} onChange={(allSucceeded) => onChange({ ...marks, allSucceeded })}>
            {hasHappened
              ? "The columns without a marked value are no statuses"
              : "No column is a status: every row happened"}
          </Check>
        )}
        <AddColumn of={others} onAdd={(column) => onChange({ ...marks, columns: [...marks.columns, column] })} />
      </div>
    </Card>
  );
}

/** For marks with which the files cannot be compared, so that there is no report to change them in. */
export function ClearMarks({ marks, onChange }: Pick<StatusesProps, "marks" | "onChange">): VNode | null {
  if (marks === NO_MARKS) return null;
  return (
    <button type="button" class="button" onClick={() => onChange(NO_MARKS)}>
      Clear the meanings of the statuses
    </button>
  );
}

function AddColumn({
  of: others,
  onAdd,
}: {
  readonly of: readonly ColumnValues[];
  readonly onAdd: (column: string) => void;
}): VNode {
  const [picked, setAdded] = useState("");
  const added = others.some(({ column }) => column === picked) ? picked : "";
  return (
    <Form class="filters add-column" onSubmit={() => added !== "" && onAdd(added)}>
      <Field
        input={{
          name: "status-column",
          label: "Another column that tells the outcome",
          options: [["", "Choose a column"], ...others.map(({ column }) => [column, column] as const)],
        }}
        value={added}
        onChange={setAdded}
      />
      <button type="submit" class="button">
        Show its values
      </button>
    </Form>
  );
}
