/** Compares unknown records with a provider's CSV export. The files are read in the browser and never uploaded. */
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { call } from "../../lib/api.ts";
import { counted, formatBytes, message } from "../../lib/format.ts";
import { useKept } from "../../lib/kept.ts";
import { useQuery } from "../../lib/query.ts";
import type { Params } from "../../lib/route.ts";
import { summaryOf, useSession } from "../../lib/session.ts";
import { Field, type Input } from "../../ui/form.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card, Loading } from "../../ui/layout.tsx";
import { Text } from "../../ui/text.tsx";
import { RecordsFrame } from "../records.tsx";
import { Comparison } from "./comparison.tsx";
import { Check, Problem } from "./controls.tsx";
import { Layouts } from "./layouts.tsx";
import { type ChosenFile, type Survey, survey } from "./reading.ts";
import { IGNORE_CASE, KEY_IN_TEXT } from "./wording.ts";

const TEXT_INPUTS: readonly Input[] = [
  { name: "result-field", label: "Result field", hint: 'For effects that return an object: id stores {"id": cell}.' },
  { name: "part", label: "Downstream key part", hint: "If the effect passed a part to derive its downstream key." },
];

/** Each choice of files or of their layout gets a new version. `chosenAs` is the version that chose the files. */
let versions = 0;
const NO_FILES = { files: [] as readonly ChosenFile[], version: 0, chosenAs: 0 };

function useFiles(namespace: string) {
  const [choice, setChoice] = useKept("reconcile files", namespace, NO_FILES);
  return {
    ...choice,
    setFiles: (files: readonly ChosenFile[]) => setChoice({ files, version: ++versions, chosenAs: versions }),
    setLayouts: (files: readonly ChosenFile[]) => setChoice({ ...choice, files, version: ++versions }),
  };
}

export function ReconcilePage({ params }: { readonly params: Params }): VNode {
  const { namespace } = useSession();
  const { operations, isRanked } = useOperations();
  const url = JSON.stringify(params);
  const [chosen, setChosen] = useKept("reconcile fields", url, params);
  const [ignoreCase, setIgnoreCase] = useKept("reconcile case", url, false);
  const [keyInText, setKeyInText] = useKept("reconcile text", url, false);
  const { files, version, chosenAs, setFiles, setLayouts } = useFiles(namespace);
  // An option that is still set from an earlier visit must not be hidden.
  const [hasOptions] = useState(ignoreCase || keyInText || Boolean(chosen.part || chosen["result-column"]));
  const [runs, setRuns] = useState(0);
  const operation = chosen.operation ?? operations[0] ?? "";
  // The ranking may have changed by the time the operator returns to this page.
  useLayoutEffect(() => {
    if (isRanked && files.length > 0 && chosen.operation === undefined) setChosen({ ...chosen, operation });
  });
  const keyOptions = { part: chosen.part || undefined, ignoreCase, keyInText };
  const { data, error } = useQuery<Survey | string | undefined, string>(
    [namespace, operation, version, runs, keyOptions],
    async (context) => (files.length === 0 ? undefined : survey({ namespace, operation, files }, keyOptions, context)),
    "once",
  );
  const surveyed = typeof data === "object" ? data : undefined;
  const columns = surveyed?.columns ?? [];
  const among = (name: string | undefined) => columns.find(({ column }) => column === name)?.column;
  const keyColumn =
    among(chosen["key-column"]) ??
    columns.toSorted((a, b) => b.matches - a.matches).find(({ matches }) => matches > 0)?.column ??
    "";
  const resultOptions = { resultColumn: among(chosen["result-column"]), resultField: chosen["result-field"] };
  const field = (name: string, value: string) => ({
    value,
    onChange: (next: string) => setChosen({ ...chosen, [name]: next }),
  });
  return (
    <RecordsFrame>
      <Card
        title="Reconcile with a provider's export"
        about="Finds out which unknown effects did happen. Nothing changes until you confirm."
      >
        <div class="stack padded">
          <Drop files={files.map(({ file }) => file)} onChange={(next) => setFiles(next.map((file) => ({ file })))} />
          <Layouts files={files} version={version} keyColumn={keyColumn || undefined} onChange={setLayouts} />
          <div class="fields">
            <Field
              input={{
                name: "operation",
                label: "Operation",
                options: operations.map((name) => [name, name || "(none)"]),
              }}
              {...field("operation", operation)}
            />
            {surveyed && <Field input={keyColumnInput(surveyed, keyColumn)} {...field("key-column", keyColumn)} />}
          </div>
          <details open={hasOptions}>
            <summary>More options</summary>
            <div class="fields">
              <Field
                input={{
                  name: "result-column",
                  label: "Result column",
                  hint: "Stored as a JSON string, for effects that return that string.",
                  options: [["", "(none)"], ...columns.map(({ column }) => [column, column] as const)],
                }}
                {...field("result-column", among(chosen["result-column"]) ?? "")}
              />
              {TEXT_INPUTS.map((input) => (
                <Field key={input.name} input={input} {...field(input.name, chosen[input.name] ?? "")} />
              ))}
            </div>
            <Check checked={ignoreCase} onChange={setIgnoreCase}>
              {IGNORE_CASE}
            </Check>
            <Check checked={keyInText} onChange={setKeyInText}>
              {KEY_IN_TEXT}
            </Check>
          </details>
        </div>
      </Card>
      {error && <Problem>{message(error.message)}</Problem>}
      {typeof data === "string" && <Loading>{data}</Loading>}
      {files.length > 0 && (
        <Comparison
          key={`${version} ${operation}`}
          scope={`${chosenAs} ${operation}`}
          records={surveyed?.records ?? []}
          onApplied={() => setRuns(runs + 1)}
          files={files}
          options={surveyed && keyColumn !== "" ? { operation, keyColumn, ...resultOptions, ...keyOptions } : undefined}
        />
      )}
    </RecordsFrame>
  );
}

