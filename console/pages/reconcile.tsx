/** Compares unknown records with a provider's CSV export. The file is read in the browser and never uploaded. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../lib/api.ts";
import { formatBytes } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { hrefWith, type Params, redirect } from "../lib/route.ts";
import { summaryOf, useSession } from "../lib/session.ts";
import { Fields, Form, type Input, type Values } from "../ui/form.tsx";
import { Icon } from "../ui/icon.tsx";
import { Card } from "../ui/layout.tsx";
import { Text } from "../ui/text.tsx";
import { Comparison, type Job } from "./comparison.tsx";
import { RecordsFrame } from "./records.tsx";

/** Named like the options of `onceward reconcile`. */
const INPUTS: readonly Input[] = [
  {
    name: "key-column",
    label: "Key column",
    required: true,
    placeholder: "Idempotency key",
    hint: "Holds the record's key or its downstream key.",
  },
  {
    name: "where",
    label: "Only rows where (optional)",
    placeholder: "Status=Paid",
    pattern: ".+=.*",
    hint: "COLUMN=VALUE. Use it if the export includes failed charges.",
  },
];
const RARE_INPUTS: readonly Input[] = [
  {
    name: "result-column",
    label: "Result column",
    hint: "Stored as a JSON string, for effects that return that string.",
  },
  { name: "part", label: "Downstream key part", hint: "If the effect passed a part to derive its downstream key." },
];

export function ReconcilePage({ params }: { readonly params: Params }): VNode {
  const session = useSession();
  const { data: affected = [] } = useQuery(
    session.namespace,
    async ({ signal }) => {
      const request = { namespace: session.namespace, states: ["UNKNOWN"] } as const;
      return (await call("AdminService/GroupRecords", request, { signal })).groups.map(({ operation }) => operation);
    },
    "once",
  );
  // The operation with the most unknown records comes first.
  const operations = [...new Set([...affected, ...(summaryOf(session)?.operations ?? [])])];
  const [typed, setValues] = useState<Values>({
    ...(params.operation !== undefined && { operation: params.operation }),
    ...Object.fromEntries([...INPUTS, ...RARE_INPUTS].map(({ name }) => [name, params[name] ?? ""])),
  });
  const values = { operation: operations[0] ?? "", ...typed };
  const [file, setFile] = useState<File>();
  const [job, setJob] = useState<Job>();
  const operation: Input = {
    name: "operation",
    label: "Operation",
    options: operations.map((name) => [name, name || "(none)"]),
  };
  const submit = () => {
    redirect(hrefWith(values));
    if (file) setJob({ file, values, startedAt: performance.now() });
  };
  return (
    <RecordsFrame>
      <Card
        title="Reconcile with a provider's export"
        about="Finds out which unknown effects did happen. Nothing changes until you confirm."
      >
        <Form class="stack padded" onSubmit={submit}>
          <label class="drop">
            <Icon name="upload" />
            <strong>{file ? <Text of={file.name} short /> : "Drop a CSV file here, or choose one"}</strong>
            <span class="muted">{file ? formatBytes(file.size) : "Up to 50 MB. The file stays in your browser."}</span>
            <input
              type="file"
              required
              aria-label="CSV file"
              onChange={({ currentTarget }) => setFile(currentTarget.files?.[0])}
            />
          </label>
          <div class="fields">
            <Fields inputs={[operation, ...INPUTS]} values={values} onChange={setValues} />
          </div>
          <details>
            <summary>More options</summary>
            <div class="fields">
              <Fields inputs={RARE_INPUTS} values={values} onChange={setValues} />
            </div>
          </details>
          <div class="buttons">
            <button type="submit" class="button primary">
              Compare
            </button>
          </div>
        </Form>
      </Card>
      {job && job.file === file && JSON.stringify(job.values) === JSON.stringify(values) && (
        <Comparison key={job.startedAt} job={job} />
      )}
    </RecordsFrame>
  );
}
