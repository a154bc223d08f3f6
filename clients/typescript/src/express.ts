/** A middleware for Express, connect and `node:http`. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, reportError, send, serveNode } from "./http/node.ts";
import { digestRequest, suspendReaders } from "./http/node-request.ts";
import type { Answer } from "./http/stored-answer.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

/**
 * Returns a middleware for POST and PATCH requests with an `Idempotency-Key` header. The handlers after it run once per
 * key, and retries get the stored response. Other requests pass through. Authenticate and limit rates before this
 * middleware, because a 401, 408, 425 or 429 leaves the outcome unknown unless `retryOn` lists it.
 *
 * With `node:http`, pass the handler as `next`.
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
      // With `node:http`, `next` is the handler itself and has no error parameter. `next(error)` would then run the
      // handler without the duplicate check, so throw instead.
      if (isHandled || next.length === 0) throw error;
      next(error);
    }
  };
}

/** The request's attempt, with `inTx` and `downstreamKeyOf`. Undefined if the request has no key. */
export function attemptOf(request: IncomingMessage): OnceAttempt | undefined {
  return attempts.get(request);
}

/**
 * An Express error handler that reports a thrown error to `idempotencyKey`, and passes the error on. Without it, only
 * the status decides, even after a provider's error, `Retryable` or `Fatal`. Always add it, after the routes and before
 * your own error handlers.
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

/** Keeps the raw body if a parser runs before `idempotencyKey`: `express.json({ verify: keepBody })`. */
export function keepBody(request: IncomingMessage, _response: ServerResponse, body: Buffer): void {
  Object.assign(request, { rawBody: body });
}
