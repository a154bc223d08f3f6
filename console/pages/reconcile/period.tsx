/** Asks for the period that the export covers, which allows a retry of the records without a row. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { RetryOptions } from "../../../src/reconcile/evidence.ts";
import { MARGIN_MS_DEFAULT, parsePeriod } from "../../../src/reconcile/period.ts";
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
    hint: "How far within the period a record must be.",
  },
];

export function PeriodForm({
  scope,
  value,
  onChange,
}: {
  readonly scope: string;
  readonly value: RetryOptions;
  readonly onChange: (value: RetryOptions) => void;
}): VNode {
  const [values, setValues] = useKept("reconcile period", scope, initialValues(INPUTS));
  const [problem, setProblem] = useState<string>();
  const submit = () => {
    const period = parsePeriod(`${values.from}..${values.to}`, Date.now());
    setProblem(typeof period === "string" ? period : undefined);
    onChange(typeof period === "string" ? {} : { retryMissing: period, margin: Number(values.margin) * MINUTE_MS });
  };
  return (
    <Card
      title="Allow a retry of records without a row (optional)"
      about="This is safe only if the export has every operation of that time, whatever its status."
    >
      <Form class="stack padded" onSubmit={submit}>
        <div class="fields">
          {/* A period that is being edited is not in use. */}
          <Fields inputs={INPUTS} values={values} onChange={(next) => [setValues(next), onChange({})]} />
        </div>
        {problem && <Problem>{problem}</Problem>}
        <div class="buttons">
          <button type="submit" class="button" disabled={value.retryMissing !== undefined}>
            {value.retryMissing ? "This period is in use" : "Use this period"}
          </button>
          {value.retryMissing && (
            <button type="button" class="button quiet" onClick={() => onChange({})}>
              Clear this period
            </button>
          )}
        </div>
      </Form>
    </Card>
  );
}
