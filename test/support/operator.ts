/** Calls the RPCs of a service in this process, in a namespace of their own. */
import { onTestFinished } from "vitest";
import type { Messages, Rpc, RpcResponse } from "../../clients/typescript/src/index.ts";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import type { RpcRequest } from "../../clients/typescript/src/rpc.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { freshNamespace } from "./commands.ts";
import { serveStore } from "./sidecar.ts";

type Begin = RpcRequest<"IdempotencyService/Begin">;
type Place = Partial<Messages["RecordAddress"]> & { readonly key: string };

export const WHO = { actor: "on-call", reason: "checked with the provider" };

/** A sidecar over the store, and a client. Both are closed when the test ends. */
export async function operatorOver(store: IdempotencyStore, given: Parameters<typeof serveStore>[1] = {}) {
  const served = await serveStore(store, given);
  const client = openOnceward({ address: served.address });
  onTestFinished(async () => {
    client.close();
    await served.stop();
    await served.deps.indexer.close();
  });
  const namespace = freshNamespace();
  const call = <Name extends Rpc>(rpc: Name, request: RpcRequest<Name>): Promise<RpcResponse<Name>> =>
    client.call(rpc, request, { timeoutMs: 60_000, retry: false });
  const at = (place: Place) => ({ namespace, operation: "charge", ...place });
  const begin = (place: Place, more: Begin = {}) => call("IdempotencyService/Begin", { address: at(place), ...more });
  /** Runs one attempt to its end. */
  const run = async (place: Place, end: RpcRequest<"IdempotencyService/Complete"> = {}, more: Begin = {}) => {
    const fencingToken = (await begin(place, more)).attempt?.fencingToken;
    return call("IdempotencyService/Complete", { address: at(place), fencingToken, kind: "SUCCEEDED", ...end });
  };
  return {
    ...{ namespace, call, at, begin, run, client, deps: served.deps, address: served.address },
    /** Leaves a retryable record. */
    fail: (place: Place, error = "timeout") => run(place, { kind: "RETRYABLE", error, retryAfterMs: 1 }),
    audit: async (filter: RpcRequest<"AdminService/ListAudit"> = {}) =>
      (await call("AdminService/ListAudit", { namespace, ...filter })).entries,
    streams: async () => (await call("SequenceService/ListStreams", { namespace })).streams,
  };
}

/** The fields of a Begin at a sequence of a strict stream. */
export function inOrder(sequence: number, more: Begin["ordering"] = {}): Begin {
  return { ordering: { mode: "STRICT_NEXT", sequence, ...more } };
}
