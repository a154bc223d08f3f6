/** A plugin for Fastify. */
import type { FastifyPluginCallback, FastifyRequest } from "fastify";
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, reportError, sendReply, serveNode } from "./http/node.ts";
import { digestRequest, suspendReaders } from "./http/node-request.ts";
import type { Answer } from "./http/stored-answer.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

/**
 * Makes a plugin for POST and PATCH requests with a header `Idempotency-Key`, in the context where it is registered:
 * the handler of a route runs once for each key, and later requests get its answer. Others pass. After an answer of
 * 401, 408, 425 or 429 the next request runs it, so answer so only if nothing has happened.
 *
 * The scope is asked for after the body is parsed, by a hook `preHandler`. Register the plugin after those that say who
 * is asking.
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

/** Fastify keeps the hooks of a plugin to its own routes unless it says this. */
const FOR_ALL_ROUTES = { [Symbol.for("skip-override")]: true, [Symbol.for("fastify.display-name")]: "onceward" };

/**
 * The attempt that a handler runs for, with `firstTime`, `inTx` and `downstreamKey`. Undefined where there is no key.
 */
export function attemptOf(request: FastifyRequest): OnceAttempt | undefined {
  return attempts.get(request.raw);
}
