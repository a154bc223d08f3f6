/** An interceptor for servers of `@grpc/grpc-js`. */
import { type Metadata, type MethodDefinition, ServerInterceptingCall, type ServerInterceptor } from "@grpc/grpc-js";
import { attemptAt, GuardedCall, type ScopeOf } from "./grpc/guarded-call.ts";
import { responseTypeOf } from "./grpc/message-type.ts";
import { checkCodes, type GuardedMethod, type MethodOptions } from "./grpc/method.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import type { Onceward } from "./onceward.ts";

/**
 * Returns an interceptor for the listed unary methods. A handler runs once per key, and retries get the stored
 * response. Other methods pass through. `UNAUTHENTICATED`, `ABORTED` and `RESOURCE_EXHAUSTED` leave the outcome
 * unknown, unless the method's `retryOn` lists them.
 */
export function idempotencyKey(
  onceward: Onceward,
  scope: ScopeOf,
  methods: readonly GuardedMethod[],
): ServerInterceptor {
  if (typeof scope !== "function") {
    throw new TypeError("idempotencyKey needs a scope function that returns the key's owner, such as the user id");
  }
  const byPath = new Map(methods.map((method) => [method.definition.path, method]));
  return ({ path }, call) => {
    const method = byPath.get(path);
    if (method === undefined) return new ServerInterceptingCall(call);
    return new GuardedCall({ onceward, scope }, method, call).held;
  };
}

/** Describes a method for {@link idempotencyKey} to guard. `keyOf` returns the idempotency key of a request. */
export function keyIn<Request, Response>(
  definition: MethodDefinition<Request, Response>,
  keyOf: (request: Request) => string,
  options: MethodOptions<Request> = {},
): GuardedMethod {
  if (definition.requestStream || definition.responseStream) {
    throw new TypeError(`${definition.path} is a stream: only unary methods can be replayed`);
  }
  checkCodes(options.retryOn);
  const responseType = options.responseType ?? responseTypeOf(definition);
  const method = { definition, keyOf, options: { ...options, responseType } };
  return method as unknown as GuardedMethod; // keyOf only receives requests of this definition
}

/** The call's attempt, with `inTx` and `downstreamKeyOf`. Undefined if the call is not guarded. */
export function attemptOf({ metadata }: { readonly metadata: Metadata }): OnceAttempt | undefined {
  return attemptAt(metadata);
}
