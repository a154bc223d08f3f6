import type { ListStreamsRequest__Output } from "../../api/gen/onceward/v1/ListStreamsRequest.ts";
import type { ListStreamsResponse } from "../../api/gen/onceward/v1/ListStreamsResponse.ts";
import { within } from "../../base/wait.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { readBlocked } from "../indexes/blocked.ts";
import { timestamp } from "../record-message.ts";
import { statusMessage } from "./get.ts";

/** How long the first page waits for the indexer to store the blocked streams that this sidecar has just seen, ms. */
const FLUSH_MS = 3000;
const CAUSE = { gap: "GAP", failed: "FAILED", reserved: "RESERVED" } as const;

/** Lists one page of the blocked streams of a namespace. */
export async function listStreams(
  deps: ServiceDeps,
  request: ListStreamsRequest__Output,
): Promise<ListStreamsResponse> {
  const fields = new FieldChecks();
  const namespace = fields.namespace("namespace", request.namespace);
  const limit = fields.pageSize(request.pageSize);
  fields.check();
  if (request.pageToken === "") await within(deps.indexer.flush(), FLUSH_MS);
  const { streams, next } = await readBlocked(deps.store, { namespace, limit, cursor: request.pageToken });
  return {
    streams: streams.map(({ blockage: { stream, cause, at, next, sequence, operation, key }, status }) => ({
      stream,
      cause: CAUSE[cause],
      blockedAt: timestamp(at),
      position: statusMessage(status),
      nextSequence: next,
      sequence,
      operation,
      key,
    })),
    nextPageToken: next,
  };
}
