/** A guarded request on its way to the service, and what its answer means for the record. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { within } from "../../base/wait.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import type { GuardedAttempt } from "../../service/attempt.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { HttpAnswers } from "../../telemetry/http-answers.ts";
import { passAnswer } from "../http/forward.ts";
import { ATTEMPT_HEADER, endToEnd, TOKEN_HEADER, without } from "../http/headers.ts";
import { endWith, passInformational } from "../http/pass-on.ts";
import { PROBLEM_TYPE, type Problem, problemText } from "../http/problem.ts";
import { NO_ANSWER, type ServiceSilence, tryRequest, wasSent } from "../http/send.ts";
import type { Upstream } from "../http/upstream.ts";
import { refuse } from "./refusals.ts";
import { AnswerRelay, type RelayedAnswer } from "./relay.ts";
import { toHttpResult } from "./stored-answer.ts";

/** How long a caller waits for the end of an answer because it cannot be recorded, ms. */
const RECORDING_MS_MAX = 5000;
/** Statuses that say that nothing has happened. */
const NOTHING_DONE: ReadonlySet<number> = new Set([401, 408, 425, 429]);
const REPLACED: ReadonlySet<string> = new Set(["content-length", "expect", "trailer"]);
const EVENTS = /^text\/event-stream\b/i;

export interface ServiceTools {
  readonly deps: ServiceDeps;
  readonly upstream: Upstream;
}

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly answers: HttpAnswers;
}

interface Work {
  readonly route: HttpRoute;
  readonly body: Buffer;
  readonly attempt: GuardedAttempt;
}

/** Sends the request, whoever leaves meanwhile, and records how it ended before the caller has all of the answer. */
export async function carryOut(tools: ServiceTools, exchange: Exchange, work: Work): Promise<void> {
  try {
    await answerOnce(tools, exchange, work);
  } catch (error) {
    await work.attempt.hold("the guard failed");
    throw error;
  }
}

async function answerOnce(tools: ServiceTools, exchange: Exchange, work: Work): Promise<void> {
  const { response, answers } = exchange;
  const { attempt, route } = work;
  const answer = await ask(tools, exchange, work);
  if ("error" in answer) return withoutAnswer(exchange, work, answer);
  const status = answer.statusCode ?? 502;
  if (EVENTS.test(answer.headers["content-type"] ?? "") && status < 300) {
    answers.count("streamed");
    // It may never end, and what it says cannot be repeated.
    void attempt.succeed(toHttpResult({ status, headers: endToEnd(answer.rawHeaders), body: undefined }));
    passAnswer(answer, response);
    if (response.closed) answer.destroy();
    else response.once("close", () => answer.destroy());
    return;
  }
  const relay = new AnswerRelay(answer, response, tools.deps.settings.result_inline);
  const relayed = await relay.read();
  if (!relayed.complete) {
    if (!relay.breakOff()) refuse(exchange, brokenOff(route), route);
    return unknownEnd(work, `the answer ${status} broke off`);
  }
  const recorded = await within(record(work, relayed), RECORDING_MS_MAX);
  answers.count(recorded === true ? "carried_out" : "not_recorded");
  relay.finish();
}

/** Starts the call to the service; resolves when its answer begins. */
function ask(
  { upstream }: ServiceTools,
  { request, response }: Exchange,
  { body, attempt }: Work,
): Promise<IncomingMessage | ServiceSilence> {
  const { method = "POST", url: path = "/" } = request;
  const headers = without(endToEnd(request.rawHeaders), REPLACED);
  if (request.headers.host === undefined) headers.push("Host", upstream.host);
  headers.push("Content-Length", String(body.length), ATTEMPT_HEADER, String(attempt.number));
  if (attempt.token !== undefined) headers.push(TOKEN_HEADER, attempt.token);
  return new Promise((resolve) => {
    const outgoing = tryRequest(upstream, { method, path, headers });
    if ("sent" in outgoing) return resolve(outgoing);
    outgoing.on("information", (information) => {
      if (information.statusCode !== 100) passInformational(response, information);
    });
    outgoing.once("response", resolve);
    outgoing.on("error", (error) => resolve({ sent: wasSent(error), error }));
    outgoing.once("close", () => resolve(NO_ANSWER));
    endWith(outgoing, body);
  });
}

/** Records an answer that has come to its end; false = it could not be done. */
async function record({ route, attempt }: Work, { status, headers, body, length }: RelayedAnswer): Promise<boolean> {
  const why = `the service answered ${status}`;
  if (NOTHING_DONE.has(status)) return attempt.letRetry(why);
  if (status < 500 || route.ambiguous === "store") {
    return attempt.succeed(toHttpResult({ status, headers, body }), { bodySize: body === undefined ? length : 0 });
  }
  if (route.ambiguous === "retry") return attempt.letRetry(why);
  await attempt.hold(why);
  return true;
}

async function withoutAnswer(exchange: Exchange, work: Work, { sent, error }: ServiceSilence): Promise<void> {
  const { route, attempt } = work;
  if (sent) {
    refuse(exchange, brokenOff(route), route);
    return unknownEnd(work, `the service gave no answer: ${error.code ?? "unknown"}`);
  }
  await attempt.release();
  const detail = `The service cannot be reached (${error.code}), and the request was not carried out: send it again.`;
  refuse(exchange, { name: "service_unreachable", detail, retryAfterMs: 1000 }, route);
}

function brokenOff({ ambiguous }: HttpRoute): Problem {
  const said =
    "The connection to the service ended before its answer, and nobody knows whether the request was carried out.";
  const next = ambiguous === "retry" ? "Send it again." : "It is not repeated: ask the service's operator.";
  return { name: "service_broke_off", detail: `${said} ${next}` };
}

/** Nobody knows what has happened, and there is no answer to keep but our own. */
async function unknownEnd({ route, attempt }: Work, why: string): Promise<void> {
  if (route.ambiguous === "hold") await attempt.hold(why);
  else if (route.ambiguous === "retry") await attempt.letRetry(why);
  else {
    const { status, text } = problemText(brokenOff(route));
    await attempt.succeed(toHttpResult({ status, headers: ["Content-Type", PROBLEM_TYPE], body: Buffer.from(text) }));
  }
}
