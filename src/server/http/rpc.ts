/**
 * Every RPC of one request and one answer by HTTP, as the unary part of the Connect protocol has it: a POST with JSON,
 * which any language can send, or with protobuf.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { runAfter } from "../../base/wait.ts";
import type { Identity } from "../../service/access/identity.ts";
import { runCall } from "../../service/call.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { bytesIn } from "../../service/response-bytes.ts";
import { toErrorStatus } from "../../service/status.ts";
import { mayBeLong, readBody } from "./rpc-body.ts";
import { httpCaller } from "./rpc-caller.ts";
import type { RequestHead } from "./rpc-request.ts";
import { errorAnswer, type RpcAnswer, rejectedCall } from "./rpc-response.ts";

/** How long what follows a refusal is thrown away, ms: who is cut off while it sends does not read why. */
const REST_MS_MAX = 1000;

const TOO_LATE = rejectedCall(
  { status: 504, code: "deadline_exceeded" },
  "Connect-Timeout-Ms expired, and the outcome of the call is unknown: retry with the same arguments",
);

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export async function serveCall(
  deps: ServiceDeps,
  exchange: Exchange,
  head: RequestHead,
  identify: () => Identity,
): Promise<void> {
  const { request, response } = exchange;
  const identity = identify();
  // The body of an unauthenticated request is not read.
  const rejection = deps.access.rejectionOf(identity);
  if (rejection !== undefined) return send(deps, exchange, errorAnswer(toErrorStatus(deps, rejection)));
  const caller = httpCaller(exchange, { identity, timeoutMs: head.timeoutMs, stopping: deps.stopping });
  if (head.timeoutMs !== undefined) {
    const callOff = runAfter(head.timeoutMs, () => send(deps, exchange, TOO_LATE));
    response.once("close", callOff);
  }
  try {
    const message = head.format.read(await readBody(request, response));
    // An attempt that began for nobody would hold its lease for nothing.
    if (response.closed || caller.timeLeft() <= 0) return;
    // The access file may have changed while the body arrived.
    send(deps, exchange, await run(deps, head, { message, caller: { ...caller, identity: identify() }, response }));
  } catch (thrown) {
    // Where the caller broke its request off, that is what was thrown.
    if (request.errored === null) send(deps, exchange, errorAnswer(toErrorStatus(deps, thrown)));
  }
}

interface Call {
  readonly message: object;
  readonly caller: Caller;
  readonly response: ServerResponse;
}

async function run(deps: ServiceDeps, head: RequestHead, { message, caller, response }: Call): Promise<RpcAnswer> {
  const { path, rpc } = head.route;
  const result = await runCall(deps, { path, rpc, message, request: message, budget: deps.responseMemory, caller });
  if ("error" in result) return errorAnswer(result.error);
  const bytes = bytesIn(result.response, deps.responseMemory);
  if (bytes > 0 && !response.closed) {
    deps.responseMemory.hold(bytes);
    response.once("close", () => deps.responseMemory.free(bytes));
  }
  return { status: 200, body: head.format.write(result.response), headers: { "content-type": head.contentType } };
}

/** Sends the first answer that there is, which may be that the caller's time is over. */
export function send(
  { stopping }: Pick<ServiceDeps, "stopping">,
  { request, response }: Exchange,
  { status, headers, body }: RpcAnswer,
): void {
  if (response.headersSent || response.closed) return;
  const isCutShort = !request.complete && mayBeLong(request);
  if (isCutShort || stopping.aborted) response.setHeader("connection", "close");
  response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(body) });
  if (!isCutShort) {
    response.end(body);
    return;
  }
  response.write(body);
  const end = () => response.end();
  request.on("end", end).resume();
  response.once("close", runAfter(REST_MS_MAX, end));
}
