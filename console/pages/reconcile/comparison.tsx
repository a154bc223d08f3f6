/** Compares the files again whenever the operator's statements change. */
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Seen } from "../../../src/reconcile/bulk.ts";
import type { RetryOptions } from "../../../src/reconcile/evidence.ts";
import { lastLossOf } from "../../../src/reconcile/period.ts";
import type { ReconcileOptions, Reconciliation } from "../../../src/reconcile/reconcile.ts";
import { sentence } from "../../lib/format.ts";
import { useQuery } from "../../lib/query.ts";
import { useSession } from "../../lib/session.ts";
import { Loading } from "../../ui/layout.tsx";
import { Check, Problem } from "./controls.tsx";
import { PeriodForm } from "./period.tsx";
import { compare } from "./reading.ts";
import { Report } from "./report.tsx";
import { conditionsOf, NO_MARKS, Statuses } from "./statuses.tsx";

interface ComparisonProps {
  readonly records: readonly Seen[];
  readonly files: readonly File[];
  readonly onApplied: () => void;
  /** Undefined while the records are listed or there is no key column. The marks are kept meanwhile. */
  readonly options: (ReconcileOptions & { readonly operation: string }) | undefined;
}

export function Comparison({ records, files, options: given, onApplied }: ComparisonProps): VNode | null {
  const [marks, setMarks] = useState(NO_MARKS);
  const [retry, setRetry] = useState<RetryOptions>({});
  const [onlyHeld, setOnlyHeld] = useState(false);
  /** The key column that the operator has confirmed. */
  const [trusted, setTrusted] = useState<string>();
  const trustKeyColumn = trusted !== undefined && trusted === given?.keyColumn;
  const lostUntil = lastLossOf(useSession().info.gapWindows);
  const options = given && { ...given, ...conditionsOf(marks), ...retry, onlyHeld, trustKeyColumn, lostUntil };
  const { data, error } = useQuery<Reconciliation | string | undefined, string>(
    options,
    async (context) => options && compare(records, files, options, context),
    "once",
  );
  // The last report stays on the page during a comparison, so that its fields keep the focus.
  const last = useRef<Reconciliation>(undefined);
  if (typeof data === "object") last.current = data;
  const report = last.current;
  if (options === undefined) return null;
  const progress = typeof data === "object" ? undefined : (data ?? "Comparing…");
  return (
    <>
      {report && <Statuses report={report} isStale={data !== report} marks={marks} onChange={setMarks} />}
      {report && <PeriodForm value={retry} onChange={setRetry} />}
      {(onlyHeld || records.some(({ hold }) => hold === "NOT_HELD")) && (
        <Check checked={onlyHeld} onChange={setOnlyHeld}>
          Only held records
        </Check>
      )}
      {error && <Problem>{sentence(error.message.replace("add --trust-key-column", "confirm that below"))}</Problem>}
      {(error?.message.endsWith("--trust-key-column") || trustKeyColumn) && (
        <Check checked={trustKeyColumn} onChange={(checked) => setTrusted(checked ? options.keyColumn : undefined)}>
          Every row about one of these records would have its key in the key column
        </Check>
      )}
      {!error &&
        (report ? <Report {...{ report, options, progress }} onApplied={onApplied} /> : <Loading>{progress}</Loading>)}
    </>
  );
}
