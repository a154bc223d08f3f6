import type { ApplyRunRequest__Output } from "../../api/gen/onceward/v1/ApplyRunRequest.ts";
import type { ApplyRunResponse } from "../../api/gen/onceward/v1/ApplyRunResponse.ts";
import type { RunChange__Output } from "../../api/gen/onceward/v1/RunChange.ts";
import type { RunChangeResult } from "../../api/gen/onceward/v1/RunChangeResult.ts";
import { invalidArgument, OncewardError } from "../../base/errors.ts";
import { BATCH_ITEMS_MAX, DEFAULT_NAMESPACE } from "../../base/limits.ts";
import { byAddress } from "../access/scope.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { toErrorStatus } from "../status.ts";
import { forget } from "./forget.ts";
import { resolve } from "./resolve.ts";
import { type Run, readRun } from "./run-entry.ts";

/** Maximum number of one call's changes that are sent to the store concurrently. */
const CHANGES_IN_FLIGHT = 64;

/**
 * Applies the next changes of a run, which is an operator's bulk action on many records. Each change is a Resolve or a
 * Forget. A change that fails does not stop the others.
 */
export async function applyRun(
  deps: ServiceDeps,
  request: ApplyRunRequest__Output,
  caller: Caller,
): Promise<ApplyRunResponse> {
  const { changes } = request;
  if (changes.length === 0 || changes.length > BATCH_ITEMS_MAX) {
    const problem = `must hold 1 to ${BATCH_ITEMS_MAX} changes`;
    throw invalidArgument([{ field: "changes", problem }]);
  }
  const run = await readRun(deps, request, caller);
  if (run.hasEnded) throw invalidArgument([{ field: "run_id", problem: "is a run that has ended: start a new one" }]);
  const results: RunChangeResult[] = [];
  const queue = changes.entries();
  const work = async () => {
    for (const [n, change] of queue) {
      results[n] = await applyChange(deps, run, change, caller).catch((error: unknown) => ({
        error: toErrorStatus(deps, error),
      }));
    }
  };
  await deps.admission.inParallel(Math.min(changes.length, CHANGES_IN_FLIGHT), work);
  return { results };
}

async function applyChange(
  deps: ServiceDeps,
  { id, start }: Run,
  change: RunChange__Output,
  caller: Caller,
): Promise<RunChangeResult> {
  if (caller.signal().aborted) throw new OncewardError("OVERLOADED", "the call was cancelled before this change");
  const checked = <Request extends Parameters<typeof byAddress>[0]>(request: Request): Request => {
    const namespace = byAddress(request) || DEFAULT_NAMESPACE;
    deps.access.authorize(caller.identity, "operator", namespace);
    if (namespace === start.namespace) return request;
    throw invalidArgument([{ field: "address.namespace", problem: `must be the run's namespace, ${start.namespace}` }]);
  };
  if (change.resolve) return { resolve: await resolve(deps, checked(change.resolve), caller, id) };
  if (!change.forget) throw invalidArgument([{ field: "call", problem: "is required" }]);
  // The record is omitted, because its result could make the response too large.
  const { outcome = "OUTCOME_UNSPECIFIED" } = await forget(deps, checked(change.forget), caller, id);
  return { forget: { outcome } };
}
