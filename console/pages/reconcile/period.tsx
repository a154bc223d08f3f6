/** Asks for the period that the export covers. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { MARGIN_MS_DEFAULT, type Period, parsePeriod } from "../../../src/reconcile/period.ts";
import { useKept } from "../../lib/kept.ts";
import { Fields, Form, type Input, initialValues } from "../../ui/form.tsx";
import { Card } from "../../ui/layout.tsx";
import { Problem } from "./controls.tsx";

const MINUTE_MS = 60_000;
const INPUTS: readonly Input[] = [
  {
    name: "from",
    label: "Export starts",
    required: true,
    placeholder: "2026-11-30 00:00 UTC",
    hint: "With UTC or an offset such as +01:00.",
  },
  {
    name: "to",
    label: "Export is complete until",
    required: true,
    placeholder: "2026-11-30 18:00 UTC",
    hint: "A provider's reports can lag by hours.",
  },
  {
    name: "margin",
    label: "Margin in minutes",
    required: true,
    pattern: "\\d{1,5}",
    initial: String(MARGIN_MS_DEFAULT / MINUTE_MS),
    hint: "How much earlier or later the provider may book an effect.",
  },
];

export interface Covered {
  readonly period: Period;
  /** In milliseconds. */
  readonly margin: number;
}

interface PeriodFormProps {
  readonly title: string;
  readonly about: string;
  /** What was typed is kept for this title and scope. */
  readonly scope: string;
  readonly isInUse: boolean;
  readonly onChange: (value: Covered | undefined) => void;
}

export function PeriodForm({ title, about, scope, isInUse, onChange }: PeriodFormProps): VNode {
  const [values, setValues] = useKept(title, scope, initialValues(INPUTS));
  const [problem, setProblem] = useState<string>();
  const submit = () => {
    const period = parsePeriod(`${values.from}..${values.to}`, Date.now());
    setProblem(typeof period === "string" ? period : undefined);
    onChange(typeof period === "string" ? undefined : { period, margin: Number(values.margin) * MINUTE_MS });
  };
  return (
    <Card title={title} about={about}>
      <Form class="stack padded" onSubmit={submit}>
        <div class="fields">
          {/* A period that is being edited is not in use. */}
          <Fields inputs={INPUTS} values={values} onChange={(next) => [setValues(next), onChange(undefined)]} />
        </div>
        {problem && <Problem>{problem}</Problem>}
        <div class="buttons">
          <button type="submit" class="button" disabled={isInUse}>
            {isInUse ? "This period is in use" : "Use this period"}
          </button>
          {isInUse && (
            <button type="button" class="button quiet" onClick={() => onChange(undefined)}>
              Clear this period
            </button>
          )}
        </div>
      </Form>
    </Card>
  );
}
