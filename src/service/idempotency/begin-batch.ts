import type { BeginBatchRequest__Output } from "../../api/gen/onceward/v1/BeginBatchRequest.ts";
import type { BeginBatchResponse } from "../../api/gen/onceward/v1/BeginBatchResponse.ts";
import type { BeginRequest__Output } from "../../api/gen/onceward/v1/BeginRequest.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { runBatch } from "./batch.ts";
import { beginMany, prepareBegin } from "./begin.ts";

/** Begins many attempts with one request. */
export async function beginBatch(
  deps: ServiceDeps,
  { items }: BeginBatchRequest__Output,
  caller: Caller,
): Promise<BeginBatchResponse> {
  // An item cannot wait: it might wait for its own neighbour.
  const prepare = (item: BeginRequest__Output) => prepareBegin(deps, item, caller, 0);
  return { items: await runBatch(deps, items, { identity: caller.identity, prepare, run: beginMany }) };
}
