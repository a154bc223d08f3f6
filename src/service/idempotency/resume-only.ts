/**
 * A Begin that gets no response may still have started an attempt. Its caller then sends the Begin with `resume_only`,
 * to find that attempt and release it. This call only reads the record. An ordinary Begin could take over another
 * caller's lapsed attempt, whose Complete would then be rejected as FENCED.
 */
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { isAttemptOf } from "../../domain/record.ts";
import type { ServiceDeps } from "../context.ts";
import { observeGet } from "../observe.ts";
import { recordMessage } from "../record-message.ts";

/**
 * Looks for the attempt with this id. The call is counted as a Get. Its response has no result and no checkpoint, so it
 * works even if the sidecar lacks the record's encryption key.
 */
export async function findOwnAttempt(deps: ServiceDeps, at: RecordAddress, attemptId: string): Promise<BeginResponse> {
  const found = await deps.store.get(at);
  observeGet(deps, at, found);
  const response = { outcome: "UNRESOLVED", sidecarVersion: deps.version } as const;
  if (found.kind !== "found" || !isAttemptOf(found.record, attemptId)) return response;
  return { ...response, ownAttempt: true, record: recordMessage(found.record, found.now, { token: true }) };
}
