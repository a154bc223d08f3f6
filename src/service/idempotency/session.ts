import type { SessionRequest__Output } from "../../api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../api/gen/onceward/v1/SessionResponse.ts";
import type { CallResult, Rpc } from "../call.ts";
import { RPCS } from "../rpcs.ts";

const { Begin, BeginBatch, Checkpoint, Complete, CompleteBatch, Get, Release, Renew, Session } =
  RPCS.IdempotencyService;

/** The RPCs that a session takes, by the member of `SessionRequest` that asks for each. */
const CALLS = {
  begin: Begin,
  beginBatch: BeginBatch,
  checkpoint: Checkpoint,
  complete: Complete,
  completeBatch: CompleteBatch,
  get: { ...Get, role: Session.role },
  release: Release,
  renew: Renew,
} as const satisfies Record<NonNullable<SessionRequest__Output["call"]>, unknown>;

/**
 * One call of a session. `part` names the member that asks for it, and the one that answers. A message that asks for
 * nothing, or for a call that this version does not know, has no `rpc`, and its `part` is empty.
 */
export function callWithin(message: SessionRequest__Output): {
  readonly part: string;
  readonly rpc: Rpc<object, object> | undefined;
  readonly request: object;
} {
  const part = message.call;
  const request = part === undefined ? undefined : message[part];
  if (part === undefined || request === undefined || request === null) return { part: "", rpc: undefined, request: {} };
  return { part, rpc: CALLS[part] as Rpc<object, object>, request }; // the member and its RPC have one message
}

export function sessionResponse(correlationId: string, part: string, result: CallResult<object>): SessionResponse {
  return "error" in result ? { correlationId, error: result.error } : { correlationId, [part]: result.response };
}
