/** A wrapper for handlers that take a `Request` and return a `Response`. */
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, serveWeb } from "./http/web.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

type Wrapper<Scoped> = <Asked extends Scoped, Rest extends unknown[]>(
  handler: (request: Asked, ...rest: Rest) => Promise<Response> | Response,
) => (request: Asked, ...rest: Rest) => Promise<Response>;

/**
 * Returns a function that wraps a handler. For POST and PATCH requests with an `Idempotency-Key` header, the handler
 * runs once per key, and retries get its response. Replays skip the handler, so `scope` must authenticate the request.
 */
export function idempotencyKey<Scoped extends Request = Request>(
  onceward: Onceward,
  scope: ScopeOf<Scoped>,
  options: IdempotencyOptions<Scoped> = {},
): Wrapper<Scoped> {
  const guard = { onceward, scope, options };
  checkGuard(guard);
  return (handler) =>
    async (request, ...rest) => {
      if (!isGuarded(request, options)) return handler(request, ...rest);
      const proceed = async () => ({ response: await handler(request, ...rest) });
      return serveWeb(guard, { asked: request, request, proceed });
    };
}

/** The request's attempt, with `inTx` and `downstreamKeyOf`. Undefined if the request has no key. */
export function attemptOf(request: Request): OnceAttempt | undefined {
  return attempts.get(request);
}
