/** Sends a guarded request to the upstream, and records its outcome. */
import type { IncomingMessage, InformationEvent, ServerResponse } from "node:http";
import type { TurnBatch } from "../../base/turn-batch.ts";
import { timeOutAfter, within } from "../../base/wait.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import { causeName } from "../../domain/cause.ts";
import type { GuardedAttempt } from "../../service/attempt.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { HttpCounters } from "../../telemetry/http-counters.ts";
import { contain } from "../http/contain.ts";
import { ATTEMPT_HEADER, endToEnd, TOKEN_HEADER, without } from "../http/headers.ts";
import { endWith, passInformational } from "../http/pass-on.ts";
import { withoutRetry } from "../http/presets.ts";
import { NO_RESPONSE, tryRequest, type UpstreamFailure, wasSent } from "../http/send.ts";
import type { Upstream } from "../http/upstream.ts";
import { reject, upstreamAborted } from "./rejections.ts";
import { type RelayedResponse, ResponseRelay } from "./relay.ts";
import { repeatsRequest, toHttpResult, upstreamAbortedResult } from "./stored-response.ts";

/** How long the end of a response is held back while its outcome cannot be stored, ms. */
const RECORDING_MS_MAX = 5000;
/**
 * How long a server-sent event stream is still read after its client has disconnected, ms. If it has not ended by then,
 * the outcome is unknown.
 */
const ABANDONED_STREAM_MS_MAX = 60_000;
/**
 * Statuses that ask for a retry, so they must not be replayed. They do not prove that nothing has happened, because the
 * upstream may pass on a provider's status after an effect.
 */
const TEMPORARY: ReadonlySet<number> = new Set([401, 408, 425, 429]);
/** Request headers that no longer apply, because the body has been buffered. */
const REPLACED: ReadonlySet<string> = new Set(["content-length", "expect", "trailer"]);
const EVENTS = /^text\/event-stream\b/i;

export interface UpstreamTools {
  readonly deps: ServiceDeps;
  readonly upstream: Upstream;
  /** Collects the Completes of one event-loop turn, so that they reach the store together. */
  readonly completes: TurnBatch;
}

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly counters: HttpCounters;
}

type Ending = HttpRoute["ambiguous"];

interface Work {
  readonly route: HttpRoute;
  readonly body: Buffer;
  readonly attempt: GuardedAttempt;
}

/**
 * Sends the request to the upstream, even if the client disconnects. The end of the response is withheld from the
 * client until the outcome is stored, or `RECORDING_MS_MAX` has passed.
 */
export async function execute(tools: UpstreamTools, exchange: Exchange, work: Work): Promise<void> {
  try {
    await sendAndRecord(tools, exchange, work);
  } catch (error) {
    await hold(exchange, work, "the guard failed");
    throw error;
  }
}

async function sendAndRecord(tools: UpstreamTools, exchange: Exchange, work: Work): Promise<void> {
  const { response, counters } = exchange;
  const { route } = work;
  const upstreamResponse = await sendUpstream(tools, exchange, work);
  if ("error" in upstreamResponse) return endWithoutResponse(exchange, work, upstreamResponse);
  const status = upstreamResponse.statusCode ?? 502;
  const headers = endToEnd(upstreamResponse.rawHeaders);
  const isStream = EVENTS.test(upstreamResponse.headers["content-type"] ?? "") && status < 300;
  if (isStream) limitAbandonedStream(upstreamResponse, response);
  const ending = endingOf(tools, route, status);
  const relay = new ResponseRelay(upstreamResponse, response, {
    // With `hold`, a retry gets 409 until an operator resolves the key. An SDK that retried automatically would report
    // that 409 instead of the upstream's error, so SDKs are asked not to retry.
    headers: ending === "hold" ? withoutRetry(headers, route.preset) : headers,
    keepMax: isStream ? 0 : tools.deps.settings.result_inline,
    // A client follows a redirect as soon as it has the headers, so the redirect must be stored before they are sent.
    isBuffered: repeatsRequest(status),
  });
  const relayed = await relay.read();
  if (!relayed.complete) {
    if (!relay.abort()) reject(exchange, upstreamAborted(route.ambiguous));
    return endUnknown(exchange, work, `the ${status} response was incomplete`);
  }
  await tools.completes.join();
  const recorded = await within(
    record(exchange, work, ending, isStream ? { ...relayed, body: undefined } : relayed),
    RECORDING_MS_MAX,
  );
  if (recorded === true) counters.count(isStream ? "streamed" : "carried_out");
  else counters.count("not_recorded");
  relay.finish();
}

