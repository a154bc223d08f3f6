/** Lets a request with a key reach the service once, and answers those that repeat it. */
import { hash } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import { policiesOf } from "../../config/settings.ts";
import { bytesIn } from "../../service/answer-bytes.ts";
import { beginAttempt } from "../../service/attempt.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { BodyMemory, readGuardedBody } from "../http/body.ts";
import { forward } from "../http/forward.ts";
import { valuesOf } from "../http/headers.ts";
import type { Problem } from "../http/problem.ts";
import type { Upstream } from "../http/upstream.ts";
import { httpCaller } from "./caller.ts";
import { carryOut, type Exchange, type ServiceTools } from "./carry-out.ts";
import { jsonFingerprint, RequestDigest, targetOf } from "./fingerprint.ts";
import { TokenVerifier } from "./jwt.ts";
import { keyInBody, keyInHeader } from "./key.ts";
import { NOT_KEPT, problemOf, problemOfError, refuse } from "./refusals.ts";
import { operationOf } from "./route.ts";
import { readScope } from "./scope.ts";
import { replayAnswer } from "./stored-answer.ts";

/**
 * Longest lease of an attempt, ms. Where a request's fate is unknown its key is held when the lease is over, and until
 * then others are told that it is still being worked on.
 */
const LEASE_MS_MAX = 10_000;
/** Bytes of the scope's hash in a record's key, as in the middlewares of the clients. */
const SCOPE_BYTES = 16;

interface GuardTools extends ServiceTools {
  readonly memory: BodyMemory;
  readonly verifier: TokenVerifier;
}

type Guard = (request: IncomingMessage, response: ServerResponse, route: HttpRoute) => void;

export function openGuard(deps: ServiceDeps, upstream: Upstream): Guard {
  const { body_memory: memory, jwks } = deps.settings.http;
  const tools = { deps, upstream, memory: new BodyMemory(memory), verifier: new TokenVerifier(jwks) };
  return (request, response, route) => {
    const exchange = { request, response, answers: deps.http };
    const served = serveRoute(tools, exchange, route).catch((error: unknown) => {
      deps.logger.error({ err: error }, "a guarded request failed");
      refuse(exchange, { name: "not_guarded", detail: "The request failed here: ask the service's operator." }, route);
    });
    upstream.hold(served);
  };
}

async function serveRoute(tools: GuardTools, exchange: Exchange, route: HttpRoute): Promise<void> {
  const { request, response } = exchange;
  const isInHeader = route.key.kind === "header";
  const key = isInHeader ? keyInHeader(valuesOf(request.rawHeaders, route.key.names[0] ?? ""), route.key) : undefined;
  if (isInHeader && key === undefined && !route.required) {
    await forward(request, response, tools.upstream);
    return;
  }
  if (isInHeader && key === undefined) return refuse(exchange, keyMissing(route), route);
  if (typeof key === "object") return refuse(exchange, key, route);
  const scope = scopeOf(tools, request, route);
  if (typeof scope === "object" && isInHeader) return refuse(exchange, scope, route);
  const digest = new RequestDigest(request);
  const { memory } = tools;
  const limits = { max: tools.deps.settings.http.body_max, memory, onPiece: (piece: Buffer) => digest.update(piece) };
  const body = await readGuardedBody(request, response, limits);
  if (body === undefined) return;
  if (!Buffer.isBuffer(body)) return refuse(exchange, body, route);
  try {
    const found = key ?? keyInBody(body.toString(), route.key);
    if (typeof found === "object") refuse(exchange, found, route);
    else if (found === undefined && route.required) refuse(exchange, keyMissing(route), route);
    else if (found === undefined) await forward(request, response, tools.upstream, { body });
    else if (typeof scope === "object") refuse(exchange, scope, route);
    else {
      const fingerprint = route.preset === "acp" ? jsonFingerprint(request, body) : digest.fingerprint();
      await serveOnce(tools, exchange, {
        route,
        body,
        fingerprint,
        key: addressKey(request, { route, scope, key: found }),
      });
    }
  } finally {
    memory.free(body.length);
  }
}

function keyMissing({ key: { kind, names } }: HttpRoute): Problem {
  const where = kind === "header" ? `header ${names[0]}` : `member /${names.join("/")} in its body`;
  return { name: "key_missing", detail: `The request needs a ${where}: a UUID, the same for each try.` };
}

function scopeOf({ deps, verifier }: GuardTools, request: IncomingMessage, route: HttpRoute): string | Problem {
  const nowS = Math.floor(deps.clock.now() / 1000);
  return readScope(request, route.scope ?? deps.settings.http_scope, { verifier, nowS });
}

interface NamedKey {
  readonly route: HttpRoute;
  readonly scope: string;
  readonly key: string;
}

/** The scope may be a credential, and is only there as a hash. */
function addressKey({ url }: IncomingMessage, { route, scope, key }: NamedKey): string {
  const path = route.preset === "acp" ? `\n${targetOf(url).split("?", 1)[0]}` : ""; // there a key is of one path
  const digest = hash("sha256", scope + path);
  return `${digest.slice(0, 2 * SCOPE_BYTES)}:${key}`;
}

interface GuardedRequest {
  readonly route: HttpRoute;
  readonly key: string;
  readonly body: Buffer;
  readonly fingerprint: ReturnType<typeof jsonFingerprint>;
}

async function serveOnce(tools: GuardTools, exchange: Exchange, guarded: GuardedRequest): Promise<void> {
  const { deps } = tools;
  const { http_namespace: namespace } = deps.settings;
  const { request } = exchange;
  const { route, key, body, fingerprint } = guarded;
  const address = { namespace, operation: operationOf(route, request.method), stream: "", key };
  const caller = httpCaller(exchange, deps.stopping);
  const lapsePolicy = route.ambiguous === "retry" ? "TAKE_OVER" : "HOLD";
  const leaseMs = Math.min(policiesOf(deps.settings, namespace).lease, LEASE_MS_MAX);
  const begun = await beginAttempt(deps, { address, fingerprint, lapsePolicy, waitMs: route.wait, leaseMs }, caller);
  if ("error" in begun) refuse(exchange, problemOfError(begun.error), route);
  else if (begun.attempt !== undefined) await carryOut(tools, exchange, { route, body, attempt: begun.attempt });
  else await repeat(deps, exchange, { route, begun: begun.response });
}

interface Repeated {
  readonly route: HttpRoute;
  readonly begun: BeginResponse;
}

async function repeat(deps: ServiceDeps, exchange: Exchange, { route, begun }: Repeated): Promise<void> {
  const { request, response, answers } = exchange;
  if (begun.outcome !== "REPLAY" || !begun.record) return refuse(exchange, problemOf(begun), route);
  const bytes = bytesIn(begun, deps.answers);
  if (bytes > 0 && !response.closed) {
    deps.answers.hold(bytes);
    response.once("close", () => deps.answers.free(bytes));
  }
  if (await replayAnswer(request, response, begun.record)) answers.count("replayed");
  else refuse(exchange, NOT_KEPT, route);
}
