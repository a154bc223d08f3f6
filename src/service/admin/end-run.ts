import type { EndRunRequest__Output } from "../../api/gen/onceward/v1/EndRunRequest.ts";
import type { EndRunResponse } from "../../api/gen/onceward/v1/EndRunResponse.ts";
import { utcText } from "../../base/clock.ts";
import { runEndId } from "../../domain/operator/audit.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { RUN_COUNTS, readRun, writeEntry } from "./run-entry.ts";

/** Writes the second row of a run's audit entry. */
export async function endRun(
  deps: ServiceDeps,
  request: EndRunRequest__Output,
  caller: Caller,
): Promise<EndRunResponse> {
  const { id, start, hasEnded } = await readRun(deps, request, caller);
  if (hasEnded) return {};
  const counts = RUN_COUNTS.filter((name) => request[name] > 0).map((name) => [name, String(request[name])]);
  const details = { ...start.details, ...Object.fromEntries(counts), ended_at: `${utcText(deps.clock.now() / 1000)}Z` };
  await writeEntry(deps, runEndId(id), { ...start, outcome: request.left === 0 ? "done" : "stopped", details }, caller);
  return {};
}
