/** Compares a provider's statement with the journal, both ways. It changes nothing. */
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { type Verification, type VerifyOptions, verify } from "../../../src/reconcile/verify.ts";
import { readHistories, type Scope } from "../../../src/reconcile/verify-records.ts";
import { call } from "../../lib/api.ts";
import { message } from "../../lib/format.ts";
import { useKept } from "../../lib/kept.ts";
import { type LoadContext, useQuery } from "../../lib/query.ts";
import type { Params } from "../../lib/route.ts";
import { useSession } from "../../lib/session.ts";
import { Holes } from "../../ui/holes.tsx";
import { Loading, Notice } from "../../ui/layout.tsx";
import { RecordsFrame } from "../records.tsx";
import { ChoiceCard, keyColumnOf, useChoice } from "./choice.tsx";
import { Problem } from "./controls.tsx";
import { CANNOT_VERIFY, Differences } from "./differences.tsx";
import { type Covered, PeriodForm } from "./period.tsx";
import { type ChosenFile, checkSizes, exportFile, findKeys, progressOf } from "./reading.ts";
import { ClearMarks, conditionsOf, NO_MARKS, Statuses } from "./statuses.tsx";
import { withControls } from "./wording.ts";

const NO_KEY = "No column has the key of a record. Check the period, the operation, the header row and the separator.";
const ADVICE =
  'Mark a returned payment as "Did not happen", and a row whose outcome follows in another as "Only started". ' +
  'Mark fees as "Never a payment or return". "Another kind" skips incoming payments, unless they have a record\'s key.';

export function VerifyPage({ params }: { readonly params: Params }): VNode {
  const { namespace } = useSession();
  const choice = useChoice("verify", params);
  const { files, version, operation, keyOptions } = choice;
  const [covered, setCovered] = useKept<Covered | undefined>("verify period", namespace, undefined);
  const scope: Scope = { namespace, operation };
  const load = async (context: LoadContext<string>) => {
    if (files.length === 0 || covered === undefined) return undefined;
    checkSizes(files);
    const { period, margin } = covered;
    const wider = { from: period.from - margin, to: period.to + margin };
    const { histories, holes } = await readHistories(call, scope, wider, progressOf(context));
    return { holes, columns: await findKeys(histories, files, keyOptions, context) };
  };
  const { data, error } = useQuery<Awaited<ReturnType<typeof load>> | string, string>(
    [scope, version, covered, keyOptions],
    load,
    "once",
  );
  const surveyed = typeof data === "object" ? data : undefined;
  const keyColumn = keyColumnOf(choice, surveyed?.columns);
  return (
    <RecordsFrame>
      <PeriodForm
        title="Verify a statement against the journal"
        about="Finds missing, foreign, repeated and failed payments in a period. It changes nothing."
        scope={namespace}
        isInUse={covered !== undefined}
        onChange={setCovered}
      />
      <ChoiceCard
        title="Statement"
        about="The provider's export of that period."
        choice={choice}
        columns={surveyed?.columns}
        noKeyHint={NO_KEY}
      />
      {files.length > 0 && !covered && (
        <Notice tone="info">Enter the period above, and choose "Use this period".</Notice>
      )}
      {error && <Problem>{message(error.message)}</Problem>}
      {typeof data === "string" && <Loading>{data}</Loading>}
      {surveyed && keyColumn === "" && <Holes title={CANNOT_VERIFY} of={surveyed.holes} />}
      {covered && keyColumn !== "" && (
        <Verifying
          key={`${version} ${operation}`}
          scope={choice.scope}
          files={files}
          options={{ ...scope, keyColumn, ...keyOptions, verify: covered.period, margin: covered.margin }}
        />
      )}
    </RecordsFrame>
  );
}

interface VerifyingProps {
  /** Names the files and the operation, which the marks are about. */
  readonly scope: string;
  readonly files: readonly ChosenFile[];
  readonly options: VerifyOptions;
}

/** Reads the journal and the files again whenever a mark changes. */
function Verifying({ scope, files, options: given }: VerifyingProps): VNode {
  const [marks, setMarks] = useKept("verify marks", scope, NO_MARKS);
  const [runs, setRuns] = useState(0);
  const options = { ...given, ...conditionsOf(marks) };
  const { data, error } = useQuery<Verification | string, string>(
    [options, runs],
    (context) => {
      const exported = files.map((file) => exportFile(file, context));
      return verify(call, exported, options, progressOf(context));
    },
    "once",
  );
  // The last statuses stay on the page during a run, so that their fields keep the focus. Its verdict does not.
  const last = useRef<Verification>(undefined);
  if (typeof data === "object") last.current = data;
  const report = last.current;
  const again = (
    <button type="button" class="button" onClick={() => setRuns(runs + 1)}>
      Verify again
    </button>
  );
  return (
    <>
      {report && (
        <Statuses advice={ADVICE} report={report} isStale={data !== report} marks={marks} onChange={setMarks} />
      )}
      {error ? (
        <>
          <Problem>{message(withControls(error.message))}</Problem>
          <div class="buttons">
            {again}
            {!report && <ClearMarks marks={marks} onChange={setMarks} />}
          </div>
        </>
      ) : typeof data === "object" ? (
        <Differences report={data} options={options} actions={again} />
      ) : (
        <Loading>{data ?? "Comparing…"}</Loading>
      )}
    </>
  );
}
