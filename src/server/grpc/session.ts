import type * as grpc from "@grpc/grpc-js";
import type { SessionRequest__Output } from "../../api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../api/gen/onceward/v1/SessionResponse.ts";
import { OncewardError } from "../../base/errors.ts";
import { type CallResult, runCall } from "../../service/call.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { callWithin, sessionResponse } from "../../service/idempotency/session.ts";
import { bytesIn } from "../../service/response-bytes.ts";
import { StreamBudget } from "../../service/response-memory.ts";
import { toErrorStatus } from "../../service/status.ts";
import { callerOf, type GrpcDeps, identityOf } from "./caller.ts";
import { toServiceError } from "./status.ts";

type Call = grpc.ServerDuplexStream<SessionRequest__Output, SessionResponse>;

/**
 * Maximum number of concurrent calls on one Session. Beyond it, the stream is not read, which slows the caller down.
 */
const OUTSTANDING_MAX = 1024;

/** Serves a Session: many calls and batches on one gRPC stream. Each response is sent as soon as it is ready. */
export function serveSession(deps: GrpcDeps): grpc.handleBidiStreamingCall<SessionRequest__Output, SessionResponse> {
  return (call) => new Session(deps, call).serve();
}

/**
 * The sidecar pauses reading requests while the session is full, and stops for good when it no longer accepts calls.
 * The stream closes after the last response: normally if the caller has sent all its requests, or else with an error.
 */
class Session {
  readonly #deps: GrpcDeps;
  readonly #call: Call;
  readonly #path: string;
  readonly #budget: StreamBudget;
  /** Waiting calls return at this signal. They could otherwise wait for a Complete that this stream no longer reads. */
  readonly #shutdown = new AbortController();
  #caller: Caller;
  #outstanding = 0;
  #hasCallerSentAll = false;
  /** True while the caller is not reading responses. */
  #isWriteBlocked = false;

  constructor(deps: GrpcDeps, call: Call) {
    this.#deps = deps;
    this.#call = call;
    this.#path = call.getPath();
    this.#caller = callerOf(call, deps, this.#shutdown.signal);
    this.#budget = new StreamBudget(deps.responseMemory);
  }

  serve(): void {
    const { access, logger, reconnecting, stopping } = this.#deps;
    const call = this.#call;
    call.on("data", (message: SessionRequest__Output) => this.#run(message));
    call.on("drain", () => {
      this.#isWriteBlocked = false;
      this.#resumeOrClose();
    });
    call.on("error", (error) => logger.debug({ err: error }, "a session was aborted"));
    call.on("end", () => {
      this.#hasCallerSentAll = true;
      this.#resumeOrClose();
    });
    const onShutdown = () => {
      this.#shutdown.abort();
      this.#stopReading();
    };
    // A Session that opens after `reconnecting` stays, because its client has found no other sidecar.
    for (const signal of [reconnecting, stopping]) signal.addEventListener("abort", onShutdown);
    const unwatch = access.files?.onChange(() => this.#checkCredential());
    call.on("close", () => {
      for (const signal of [reconnecting, stopping]) signal.removeEventListener("abort", onShutdown);
      unwatch?.();
      this.#budget.close();
    });
    if (stopping.aborted) this.#shutdown.abort();
    if (this.#caller.identity.rejection !== undefined) this.#stopReading();
  }

  get #isFull(): boolean {
    return this.#isWriteBlocked || this.#outstanding >= OUTSTANDING_MAX || this.#budget.full;
  }

  get #acceptsCalls(): boolean {
    return !this.#shutdown.signal.aborted && this.#caller.identity.rejection === undefined;
  }

  #run(message: SessionRequest__Output): void {
    this.#outstanding++;
    const { part, rpc, request } = callWithin(message);
    const inner = { path: this.#path, rpc, message, request, budget: this.#budget, caller: this.#caller, part };
    void runCall(this.#deps, inner).then((result) => this.#respond(message.correlationId, part, result));
    if (this.#isFull) this.#call.pause();
  }

  #respond(correlationId: string, part: string, result: CallResult<object>): void {
    const call = this.#call;
    this.#outstanding--;
    if (call.cancelled) return;
    const bytes = "error" in result ? 0 : bytesIn(result.response, this.#budget);
    this.#budget.hold(bytes);
    const onWritten = () => {
      this.#budget.free(bytes);
      if (!call.cancelled) this.#resumeOrClose();
    };
    if (!call.write(sessionResponse(correlationId, part, result), onWritten)) this.#isWriteBlocked = true;
    this.#resumeOrClose();
  }

  #checkCredential(): void {
    if (!this.#acceptsCalls || this.#call.cancelled) return;
    this.#caller = { ...this.#caller, identity: identityOf(this.#call, this.#deps) };
    if (!this.#acceptsCalls) this.#stopReading();
  }

  #stopReading(): void {
    this.#call.pause();
    this.#resumeOrClose();
  }

  #resumeOrClose(): void {
    const call = this.#call;
    if (call.writableEnded) return;
    const isIdle = this.#outstanding === 0;
    if (isIdle && this.#hasCallerSentAll) call.end();
    else if (isIdle && !this.#acceptsCalls) abortSession(this.#deps, call, this.#caller);
    else if (this.#acceptsCalls && !this.#isFull) call.resume();
  }
}

/** Ends a Session from the sidecar's side. Calls that have not been read yet are not accepted. */
function abortSession(deps: ServiceDeps, call: Call, { identity }: Caller): void {
  const fault =
    deps.access.rejectionOf(identity) ??
    new OncewardError("SHUTTING_DOWN", "the sidecar is stopping: calls without a response were not accepted");
  call.emit("error", Object.assign(fault, toServiceError(toErrorStatus(deps, fault))));
}
