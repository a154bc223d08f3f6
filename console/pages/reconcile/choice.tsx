/** The choice of files, operation and key column, which reconciling and verifying share. */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { call } from "../../lib/api.ts";
import { counted, formatBytes } from "../../lib/format.ts";
import { useKept } from "../../lib/kept.ts";
import { useQuery } from "../../lib/query.ts";
import type { Params } from "../../lib/route.ts";
import { summaryOf, useSession } from "../../lib/session.ts";
import { Field, type Input } from "../../ui/form.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Text } from "../../ui/text.tsx";
import { Check } from "./controls.tsx";
import { Layouts } from "./layouts.tsx";
import type { ChosenFile, KeyColumns } from "./reading.ts";
import { IGNORE_CASE, KEY_IN_TEXT } from "./wording.ts";

const PART: Input = {
  name: "part",
  label: "Downstream key part",
  hint: "If the effect passed a part to derive its downstream key.",
};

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

type Choice = ReturnType<typeof useChoice>;

/** Both pages have the same files. @param page names the page's other choices */
export function useChoice(page: string, params: Params) {
  const { namespace } = useSession();
  const { operations, isRanked } = useOperations();
  const url = JSON.stringify(params);
  const [chosen, setChosen] = useKept(`${page} fields`, url, params);
  const [ignoreCase, setIgnoreCase] = useKept(`${page} case`, url, false);
  const [keyInText, setKeyInText] = useKept(`${page} text`, url, false);
  const chosenFiles = useFiles(namespace);
  const operation = chosen.operation ?? operations[0] ?? "";
  // The ranking may have changed by the time the operator returns to this page.
  useLayoutEffect(() => {
    if (isRanked && chosenFiles.files.length > 0 && chosen.operation === undefined) setChosen({ ...chosen, operation });
  });
  return {
    ...chosenFiles,
    ...{ operations, operation, chosen, setIgnoreCase, setKeyInText },
    keyOptions: { part: chosen.part || undefined, ignoreCase, keyInText },
    /** Names the files and the operation. The operator's statements are about those only. */
    scope: `${chosenFiles.chosenAs} ${operation}`,
    field: (name: string, value = chosen[name] ?? "") => ({
      value,
      onChange: (next: string) => setChosen({ ...chosen, [name]: next }),
    }),
  };
}

/** The operator's, or else the one with the most keys. Empty if there is neither. */
export function keyColumnOf({ chosen }: Choice, columns: KeyColumns = []): string {
  const best = columns.toSorted((a, b) => b.matches - a.matches).find(({ matches }) => matches > 0);
  return (columns.find(({ column }) => column === chosen["key-column"]) ?? best)?.column ?? "";
}

interface ChoiceCardProps {
  readonly title: string;
  readonly about: string;
  readonly choice: Choice;
  /** Undefined until the files have been searched for keys. */
  readonly columns: KeyColumns | undefined;
  /** Shown if no column has a key. */
  readonly noKeyHint: string;
  /** Further fields under "More options". */
  readonly children?: ComponentChildren;
}

export function ChoiceCard({ title, about, choice, columns, noKeyHint, children }: ChoiceCardProps): VNode {
  const { files, version, operations, operation, chosen, field } = choice;
  const { ignoreCase, keyInText, part } = choice.keyOptions;
  // An option that is still set from an earlier visit must not be hidden.
  const [hasOptions] = useState(ignoreCase || keyInText || Boolean(part || chosen["result-column"]));
  const keyColumn = keyColumnOf(choice, columns);
  const options = operations.map((name) => [name, name || "(none)"] as const);
  return (
    <Card title={title} about={about}>
      <div class="stack padded">
        <Drop
          files={files.map(({ file }) => file)}
          onChange={(next) => choice.setFiles(next.map((file) => ({ file })))}
        />
        <Layouts files={files} version={version} keyColumn={keyColumn || undefined} onChange={choice.setLayouts} />
        <div class="fields">
          <Field input={{ name: "operation", label: "Operation", options }} {...field("operation", operation)} />
          {columns && (
            <Field input={keyColumnInput(columns, keyColumn, noKeyHint)} {...field("key-column", keyColumn)} />
          )}
        </div>
        <details open={hasOptions}>
          <summary>More options</summary>
          <div class="fields">
            {children}
            <Field input={PART} {...field("part")} />
          </div>
          <Check checked={ignoreCase} onChange={choice.setIgnoreCase}>
            {IGNORE_CASE}
          </Check>
          <Check checked={keyInText} onChange={choice.setKeyInText}>
            {KEY_IN_TEXT}
          </Check>
        </details>
      </div>
    </Card>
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

function keyColumnInput(columns: KeyColumns, chosen: string, noKeyHint: string): Input {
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
  const hint = `${noKeyHint} For keys inside a text, see More options.`;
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
