/** The way of one delivery: read, verify, look up, hand to the service, answer. In this order, and never otherwise. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { httpCallerOf } from "../../server/http/rpc-caller.ts";
import type { BeginResult, GuardedAttempt } from "../../service/attempt.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { WebhookResult } from "../../telemetry/webhook-counters.ts";
import { type BodyMemory, readGuardedBody } from "../http/body.ts";
import { forward } from "../http/forward.ts";
import { endToEnd, without } from "../http/headers.ts";
import { type Problem, sendProblem } from "../http/problem.ts";
import type { ServiceAnswer } from "../http/send.ts";
import type { Upstream } from "../http/upstream.ts";
import { deliver, isOfPayload, servicePath, wasTaken } from "./deliver.ts";
import { readEvent, type WebhookEvent } from "./event.ts";
import { refusalProblem, type WebhookRefusal } from "./refusals.ts";
import type { Delivery } from "./schemes.ts";
import type { SecretFiles } from "./secrets.ts";
import { beginInTurn, isTie, type StreamWaiters } from "./turn.ts";
import { type Verification, verifyDelivery } from "./verify.ts";

interface Intake {
  readonly deps: ServiceDeps;
  readonly upstream: Upstream;
  /** Where bodies take their room. */
  readonly memory: BodyMemory;
  readonly waiters: StreamWaiters;
  readonly secrets: SecretFiles;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly webhook: WebhookSettings;
}

interface Read extends Exchange {
  readonly body: Buffer;
}

/** When a sender may come again, ms, where nobody knows what it waits for. */
const POSTPONED_MS = 10_000;
const OWN_LENGTH: ReadonlySet<string> = new Set(["content-length", "trailer"]);

/** Answers a delivery and counts what became of it. Never rejects. */
export async function takeDelivery(intake: Intake, exchange: Exchange): Promise<void> {
  const { deps, memory } = intake;
  const { request, response, webhook } = exchange;
  const limits = { max: deps.settings.http.body_max, memory, onPiece: () => {} };
  const body = await readGuardedBody(request, response, limits);
  if (body === undefined) return;
  if ("name" in body) {
    sendProblem(response, body);
    deps.webhooks.count(webhook.path, body.name === "body_too_long" ? "too_long" : "unavailable");
    return;
  }
  try {
    deps.webhooks.count(webhook.path, await answer(intake, { ...exchange, body }));
  } catch (error) {
    deps.logger.error({ err: error, webhook: webhook.path }, "a webhook could not be taken");
    deps.webhooks.count(webhook.path, "unavailable");
    postpone(response, { name: "busy", detail: "The webhook could not be taken: the sidecar's log says why." });
  } finally {
    memory.free(body.length);
  }
}

async function answer(intake: Intake, read: Read): Promise<WebhookResult> {
  const { deps, upstream, waiters } = intake;
  const { request, response, webhook, body } = read;
  const delivery = { headers: request.headers, body };
  const verified = verify(intake, webhook, delivery);
  if (verified.kind !== "genuine") return refuse(deps, read, verified);
  const event = readEvent(webhook, delivery, verified.id);
  if (event.kind === "no_event") {
    const { status } = await forward(request, response, upstream, {
      path: servicePath(webhook, request.url ?? ""),
      body,
    });
    return status === undefined ? "failed" : "unrecorded";
  }
  if (event.kind !== "event") return refuse(deps, read, event);
  const caller = httpCallerOf({ request, response }, { timeoutMs: undefined, stopping: deps.stopping });
  const begun = await beginInTurn(deps, { webhook, event, waiters }, caller);
  if ("error" in begun) {
    const detail = "The store of what was taken gives no answer, so nothing was passed on.";
    postpone(response, { name: "store_unavailable", detail, retryAfterMs: begun.error.retryAfterMs });
    return "unavailable";
  }
  if (begun.attempt === undefined) return answerWithoutService(deps, read, { event, begun });
  try {
    return await passOn(upstream, read, begun.attempt);
  } finally {
    if (event.place !== undefined) waiters.wake(event.place.stream);
  }
}

function verify({ deps, secrets }: Intake, webhook: WebhookSettings, delivery: Delivery): Verification {
  const now = deps.clock.now();
  const verified = verifyDelivery({ ...webhook, secrets: secrets.secretsOf(webhook) }, delivery, now);
  const newer = verified.kind === "wrong_signature" ? secrets.newerOf(webhook) : undefined;
  return newer === undefined ? verified : verifyDelivery({ ...webhook, secrets: newer }, delivery, now);
}

async function passOn(upstream: Upstream, read: Read, attempt: GuardedAttempt): Promise<WebhookResult> {
  const { request, response, webhook, body } = read;
  const said = await deliver(upstream, { request, body, webhook, attempt });
  if (said === undefined) {
    const detail = "The service behind this address gave no answer: look whether it runs.";
    sendProblem(response, { name: "service_unreachable", detail, retryAfterMs: POSTPONED_MS });
    return "failed";
  }
  sendAnswer(response, said);
  return wasTaken(said) ? "taken" : "failed";
}

interface Unstarted {
  readonly event: WebhookEvent;
  readonly begun: Extract<BeginResult, { response: unknown }>;
}

/** The service has had the event, has a newer one, or gets it later. */
function answerWithoutService(deps: ServiceDeps, read: Read, { event, begun }: Unstarted): WebhookResult {
  const { response, webhook, body } = read;
  const { outcome, record, retryAfterMs = 0 } = begun.response;
  if (outcome === "REPLAY") {
    const isSame = webhook.scheme !== "standard" || isOfPayload(record?.result?.metadata, body);
    if (!isSame) return refuse(deps, read, { kind: "id_reused" });
    sendNote(response, "The service has taken this event before.");
    return "duplicate";
  }
  if (outcome === "STALE" && !isTie(webhook, event, begun)) {
    sendNote(response, "The service has taken a newer event about the same: this one was left out.");
    return "stale";
  }
  const detail =
    outcome === "UNRESOLVED"
      ? `An operator has to say whether the service has taken it: onceward resolve ${event.key} -o ${webhook.path}.`
      : outcome === "GAP"
        ? "An earlier event about the same has to come first: deliver this one again."
        : "An earlier delivery is not over yet: deliver this one again.";
  postpone(response, { name: "webhook_postponed", detail, retryAfterMs: Number(retryAfterMs) || POSTPONED_MS });
  return "postponed";
}

function refuse(deps: ServiceDeps, { response, webhook }: Exchange, refusal: WebhookRefusal): WebhookResult {
  const problem = refusalProblem(refusal, webhook);
  deps.logger.info({ webhook: webhook.path, result: refusal.kind, detail: problem.detail }, "a webhook was refused");
  sendProblem(response, problem);
  return refusal.kind;
}

function postpone(response: ServerResponse, problem: Problem): void {
  sendProblem(response, { ...problem, retryAfterMs: problem.retryAfterMs ?? POSTPONED_MS });
}

/** Says that all is well, in words for whoever reads the sender's log. */
function sendNote(response: ServerResponse, text: string): void {
  if (response.closed) return;
  const headers = { "content-type": "text/plain; charset=utf-8", "idempotent-replayed": "true" };
  response.writeHead(200, headers).end(`${text}\n`);
}

function sendAnswer(response: ServerResponse, { status, headers, body }: ServiceAnswer): void {
  if (response.closed) return;
  const length = status === 204 || status === 304 ? [] : ["Content-Length", String(body.length)];
  response.sendDate = false;
  response.writeHead(status, [...without(endToEnd(headers), OWN_LENGTH), ...length]).end(body);
}
