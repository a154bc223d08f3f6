/** A middleware for Express, connect and `node:http`. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, reportError, send, serveNode } from "./http/node.ts";
import { digestRequest, suspendReaders } from "./http/node-request.ts";
import type { Answer } from "./http/stored-answer.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

/**
 * Makes a middleware for POST and PATCH requests with a header `Idempotency-Key`: what stands behind it runs once for
 * each key, and later requests get its answer. Others pass. After an answer of 401, 408, 425 or 429 the next request
 * runs it, so answer so only if nothing has happened.
 *
 * With `node:http` call it with the handler in place of `next`.
 */
export function idempotencyKey<Request extends IncomingMessage>(
  onceward: Onceward,
  scope: ScopeOf<Request>,
  options: IdempotencyOptions<Request> = {},
) {
  checkGuard({ onceward, scope, options });
  return async (request: Request, response: ServerResponse, next: (error?: unknown) => unknown): Promise<void> => {
    if (!isGuarded(request, options)) {
      await next();
      return;
    }
    let isHandled = false;
    const resumeReaders = suspendReaders(request);
    const exchange = {
      asked: request,
      request,
      response,
      digest: () => digestRequest(request, response, options),
      headers: () => response.getHeaders(),
      send: (answer: Answer) => send(response, answer),
      proceed() {
        isHandled = true;
        resumeReaders();
        return next();
      },
    };
    try {
      await serveNode({ onceward, scope, options }, exchange);
    } catch (error) {
      // A handler in place of `next` takes no error, and would run unguarded.
      if (isHandled || next.length === 0) throw error;
      next(error);
    }
  };
}

/**
 * The attempt that a handler runs for, with `firstTime`, `inTx` and `downstreamKey`. Undefined where there is no key.
 */
export function attemptOf(request: IncomingMessage): OnceAttempt | undefined {
  return attempts.get(request);
}

/**
 * An Express error handler that lets `idempotencyKey` see a thrown `Retryable` or `Fatal`, and passes the error on. Add
 * it after the routes and before your own error handlers: `app.use(idempotencyErrors)`.
 */
export function idempotencyErrors(
  error: unknown,
  request: IncomingMessage,
  _response: ServerResponse,
  next: (error: unknown) => void,
): void {
  reportError(request, error);
  next(error);
}

/** Keeps the bytes of a body that is parsed before it is guarded: `express.json({ verify: keepBody })`. */
export function keepBody(request: IncomingMessage, _response: ServerResponse, body: Buffer): void {
  Object.assign(request, { rawBody: body });
}
