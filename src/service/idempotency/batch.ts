import { writeStatus } from "../../api/codec/responses.ts";
import type { BeginBatchRequest__Output } from "../../api/gen/onceward/v1/BeginBatchRequest.ts";
import type { BeginBatchResponse } from "../../api/gen/onceward/v1/BeginBatchResponse.ts";
import type { BeginRequest__Output } from "../../api/gen/onceward/v1/BeginRequest.ts";
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { CompleteBatchRequest__Output } from "../../api/gen/onceward/v1/CompleteBatchRequest.ts";
import type { CompleteBatchResponse } from "../../api/gen/onceward/v1/CompleteBatchResponse.ts";
import type { CompleteRequest__Output } from "../../api/gen/onceward/v1/CompleteRequest.ts";
import type { CompleteResponse } from "../../api/gen/onceward/v1/CompleteResponse.ts";
import type { Record as RecordMessage } from "../../api/gen/onceward/v1/Record.ts";
import { invalidArgument, OncewardError } from "../../base/errors.ts";
import { BATCH_ITEMS_MAX, MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import type { Identity } from "../access/identity.ts";
import { byAddress } from "../access/scope.ts";
import { checkUtf8 } from "../call.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { type ErrorStatus, toErrorStatus } from "../status.ts";
import { beginMany, prepareBegin } from "./begin.ts";
import { completeMany, prepareComplete } from "./complete.ts";
import { waitOutPause } from "./store-pause.ts";

/** The bytes reserved for each item of the response, besides the strings and bodies of its record. */
const ITEM_BYTES = 768;

type Addressed = Parameters<typeof byAddress>[0];

/** How a batch handles its items, Begins or Completes: it prepares each one, and then runs them all together. */
interface ItemCall<Request, Prepared, Response> {
  /** Each item is authorized for its own namespace. */
  readonly identity: Identity;
  /** @throws {OncewardError} INVALID_ARGUMENT */
  prepare(item: Request): Prepared;
  run(deps: ServiceDeps, many: readonly Prepared[]): Promise<PromiseSettledResult<Response>[]>;
}

/**
 * Runs every item as the single call would, and sends them to the store in order. An invalid item gets its own error
 * and does not affect the others. The array `items` is emptied to free its memory.
 */
async function runBatch<Request extends Addressed, Prepared, Response extends BeginResponse | CompleteResponse>(
  deps: ServiceDeps,
  items: Request[],
  { identity, prepare, run }: ItemCall<Request, Prepared, Response>,
): Promise<ItemResult<Response>[]> {
  if (items.length === 0 || items.length > BATCH_ITEMS_MAX) {
    throw invalidArgument([{ field: "items", problem: `must hold 1 to ${BATCH_ITEMS_MAX} items` }]);
  }
  const prepared: Prepared[] = [];
  const rejected = new Map<number, unknown>();
  let position = 0;
  for (const item of items) {
    try {
      deps.access.authorize(identity, "caller", byAddress(item));
      checkUtf8(item);
      prepared.push(prepare(item));
    } catch (thrown) {
      rejected.set(position, thrown);
    }
    position++;
  }
  // Free the requests before waiting for the store. While they are referenced, V8 copies them in each young-generation
  // garbage collection.
  const count = items.length;
  items.length = 0;
  const settled = prepared.length === 0 ? [] : await run(deps, prepared);
  const results: ItemResult<Response>[] = [];
  let next = 0;
  for (let n = 0; n < count; n++) {
    if (rejected.has(n)) {
      results.push({ error: toErrorStatus(deps, rejected.get(n)) });
      continue;
    }
    const result = settled[next++] ?? { status: "rejected", reason: new Error("an item was left out") };
    if (result.status === "fulfilled") results.push({ response: result.value });
    else results.push({ error: toErrorStatus(deps, result.reason) });
  }
  deps.tracing.current()?.set({ "onceward.batch.size": count, ...deps.tracing.summary() });
  return withinMessageLimit(deps, results);
}

type ItemResult<Response> = { readonly response: Response } | { readonly error: ErrorStatus };

/** Replaces responses that exceed the message limit with errors. Errors are always kept, so they are counted first. */
function withinMessageLimit<Response extends BeginResponse | CompleteResponse>(
  deps: ServiceDeps,
  results: ReadonlyArray<ItemResult<Response>>,
): ItemResult<Response>[] {
  let left = MESSAGE_BYTES_MAX - results.length * ITEM_BYTES;
  for (const result of results) {
    if ("error" in result) left -= writeStatus(result.error).length;
  }
  return results.map((result) => {
    if ("error" in result) return result;
    const bytes = sizeOf(result.response);
    if (bytes > left) return { error: toErrorStatus(deps, tooLarge(result.response)) };
    left -= bytes;
    return result;
  });
}

/**
 * The error for an item that was executed, but whose response does not fit. If the item started an attempt, the caller
 * can get it by repeating the Begin with the attempt id in this error.
 */
function tooLarge(response: unknown): OncewardError {
  const { attempt }: Pick<BeginResponse, "attempt"> = response as BeginResponse; // a Complete has no attempt
  const message = "the response is too large for the batch: send this item separately";
  return new OncewardError("RESPONSE_TOO_LARGE", message, { attemptId: attempt?.attemptId });
}

/** An upper bound for the bytes that a response takes beyond {@link ITEM_BYTES}. */
function sizeOf(response: BeginResponse | CompleteResponse): number {
  const checkpoint = "attempt" in response ? response.attempt?.checkpoint : undefined;
  return recordSize(response.record) + (checkpoint?.data?.length ?? 0) + textSize(checkpoint?.name);
}

function recordSize(record: RecordMessage | null | undefined): number {
  if (record === null || record === undefined) return 0;
  const { address, result, checkpoint, lastError, owner } = record;
  let size = textSize(address?.operation) + textSize(address?.stream) + textSize(address?.key);
  size += textSize(owner) + textSize(lastError) + textSize(result?.contentType) + textSize(result?.reference);
  size += (result?.body?.length ?? 0) + (checkpoint?.data?.length ?? 0) + textSize(checkpoint?.name);
  for (const name in result?.metadata) size += textSize(name) + textSize(result.metadata[name]);
  return size;
}

/** Includes the protobuf tag and length before the string. */
function textSize(text: string | undefined): number {
  return text === undefined || text === "" ? 0 : Buffer.byteLength(text) + 6;
}

/** The number of Begins for overload control. An oversized batch counts as 0, so that it is rejected as invalid. */
export function batchSize({ items }: BeginBatchRequest__Output): number {
  return items.length > BATCH_ITEMS_MAX ? 0 : items.length;
}

export async function beginBatch(
  deps: ServiceDeps,
  { items }: BeginBatchRequest__Output,
  caller: Caller,
): Promise<BeginBatchResponse> {
  const pause = deps.store.whenResumed?.();
  if (pause !== undefined) await waitOutPause(pause, caller);
  // An item must not wait, because it could wait for another item of the same batch.
  const prepare = (item: BeginRequest__Output) => prepareBegin(deps, item, caller, 0);
  return { items: await runBatch(deps, items, { identity: caller.identity, prepare, run: beginMany }) };
}

export async function completeBatch(
  deps: ServiceDeps,
  { items }: CompleteBatchRequest__Output,
  { identity }: Caller,
): Promise<CompleteBatchResponse> {
  const prepare = (item: CompleteRequest__Output) => prepareComplete(deps, item, identity.name);
  return { items: await runBatch(deps, items, { identity, prepare, run: completeMany }) };
}