/** Aborts the upstream's event stream `ABANDONED_STREAM_MS_MAX` after the client has disconnected. */
function limitAbandonedStream(upstreamResponse: IncomingMessage, response: ServerResponse): void {
  const limit = () => {
    if (!upstreamResponse.closed)
      upstreamResponse.once(
        "close",
        timeOutAfter(ABANDONED_STREAM_MS_MAX, () => upstreamResponse.destroy()),
      );
  };
  if (response.closed) limit();
  else response.once("close", limit);
}

/** Sends the request, and resolves when the response's headers arrive or the request fails. */
function sendUpstream(
  { upstream }: UpstreamTools,
  { request, response }: Exchange,
  { body, attempt }: Work,
): Promise<IncomingMessage | UpstreamFailure> {
  const { method = "POST", url: path = "/" } = request;
  const headers = without(endToEnd(request.rawHeaders), REPLACED);
  if (request.headers.host === undefined) headers.push("Host", upstream.host);
  headers.push("Content-Length", String(body.length), ATTEMPT_HEADER, String(attempt.number));
  if (attempt.token !== undefined) headers.push(TOKEN_HEADER, attempt.token);
  return new Promise((resolve) => {
    const outgoing = tryRequest(upstream, { method, path, headers, inbound: request });
    if ("sent" in outgoing) return resolve(outgoing);
    const onInformation = (information: InformationEvent) => {
      if (information.statusCode !== 100) passInformational(response, information);
    };
    outgoing.on("information", contain(response, onInformation));
    outgoing.once("response", resolve);
    outgoing.on("error", (error) => resolve({ sent: wasSent(error), error }));
    outgoing.once("close", () => resolve(NO_RESPONSE));
    endWith(outgoing, body);
  });
}

/**
 * What a complete response with this status means for its key. `store`: retries get this response. `retry`: a retry
 * runs again. `hold`: retries are rejected until an operator resolves the record.
 */
function endingOf({ deps }: UpstreamTools, route: HttpRoute, status: number): Ending {
  const unknown = route.ambiguous === "retry" ? "retry" : "hold";
  if (route.ambiguous_on.includes(status)) return unknown;
  if (deps.settings.http_retry_on.includes(status) || route.retry_on.includes(status)) return "retry";
  if (TEMPORARY.has(status)) return unknown;
  return status < 500 ? "store" : route.ambiguous;
}

/** Stores the outcome of a complete response. Returns false if that failed. */
async function record(
  exchange: Exchange,
  work: Work,
  ending: Ending,
  upstreamResponse: RelayedResponse,
): Promise<boolean> {
  const { attempt } = work;
  const { status, headers, body, length } = upstreamResponse;
  const why = `the upstream returned ${status}`;
  if (ending === "store") {
    return attempt.succeed(toHttpResult({ status, headers, body }), { bodySize: body === undefined ? length : 0 });
  }
  if (ending === "retry") return attempt.letRetry(why);
  await hold(exchange, work, why);
  return true;
}

/** Leaves the outcome unknown, with `why` as the cause that operators see. */
function hold({ request }: Exchange, { attempt }: Work, why: string): Promise<void> {
  return attempt.hold(causeName(request.method ?? "", request.url ?? "", why));
}

async function endWithoutResponse(exchange: Exchange, work: Work, { sent, error }: UpstreamFailure): Promise<void> {
  const { route, attempt } = work;
  if (sent) {
    reject(exchange, upstreamAborted(route.ambiguous));
    return endUnknown(exchange, work, `the upstream did not respond: ${error.code ?? "unknown"}`);
  }
  await attempt.release();
  const detail = `The upstream service is unreachable (${error.code}), so the request was not executed. Retry it.`;
  reject(exchange, { name: "service_unreachable", detail, retryAfterMs: 1000 });
}

/** Ends an attempt that got no complete response. The route's `ambiguous` setting decides what a retry gets. */
async function endUnknown(exchange: Exchange, work: Work, why: string): Promise<void> {
  const { route, attempt } = work;
  if (route.ambiguous === "hold") await hold(exchange, work, why);
  else if (route.ambiguous === "retry") await attempt.letRetry(why);
  else await attempt.succeed(upstreamAbortedResult(exchange.request, route));
}
