/** An interceptor for NestJS, on Express or Fastify. */
import type { ServerResponse } from "node:http";
import { finished } from "node:stream";
import type { CallHandler, NestInterceptor } from "@nestjs/common";
import { lastValueFrom, Observable, type Subscriber } from "rxjs";
import type { BodyLimits } from "./http/body.ts";
import { attempts, checkGuard, type IdempotencyOptions, type ScopeOf } from "./http/guard.ts";
import { isGuarded, type Reply, reportError, send, sendReply, serveNode } from "./http/node.ts";
import { digestRequest, headOf, type NodeRequest } from "./http/node-request.ts";
import { digestOf } from "./http/request.ts";
import type { Answer } from "./http/stored-answer.ts";
import type { OnceAttempt } from "./once-attempt.ts";
import { stringify } from "./once-json.ts";
import type { Onceward } from "./onceward.ts";

/**
 * The status that the timeout interceptor from the NestJS documentation sends. The handler keeps running after that
 * timeout, so this status never frees a key.
 */
const REQUEST_TIMEOUT = 408;

const NOT_HTTP =
  "idempotencyKey guards only HTTP controllers, so it rejects a mutation with an Idempotency-Key header. Call " +
  "onceward.once in the resolver, and apply the interceptor to the controllers instead of the whole application.";

/** Whether these are the arguments of a GraphQL resolver for a mutation whose HTTP request has a key. */
function isKeyedMutation([, , context, info]: readonly unknown[]): boolean {
  const hasKey = Object(context).req?.headers?.["idempotency-key"] !== undefined;
  return hasKey && Object(info).operation?.operation === "mutation";
}

/**
 * For POST and PATCH requests with an `Idempotency-Key` header, runs the handler once per key and replays its response
 * to retries. It runs after guards, so `scope` can read `request.user`. The stored response is the final one, after
 * serialization and exception filters.
 */
// biome-ignore lint/suspicious/noExplicitAny: NestJS itself types the request as `any`, since guards add fields to it
export function idempotencyKey<Request extends object = any>(
  onceward: Onceward,
  scope: ScopeOf<Request>,
  options: IdempotencyOptions<Request> = {},
): NestInterceptor {
  const guard = { onceward, scope, options };
  checkGuard(guard);
  return {
    intercept(context, next) {
      if (context.getType() !== "http") {
        if (isKeyedMutation(context.getArgs())) throw new Error(NOT_HTTP);
        return next.handle();
      }
      const asked = context.switchToHttp().getRequest<Request>();
      const reply = context.switchToHttp().getResponse<ServerResponse | Reply>();
      const request = rawOf(asked);
      const response = "raw" in reply ? reply.raw : reply;
      if (!isGuarded(request, options)) return next.handle();
      return new Observable((subscriber) => {
        serveNode(guard, {
          asked,
          request,
          response,
          timeoutStatus: REQUEST_TIMEOUT,
          digest: () => digestParsed(asked, response, options),
          headers: () => reply.getHeaders(),
          send: (answer) => respond(reply, answer, subscriber),
          proceed: () => runHandler(request, next, subscriber),
        }).catch((error: unknown) => subscriber.error(error));
      });
    },
  };
}

/** The request's attempt, with `inTx` and `downstreamKeyOf`. Undefined if the request has no key. */
export function attemptOf(request: object): OnceAttempt | undefined {
  return attempts.get(rawOf(request));
}

/** Fastify wraps the `node:http` request; Express extends it. */
function rawOf(request: object): NodeRequest {
  return ("raw" in request ? request.raw : request) as NodeRequest;
}

async function digestParsed(asked: object, response: ServerResponse, limits: BodyLimits): Promise<Uint8Array> {
  const request = rawOf(asked);
  const head = headOf(request);
  const { body, rawBody = body } = asked as NodeRequest;
  if (rawBody instanceof Uint8Array) return digestOf(head, rawBody);
  // The parsed body of a multipart upload lacks the files, so it cannot serve as the fingerprint.
  const text = request.readableDidRead && !/^\s*multipart\//i.test(head.contentType) ? stringify(body) : undefined;
  return text === undefined ? digestRequest(request, response, limits) : digestOf(head, Buffer.from(text));
}

/** Runs the handler to its end, even if NestJS unsubscribes because the client has disconnected. */
async function runHandler(request: NodeRequest, next: CallHandler, subscriber: Subscriber<unknown>): Promise<void> {
  try {
    const value = await lastValueFrom(next.handle(), { defaultValue: undefined });
    if (subscriber.closed) throw new Error("NestJS discarded the handler's result, so there is no response to store");
    subscriber.next(value);
    subscriber.complete();
  } catch (error) {
    if (subscriber.closed) throw error;
    reportError(request, error);
    subscriber.error(error);
  }
}

/**
 * Sends a replay or a rejection directly to the client, so that outer interceptors do not transform it a second time.
 * Those interceptors need a value in order to finish, so this then emits `undefined`, and discards the response that
 * NestJS writes for that value.
 */
function respond(reply: ServerResponse | Reply, answer: Answer, subscriber: Subscriber<unknown>): void {
  if (subscriber.closed) return;
  if ("raw" in reply) sendReply(reply, answer);
  else send(reply, answer);
  const response = "raw" in reply ? reply.raw : reply;
  finished(response, () => {
    const discard = () => response;
    Object.assign(response, { setHeader: discard, removeHeader: discard, writeHead: discard, end: discard });
    subscriber.next(undefined);
    subscriber.complete();
  });
}
