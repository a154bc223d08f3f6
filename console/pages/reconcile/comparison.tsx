/** Compares the files again whenever the operator's statements change. */
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import type { Seen } from "../../../src/reconcile/bulk.ts";
import type { RetryOptions } from "../../../src/reconcile/evidence.ts";
import { lastLossOf } from "../../../src/reconcile/period.ts";
import type { ReconcileOptions, Reconciliation } from "../../../src/reconcile/reconcile.ts";
import { message } from "../../lib/format.ts";
import { useKept } from "../../lib/kept.ts";
import { useQuery } from "../../lib/query.ts";
import { useSession } from "../../lib/session.ts";
import { Loading } from "../../ui/layout.tsx";
import { Check, Problem } from "./controls.tsx";
import { PeriodForm } from "./period.tsx";
import { type ChosenFile, compare } from "./reading.ts";
import { Report } from "./report.tsx";
import { ClearMarks, conditionsOf, NO_MARKS, Statuses } from "./statuses.tsx";
import { withControls } from "./wording.ts";

const ADVICE =
  "A refunded charge still happened; leave the refund's own row undecided. " +
  '"Only started" is for a value whose outcome follows in another row.';

interface ComparisonProps {
  readonly records: readonly Seen[];
  readonly files: readonly ChosenFile[];
  /** Names the files and the operation. The operator's statements are about those only. */
  readonly scope: string;
  readonly onApplied: () => void;
  /** Undefined while the records are listed or there is no key column. The marks are kept meanwhile. */
  readonly options: (ReconcileOptions & { readonly operation: string }) | undefined;
}

export function Comparison({ records, files, scope, options: given, onApplied }: ComparisonProps): VNode | null {
  const [marks, setMarks] = useKept("reconcile marks", scope, NO_MARKS);
  const [retry, setRetry] = useKept<RetryOptions>("reconcile retry", scope, {});
  const [onlyHeld, setOnlyHeld] = useKept("reconcile held", scope, false);
  /** The key column that the operator has confirmed. */
  const [trusted, setTrusted] = useKept<string | undefined>("reconcile trust", scope, undefined);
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
      {report && (
        <Statuses advice={ADVICE} report={report} isStale={data !== report} marks={marks} onChange={setMarks} />
      )}
      {(report || retry.retryMissing) && (
        <PeriodForm
          title="Allow a retry of records without a row (optional)"
          about="This is safe only if the export has every operation of that time, whatever its status."
          scope={scope}
          isInUse={retry.retryMissing !== undefined}
          onChange={(next) => setRetry(next ? { retryMissing: next.period, margin: next.margin } : {})}
        />
      )}
      {error && !report && <ClearMarks marks={marks} onChange={setMarks} />}
      {(onlyHeld || records.some(({ hold }) => hold === "NOT_HELD")) && (
        <Check checked={onlyHeld} onChange={setOnlyHeld}>
          Only held records
        </Check>
      )}
      {error && <Problem>{message(withControls(error.message))}</Problem>}
      {(error?.message.endsWith("--trust-key-column") || trustKeyColumn) && (
        <Check checked={trustKeyColumn} onChange={(checked) => setTrusted(checked ? options.keyColumn : undefined)}>
          Every row about one of these records would have its key in the key column
        </Check>
      )}
      {!error &&
        (report ? (
          <Report {...{ report, files, options, progress }} onApplied={onApplied} />
        ) : (
          <Loading>{progress}</Loading>
        ))}
    </>
  );
}