function Drop({
  files,
  onChange,
}: {
  readonly files: readonly File[];
  readonly onChange: (files: File[]) => void;
}): VNode {
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const choose = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }) => {
    const chosen = [...(currentTarget.files ?? [])];
    // Otherwise the browser reports no change when a corrected file is chosen under the same name.
    currentTarget.value = "";
    if (chosen.length > 0) onChange(chosen);
  };
  return (
    <label class="drop">
      <Icon name="upload" />
      <strong>
        {files.length > 0 ? (
          <Text of={files.map(({ name }) => name).join(", ")} short />
        ) : (
          "Drop the export's CSV files here, or choose them"
        )}
      </strong>
      <span class="muted">
        {files.length > 0
          ? `${counted(files.length, "file")}, ${formatBytes(bytes)}. A new choice replaces this one.`
          : "All files of the export together, up to 50 MB each. They stay in your browser."}
      </span>
      <input type="file" multiple aria-label="CSV file" onChange={choose} />
    </label>
  );
}

function keyColumnInput({ columns }: Survey, chosen: string): Input {
  const options = columns.map(
    ({ column, matches }) =>
      [column, matches > 0 ? `${column} (${counted(matches, "matching row")})` : column] as const,
  );
  const input = {
    name: "key-column",
    label: "Key column",
    options,
    hint: "Holds the record's key or its downstream key.",
  };
  if (chosen !== "") return input;
  const hint =
    "No column has the key of an unfinished record. Check the operation, the header row and the separator. " +
    "For keys inside a text, see More options.";
  return { ...input, hint, options: [["", "Choose a column"], ...options] };
}

/** The operation with the most unknown records comes first. */
function useOperations(): { readonly operations: string[]; readonly isRanked: boolean } {
  const session = useSession();
  const { namespace } = session;
  const { data: affected } = useQuery(
    namespace,
    async ({ signal }) => {
      const request = { namespace, states: ["UNKNOWN"] } as const;
      return (await call("AdminService/GroupRecords", request, { signal })).groups.map(({ operation }) => operation);
    },
    "once",
  );
  const operations = [...new Set([...(affected ?? []), ...(summaryOf(session)?.operations ?? [])])];
  return { operations, isRanked: affected !== undefined && operations.length > 0 };
}
