import type { CompleteBatchRequest__Output } from "../../api/gen/onceward/v1/CompleteBatchRequest.ts";
import type { CompleteBatchResponse } from "../../api/gen/onceward/v1/CompleteBatchResponse.ts";
import type { CompleteRequest__Output } from "../../api/gen/onceward/v1/CompleteRequest.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { runBatch } from "./batch.ts";
import { completeMany, prepareComplete } from "./complete.ts";

/** Completes many attempts with one request. */
export async function completeBatch(
  deps: ServiceDeps,
  { items }: CompleteBatchRequest__Output,
  { identity }: Caller,
): Promise<CompleteBatchResponse> {
  const prepare = (item: CompleteRequest__Output) => prepareComplete(deps, item, identity.name);
  return { items: await runBatch(deps, items, { identity, prepare, run: completeMany }) };
}
