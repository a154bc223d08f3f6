/** A method whose calls are guarded: what a call asks for, and what is stored of its answer. */
import { createHash } from "node:crypto";
import { type MethodDefinition, status } from "@grpc/grpc-js";
import type { ResultInput } from "../arguments.ts";
import { Retryable } from "../effect-errors.ts";
import { failedRows, hasInnerError } from "../inner-runs.ts";
import type { OnceOptions } from "../once.ts";
import { isTemporary, NotRun } from "../once-errors.ts";
import type { RunResult } from "../run.ts";
import { fromStatusBytes, STATUS_TYPE, type Status, toStatusBytes } from "./status.ts";

/** Besides these, the options of `once` hold for every call. */
export interface MethodOptions<Request> extends Omit<OnceOptions, "ask" | "fingerprint" | "signal"> {
  /**
   * What becomes of a call whose handler ends with an error after which nobody knows whether its effect has happened,
   * such as `INTERNAL`. `hold`, the default and right for money, keeps it from running again until an operator has
   * looked; `store` repeats the error; `retry` lets the next call run the handler.
   */
  readonly ambiguous?: "hold" | "store" | "retry" | undefined;
  /** What the call asks for, as for `once`. Left out = the whole request. */
  readonly fingerprint?: ((request: Request) => unknown) | undefined;
  /**
   * The full name of the message that is answered, such as `pay.v1.Receipt`. A service in another language needs it to
   * repeat the answer. Left out = what `@grpc/proto-loader` says, which other definitions do not.
   */
  readonly responseType?: string | undefined;
}

/** Methods of any messages stand in one list, so these have no types here. */
export interface GuardedMethod {
  readonly definition: MethodDefinition<unknown, unknown>;
  /** Finds the idempotency key in a request. */
  readonly keyOf: (request: unknown) => string;
  readonly options: MethodOptions<unknown>;
}

/** What a handler answers: a message, or an error. */
export type Answer = { readonly message: unknown } | { readonly failure: Parameters<typeof toStatusBytes>[0] };

/** An answer to a call that cannot be guarded. */
export class BadCall extends Error {
  readonly status: Pick<Status, "code" | "details">;

  constructor(details: string) {
    super(details);
    this.status = { code: status.INVALID_ARGUMENT, details };
  }
}

/** Longest idempotency key, bytes: what a record's key may have, 512, without the scope before it. */
const KEY_BYTES_MAX = 479;

/** What `once` is asked for a call. @throws {BadCall} */
export function onceOf({ definition, keyOf, options }: GuardedMethod, request: unknown, scope: string | undefined) {
  const key = keyOf(request);
  if (!key || !scope) throw new BadCall("the call needs an idempotency key and a client identity");
  const length = Buffer.byteLength(key);
  if (length > KEY_BYTES_MAX) {
    throw new BadCall(`the idempotency key has ${length} bytes, and may have ${KEY_BYTES_MAX}: use a hash of it`);
  }
  const { ambiguous: _, responseType: __, fingerprint = wholeOf(definition), ...once } = options;
  const owner = createHash("sha256").update(scope).digest("hex").slice(0, 32); // it may be a credential
  return {
    operation: definition.path.slice(1),
    key: `${owner}:${key}`,
    options: { ...once, fingerprint: fingerprint(request) },
  };
}

function wholeOf(definition: MethodDefinition<unknown, unknown>) {
  return (request: unknown) => definition.requestSerialize(inOrder(request));
}

/** Entries of a map come in any order, and are written in that of their keys. The order of fields does not matter. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (value === null || typeof value !== "object" || Object.getPrototypeOf(value) !== Object.prototype) return value;
  const members = Object.entries(value).map(([name, member]) => [name, inOrder(member)] as const);
  return Object.fromEntries(members.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** What the full name of the stored message is called in the metadata of a result. */
const TYPE = "message";
const CONTENT_TYPE = "application/protobuf";

/** After these the next call runs the handler: whoever ends so says that nothing has happened. */
const NOTHING_HAPPENED: ReadonlySet<unknown> = new Set([
  status.UNAUTHENTICATED,
  status.ABORTED,
  status.RESOURCE_EXHAUSTED,
]);
const NOBODY_KNOWS: ReadonlySet<unknown> = new Set([
  status.CANCELLED,
  status.UNKNOWN,
  status.DEADLINE_EXCEEDED,
  status.INTERNAL,
  status.UNAVAILABLE,
  status.DATA_LOSS,
]);

/** What is stored of an answer. @throws where it is not the last word. */
export function judged({ definition, options }: GuardedMethod, answer: Answer): ResultInput {
  const { ambiguous = "hold", responseType } = options;
  if ("message" in answer) {
    const metadata = responseType === undefined ? {} : { [TYPE]: responseType };
    return { body: definition.responseSerialize(answer.message), contentType: CONTENT_TYPE, metadata };
  }
  const { code = status.UNKNOWN, details } = answer.failure;
  const failed = details || `the handler ended with ${status[code ?? status.UNKNOWN]}`;
  // The status may only reflect a database failure, or an inner `once` that has to wait, so it is never stored.
  const mayChange = hasInnerError(isTemporary) || (!NOBODY_KNOWS.has(code) && failedRows().size > 0);
  if (NOTHING_HAPPENED.has(code) || ((mayChange || NOBODY_KNOWS.has(code)) && ambiguous === "retry")) {
    throw new Retryable(failed, { retryAfterMs: 1 });
  }
  if (mayChange || (NOBODY_KNOWS.has(code) && ambiguous === "hold")) throw new Error(failed);
  return { body: toStatusBytes(answer.failure), contentType: CONTENT_TYPE, metadata: { [TYPE]: STATUS_TYPE } };
}

export function isFailure({ metadata }: ResultInput): boolean {
  return metadata?.[TYPE] === STATUS_TYPE;
}

/** What a handler answered before. @throws {NotRun} where that was not kept, or is of another type. */
export function repeated(
  { definition, options }: GuardedMethod,
  { result, resultOmitted }: RunResult,
): { readonly message: unknown } | { readonly failure: Status } {
  const { [TYPE]: type } = result.metadata;
  const isOther = type !== undefined && type !== (options.responseType ?? type);
  if (resultOmitted || (isOther && type !== STATUS_TYPE)) throw new NotRun("resultGone");
  try {
    if (type === STATUS_TYPE) return { failure: fromStatusBytes(result.body) };
    return { message: definition.responseDeserialize(result.body) };
  } catch (cause) {
    throw new NotRun("resultGone", { cause });
  }
}
