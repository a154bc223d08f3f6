/** A plugin for Fastify. */
import type { FastifyPluginCallback, FastifyRequest } from "fastify";
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, reportError, sendReply, serveNode } from "./http/node.ts";
import { digestRequest, suspendReaders } from "./http/node-request.ts";
import type { Answer } from "./http/stored-answer.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

/**
 * Returns a plugin for POST and PATCH requests with an `Idempotency-Key` header, in the context that registers it. A
 * route's handler runs once per key, and retries get the stored response. Other requests pass through. A 401, 408, 425
 * or 429 leaves the outcome unknown, unless `retryOn` lists it.
 *
 * `scope` is called in a `preHandler` hook, after the body is parsed. Register the plugin after authentication.
 */
export function idempotencyKey(
  onceward: Onceward,
  scope: ScopeOf<FastifyRequest>,
  options: IdempotencyOptions<FastifyRequest> = {},
): FastifyPluginCallback {
  const guard = { onceward, scope, options };
  checkGuard(guard);
  const plugin: FastifyPluginCallback = (app, _options, done) => {
    app.addHook("preParsing", async ({ raw }, reply) => {
      if (!isGuarded(raw, options) || options.fingerprint !== undefined) return;
      const resumeReaders = suspendReaders(raw);
      await digestRequest(raw, reply.raw, options);
      resumeReaders();
    });
    app.addHook("onError", async ({ raw }, _reply, error) => reportError(raw, error));
    app.addHook("preHandler", (request, reply, next) => {
      if (!isGuarded(request.raw, options)) {
        next();
        return;
      }
      const exchange = {
        asked: request,
        request: request.raw,
        response: reply.raw,
        digest: () => digestRequest(request.raw, reply.raw, options),
        headers: () => reply.getHeaders(),
        send: (answer: Answer) => sendReply(reply, answer),
        proceed: () => next(),
      };
      serveNode(guard, exchange).catch(next);
    });
    done();
  };
  return Object.assign(plugin, FOR_ALL_ROUTES);
}

/** Without `skip-override`, Fastify applies a plugin's hooks only to the plugin's own routes. */
const FOR_ALL_ROUTES = { [Symbol.for("skip-override")]: true, [Symbol.for("fastify.display-name")]: "onceward" };

/** The request's attempt, with `inTx` and `downstreamKeyOf`. Undefined if the request has no key. */
export function attemptOf(request: FastifyRequest): OnceAttempt | undefined {
  return attempts.get(request.raw);
}
