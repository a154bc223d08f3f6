/** Resolves or forgets all records that match a filter: preview, confirm, watch, stop. */
import {
  type Change,
  filterDetails,
  listAll,
  onlyIfUnchanged,
  previewOf,
  type RunDescription,
  runChanges,
  type Seen,
  type Tally,
} from "../../src/reconcile/bulk.ts";
import { call } from "../lib/api.ts";
import { counted, formatCount, sentence } from "../lib/format.ts";
import { filterOptions, filterRequest } from "../lib/record-filter.ts";
import type { Params } from "../lib/route.ts";
import type { Action, Outcome, RunContext } from "../ui/action.tsx";
import { type Fact, Loading, Notice } from "../ui/layout.tsx";
import { Text } from "../ui/text.tsx";

const KINDS = {
  RETRY: {
    name: "retry_all",
    title: "Allow a retry of all matching records",
    effect: "Each effect runs when its caller next retries. onceward does not call it itself.",
    confirm: "Allow retries",
    done: "released for a retry",
  },
  FAILED: {
    name: "fail_all",
    title: "Resolve all matching records as failed",
    effect: "The effects will not run again, and retries get a permanent failure.",
    confirm: "Resolve as failed",
    done: "resolved as failed",
  },
  FORGET: {
    name: "forget_all",
    title: "Forget all matching records",
    effect: "The records are deleted, so the next request with one of their keys runs the effect as if it were new.",
    confirm: "Forget",
    done: "forgotten",
  },
} as const;

export function bulkAction(params: Params, kind: keyof typeof KINDS): Action {
  const { name, title, effect, confirm, done } = KINDS[kind];
  const options = filterOptions(params);
  const changeOf = (target: Seen): Change =>
    kind === "FORGET"
      ? { forget: { ...onlyIfUnchanged(target), onlyUnfinished: true } }
      : { resolve: { ...onlyIfUnchanged(target), resolution: kind } };
  const described = { kind: name, namespace: params.ns ?? "", details: filterDetails(filterRequest(params)) };
  const filters = {
    Namespace: params.ns,
    State: params.state,
    Operation: params.operation,
    "Error contains": params.error,
    "Unchanged for": params.older,
    "Cause id": params.group,
  };
  return {
    title,
    subject: Object.entries(filters).map(([name, value]): Fact => (value ? [name, <Text of={value} short />] : false)),
    effect,
    confirm,
    danger: kind === "FORGET",
    command: () => ({ name: kind === "FORGET" ? "forget --all" : `resolve --all --${kind.toLowerCase()}`, options }),
    async preview(_, { signal, partial }) {
      const onProgress = (count: number) =>
        partial({ content: <Loading>Found {counted(count, "record")} so far…</Loading> });
      const { targets, live, unknown, deadLettered } = previewOf(await listMatching(params, { signal, onProgress }));
      const content = (
        <>
          <Notice tone="info">
            <strong>
              {counted(targets.length, "record")} will be {done}.
            </strong>{" "}
            {live > 0 && `${counted(live, "record")} in progress will be left alone. `}A record that changes after this
            preview is skipped.
          </Notice>
          {kind !== "FAILED" && unknown + deadLettered > 0 && (
            <Notice tone="warn">
              {unknown > 0 && <strong>{counted(unknown, "unknown effect")} may run twice. </strong>}
              {deadLettered > 0 &&
                `${counted(deadLettered, "dead-lettered effect")} may run twice if an attempt crashed.`}
            </Notice>
          )}
        </>
      );
      const run = (context: RunContext) =>
        runOnAll({ ...described, ...context.audit }, targets, changeOf, context, done);
      return { content, run: targets.length > 0 ? run : undefined };
    },
  };
}

export function listMatching(
  params: Params,
  watch: { readonly signal: AbortSignal; readonly onProgress: (count: number) => void },
): Promise<Seen[]> {
  const request = { ...filterRequest(params), pageSize: 1000 };
  return listAll((pageToken) => call("AdminService/ListRecords", { ...request, pageToken }, watch), watch);
}

/**
 * Changes the targets as one audited run.
 * @param done what happened to the records, such as `forgotten`; or a function that returns the whole sentence
 */
export async function runOnAll<Target>(
  run: RunDescription,
  targets: readonly Target[],
  changeOf: (target: Target) => Change,
  { signal, progress }: RunContext,
  done: string | ((tally: Tally<Target>) => string),
): Promise<Outcome> {
  progress(0, targets.length);
  const client = {
    call,
    errorOf: ({ message }: { readonly code: number; readonly message: string }) => new Error(message),
  };
  const tally = await runChanges(client, run, targets, changeOf, {
    signal,
    onProgress: (count) => progress(count, targets.length),
  });
  const headline = typeof done === "string" ? `${counted(tally.done.length, "record")} ${done}.` : done(tally);
  return outcomeOf(tally, headline);
}

function outcomeOf({ changed, left, error }: Tally<unknown>, headline: string): Outcome {
  const text = (
    <>
      <strong>{headline}</strong>{" "}
      {changed.length > 0 && `Skipped ${formatCount(changed.length)} that changed after the preview. `}
      {error instanceof Error && <Text of={`${sentence(error.message)} `} />}
      {left > 0 && `Stopped with ${formatCount(left)} left. Run the action again to continue.`}
    </>
  );
  return { tone: error ? "bad" : left + changed.length > 0 ? "warn" : "good", text };
}
