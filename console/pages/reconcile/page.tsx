/** Compares unknown records with a provider's CSV export. The files are read in the browser and never uploaded. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { message } from "../../lib/format.ts";
import { useQuery } from "../../lib/query.ts";
import type { Params } from "../../lib/route.ts";
import { useSession } from "../../lib/session.ts";
import { Field, type Input } from "../../ui/form.tsx";
import { Loading } from "../../ui/layout.tsx";
import { RecordsFrame } from "../records.tsx";
import { ChoiceCard, keyColumnOf, useChoice } from "./choice.tsx";
import { Comparison } from "./comparison.tsx";
import { Problem } from "./controls.tsx";
import { type Survey, survey } from "./reading.ts";

const NO_KEY = "No column has the key of an unfinished record. Check the operation, the header row and the separator.";

const RESULT_FIELD: Input = {
  name: "result-field",
  label: "Result field",
  hint: 'For effects that return an object: id stores {"id": cell}.',
};

export function ReconcilePage({ params }: { readonly params: Params }): VNode {
  const { namespace } = useSession();
  const choice = useChoice("reconcile", params);
  const { files, version, operation, chosen, keyOptions, field } = choice;
  const [runs, setRuns] = useState(0);
  const { data, error } = useQuery<Survey | string | undefined, string>(
    [namespace, operation, version, runs, keyOptions],
    async (context) => (files.length === 0 ? undefined : survey({ namespace, operation, files }, keyOptions, context)),
    "once",
  );
  const surveyed = typeof data === "object" ? data : undefined;
  const columns = surveyed?.columns ?? [];
  const keyColumn = keyColumnOf(choice, columns);
  const resultColumn = columns.find(({ column }) => column === chosen["result-column"])?.column;
  const resultOptions = { resultColumn, resultField: chosen["result-field"] };
  return (
    <RecordsFrame>
      <ChoiceCard
        title="Reconcile with a provider's export"
        about="Finds out which unknown effects did happen. Nothing changes until you confirm."
        choice={choice}
        columns={surveyed?.columns}
        noKeyHint={NO_KEY}
      >
        <Field
          input={{
            name: "result-column",
            label: "Result column",
            hint: "Stored as a JSON string, for effects that return that string.",
            options: [["", "(none)"], ...columns.map(({ column }) => [column, column] as const)],
          }}
          {...field("result-column", resultColumn ?? "")}
        />
        <Field input={RESULT_FIELD} {...field("result-field")} />
      </ChoiceCard>
      {error && <Problem>{message(error.message)}</Problem>}
      {typeof data === "string" && <Loading>{data}</Loading>}
      {files.length > 0 && (
        <Comparison
          key={`${version} ${operation}`}
          scope={choice.scope}
          records={surveyed?.records ?? []}
          onApplied={() => setRuns(runs + 1)}
          files={files}
          options={surveyed && keyColumn !== "" ? { operation, keyColumn, ...resultOptions, ...keyOptions } : undefined}
        />
      )}
    </RecordsFrame>
  );
}
