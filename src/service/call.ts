/** The path that every call takes through the sidecar, whichever protocol it came by. */
import { invalidUtf8Fields } from "../api/invalid-utf8.ts";
import { invalidArgument, OncewardError } from "../base/errors.ts";
import type { Role } from "../config/access/grant.ts";
import { isReadAudited } from "./access/read-audit.ts";
import type { Scope } from "./access/scope.ts";
import type { CallPriority } from "./admission.ts";
import { startCallSpan } from "./call-span.ts";
import type { Caller } from "./caller.ts";
import type { ServiceDeps } from "./context.ts";
import { observeResultSizes, resultsFor } from "./response-bytes.ts";
import type { ResponseBudget } from "./response-memory.ts";
import { type ErrorStatus, toErrorStatus } from "./status.ts";

/** Handles one request of an RPC. It may come as a unary call, on a Session, as JSON or from the sidecar itself. */
type RpcHandler<Request, Response> = (deps: ServiceDeps, request: Request, caller: Caller) => Promise<Response>;

export interface Rpc<Request, Response> {
  readonly priority: CallPriority;
  /** The lowest access role that may call the RPC. */
  readonly role: Role;
  /** Finds the namespace for which the caller must be authorized. */
  readonly scope: Scope<Request>;
  readonly run: RpcHandler<Request, Response>;
  /** True if the handler itself writes the audit log entry for the stored content that it returns. */
  readonly auditsItsRead?: boolean;
  /** How many Begins the request adds to the queue that limits Begins in an overload. With 0, it skips that queue. */
  begins?(request: Request): number;
}

/** A call as a protocol passes it to {@link runCall}. */
export interface IncomingCall<Request, Response> {
  /** Names the call in metrics and traces: `/onceward.v1.IdempotencyService/Begin`. */
  readonly path: string;
  /** Undefined if the message names no call that this version knows. It is then rejected before any other check. */
  readonly rpc: Rpc<Request, Response> | undefined;
  /** The received message. All its strings are checked for valid UTF-8. */
  readonly message: object;
  /** The RPC's request: the message itself, or on a Session one field of it. */
  readonly request: Request;
  /** Where the call reserves memory for its response. */
  readonly budget: ResponseBudget;
  readonly caller: Caller;
  /** In a Session (one gRPC stream that carries many calls), the kind of call, such as `begin`; otherwise undefined. */
  readonly part?: string;
}

export type CallResult<Response> = { readonly response: Response } | { readonly error: ErrorStatus };

/**
 * Runs one call: authorizes it, checks its strings, applies the overload limits, and times and traces it. It never
 * rejects: any thrown error is returned as a status.
 */
export async function runCall<Request extends object, Response>(
  deps: ServiceDeps,
  call: IncomingCall<Request, Response>,
): Promise<CallResult<Response>> {
  const { caller, span, ended } = startCallSpan(deps, call.path, call.caller);
  if (call.part !== undefined) span?.set({ "onceward.call": call.part });
  try {
    const work = () => authorizeAndRun(deps, call, caller);
    const response = await (span === undefined
      ? work()
      : deps.tracing.within(span, { batch: "items" in call.request }, work));
    ended();
    return { response };
  } catch (thrown) {
    const error = toErrorStatus(deps, thrown);
    ended(error.reason);
    return { error };
  }
}

/** Authorizes and validates the call, and queues it if it contains Begins. */
function authorizeAndRun<Request extends object, Response>(
  deps: ServiceDeps,
  call: IncomingCall<Request, Response>,
  caller: Caller,
): Promise<Response> {
  const { rpc, message, request } = call;
  if (rpc === undefined) throw invalidArgument([{ field: "call", problem: "is required" }]);
  deps.access.authorize(caller.identity, rpc.role, rpc.scope(request));
  checkUtf8(message);
  const begins = rpc.begins?.(request) ?? 0;
  if (begins === 0) return runWithinLimits(deps, call, rpc, caller);
  return deps.begins.run(begins, caller, () => runWithinLimits(deps, call, rpc, caller));
}

/** Runs the handler within the limits on concurrent calls and on response memory. */
async function runWithinLimits<Request extends object, Response>(
  deps: ServiceDeps,
  { path, part, request, budget }: IncomingCall<Request, Response>,
  rpc: Rpc<Request, Response>,
  caller: Caller,
): Promise<Response> {
  const run = isReadAudited(caller.identity, rpc.role) && !rpc.auditsItsRead ? audited(rpc.run, path, part) : rpc.run;
  deps.admission.enter(rpc.priority);
  try {
    if (rpc.priority === "high") {
      observeResultSizes(request, budget);
      return await run(deps, request, caller);
    }
    const expected = budget.expect(resultsFor(request));
    const reserved = budget.enter(expected);
    try {
      if (reserved !== undefined) await waitUnlessCancelled(reserved, caller, deps.stopping);
      return await run(deps, request, caller);
    } finally {
      budget.leave(expected);
    }
  } finally {
    deps.admission.leave();
  }
}

function audited<Request extends object, Response>(
  run: RpcHandler<Request, Response>,
  path: string,
  part: string | undefined,
): RpcHandler<Request, Response> {
  const rpc = path.slice(path.lastIndexOf("/") + 1) + (part === undefined ? "" : `.${part}`);
  return (deps, request, caller) =>
    deps.readAudit.around(deps, { rpc, identity: caller.identity, request }, () => run(deps, request, caller));
}

export const STOPPING = new OncewardError("SHUTTING_DOWN", "the sidecar is stopping: this call was not accepted");

/**
 * Waits until memory for the response is reserved. Rejects if the caller has disconnected by then, because an attempt
 * that started now would never be completed.
 */
async function waitUnlessCancelled(reserved: Promise<void>, caller: Caller, stopping: AbortSignal): Promise<void> {
  await reserved;
  if (!caller.signal().aborted) return;
  throw stopping.aborted ? STOPPING : new OncewardError("OVERLOADED", "the call was cancelled while waiting");
}

/** @throws {OncewardError} INVALID_ARGUMENT naming every string field that is not valid UTF-8. */
export function checkUtf8(message: object): void {
  const fields = invalidUtf8Fields(message);
  if (fields.length > 0) throw invalidArgument(fields.map((field) => ({ field, problem: "is not valid UTF-8" })));
}
