import type { SessionRequest__Output } from "../../api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../api/gen/onceward/v1/SessionResponse.ts";
import type { CallResult, Rpc } from "../call.ts";
import { RPCS } from "../rpcs.ts";

const { Begin, BeginBatch, Checkpoint, Complete, CompleteBatch, Get, Release, Renew, Session } =
  RPCS.IdempotencyService;

/** A Session is one gRPC stream that carries many calls. These are its RPCs, by their field in `SessionRequest`. */
const CALLS = {
  begin: Begin,
  beginBatch: BeginBatch,
  checkpoint: Checkpoint,
  complete: Complete,
  completeBatch: CompleteBatch,
  // A unary Get is open to the role `observer`, but every call on a Session needs the Session's role.
  get: { ...Get, role: Session.role },
  release: Release,
  renew: Renew,
} as const satisfies Record<NonNullable<SessionRequest__Output["call"]>, unknown>;

/**
 * Finds the call in a Session message. `part` is the name of its field in both the request and the response. For a
 * message without a call, or with one that this version does not know, `rpc` is undefined and `part` is empty.
 */
export function callWithin(message: SessionRequest__Output): {
  readonly part: string;
  readonly rpc: Rpc<object, object> | undefined;
  readonly request: object;
} {
  const part = message.call;
  const request = part === undefined ? undefined : message[part];
  if (part === undefined || request === undefined || request === null) return { part: "", rpc: undefined, request: {} };
  return { part, rpc: CALLS[part] as Rpc<object, object>, request }; // the field has the RPC's request type
}

export function sessionResponse(correlationId: string, part: string, result: CallResult<object>): SessionResponse {
  return "error" in result ? { correlationId, error: result.error } : { correlationId, [part]: result.response };
}
