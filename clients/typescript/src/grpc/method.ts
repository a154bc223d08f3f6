/** A guarded gRPC method: the arguments of its `once` call, and how its response is stored. */
import { createHash } from "node:crypto";
import { inspect } from "node:util";
import { type MethodDefinition, status } from "@grpc/grpc-js";
import type { ResultInput } from "../arguments.ts";
import { Retryable } from "../effect-errors.ts";
import type { OnceOptions } from "../once.ts";
import { isTemporary, NotRun } from "../once-errors.ts";
import { failedRows, hasInnerError } from "../parts.ts";
import type { RunResult } from "../run.ts";
import { fromStatusBytes, STATUS_TYPE, type Status, toStatusBytes } from "./status.ts";

/** The options of a guarded method. The options of `once` apply to every call. */
export interface MethodOptions<Request> extends Omit<OnceOptions, "ask" | "fingerprint" | "signal"> {
  /**
   * What happens when the handler returns an error that leaves its outcome unknown, such as `INTERNAL`. `hold` blocks
   * the key until an operator resolves it; it is the default, and the safe choice for payments. `store` replays the
   * error. `retry` lets a retry run the handler again.
   */
  readonly ambiguous?: "hold" | "store" | "retry" | undefined;
  /** Codes that the method sends only if nothing has happened, so a retry runs the handler again. Default: none. */
  readonly retryOn?: readonly status[] | undefined;
  /** Returns the fingerprint of a request, as for `once`. Default: the whole request. */
  readonly fingerprint?: ((request: Request) => unknown) | undefined;
  /**
   * The full name of the response message, such as `pay.v1.Receipt`. A service in another language needs it to replay
   * the response. Default: the name from `@grpc/proto-loader`; other definitions provide none.
   */
  readonly responseType?: string | undefined;
}

/** A method that `keyIn` returns. Its message types are erased, so that different methods fit in one list. */
export interface GuardedMethod {
  readonly definition: MethodDefinition<unknown, unknown>;
  /** Extracts the idempotency key from a request. */
  readonly keyOf: (request: unknown) => string;
  readonly options: MethodOptions<unknown>;
}

/** A handler's response: a message or an error. */
export type Answer = { readonly message: unknown } | { readonly failure: Parameters<typeof toStatusBytes>[0] };

/** Rejects a call that cannot be guarded. */
export class BadCall extends Error {
  readonly status: Pick<Status, "code" | "details">;

  constructor(details: string) {
    super(details);
    this.status = { code: status.INVALID_ARGUMENT, details };
  }
}

/** Checks `retryOn` for callers without type checking. @throws {TypeError} */
export function checkCodes(codes: unknown = []): void {
  const isError = (code: unknown) => typeof code === "number" && code !== status.OK && code in status;
  if (Array.isArray(codes) && codes.every(isError)) return;
  throw new TypeError(`retryOn must list error codes, such as status.RESOURCE_EXHAUSTED, but is ${inspect(codes)}`);
}

/** The maximum length of an idempotency key, in bytes: the sidecar's limit of 512, minus the scope prefix. */
const KEY_BYTES_MAX = 479;

/** Returns the arguments of `once` for a call. @throws {BadCall} */
export function onceOf({ definition, keyOf, options }: GuardedMethod, request: unknown, scope: string | undefined) {
  const key = keyOf(request);
  if (!key || !scope) throw new BadCall("the call needs an idempotency key and a client identity");
  const length = Buffer.byteLength(key);
  if (length > KEY_BYTES_MAX) {
    throw new BadCall(`the idempotency key has ${length} bytes, and may have ${KEY_BYTES_MAX}: use a hash of it`);
  }
  const { ambiguous: _, responseType: __, retryOn: ___, fingerprint = wholeRequestOf(definition), ...once } = options;
  const owner = createHash("sha256").update(scope).digest("hex").slice(0, 32); // the scope may be a credential
  return {
    operation: definition.path.slice(1),
    key: `${owner}:${key}`,
    options: { ...once, fingerprint: fingerprint(request) },
  };
}

function wholeRequestOf(definition: MethodDefinition<unknown, unknown>) {
  return (request: unknown) => definition.requestSerialize(withSortedKeys(request));
}

/**
 * Sorts the entries of protobuf maps by key, because they arrive in any order. This also sorts the fields of messages,
 * which is harmless: their order in the object does not affect the serialized bytes.
 */
function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (value === null || typeof value !== "object" || Object.getPrototypeOf(value) !== Object.prototype) return value;
  const members = Object.entries(value).map(([name, member]) => [name, withSortedKeys(member)] as const);
  return Object.fromEntries(members.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The metadata entry of a result that holds the full name of the stored message. */
const TYPE = "message";
const CONTENT_TYPE = "application/protobuf";

/** These codes invite a retry, so they cannot be stored. They do not prove that nothing has happened. */
const TEMPORARY_CODES: ReadonlySet<unknown> = new Set([
  status.UNAUTHENTICATED,
  status.ABORTED,
  status.RESOURCE_EXHAUSTED,
]);
/** These codes leave the handler's outcome unknown. */
const AMBIGUOUS_CODES: ReadonlySet<unknown> = new Set([
  status.CANCELLED,
  status.UNKNOWN,
  status.DEADLINE_EXCEEDED,
  status.INTERNAL,
  status.UNAVAILABLE,
  status.DATA_LOSS,
]);

/**
 * Converts a response to the result to store. Throws `Retryable` if the handler may run again, or another error if its
 * outcome is unknown.
 */
export function judged({ definition, options }: GuardedMethod, answer: Answer): ResultInput {
  const { ambiguous = "hold", responseType, retryOn } = options;
  if ("message" in answer) {
    const metadata = responseType === undefined ? {} : { [TYPE]: responseType };
    return { body: definition.responseSerialize(answer.message), contentType: CONTENT_TYPE, metadata };
  }
  const { code = status.UNKNOWN, details, metadata } = answer.failure;
  const codeName = String(status[code ?? status.UNKNOWN]);
  const failed = details || `the handler ended with ${codeName}`;
  // If the error's metadata has a content type, the handler forwarded the error of a gRPC call that it made. The status
  // code then describes that call, and says nothing about what else the handler has done.
  const isCopied = Boolean(metadata?.get("content-type").length);
  const isListed = retryOn?.includes(code ?? status.UNKNOWN) === true;
  // Never store a status that a retry might not get. That is also the case if a database transaction has failed, or if
  // a `once` inside the handler has failed with a temporary outcome, such as `inProgress`.
  const isDoubtful = isCopied || TEMPORARY_CODES.has(code) || failedRows().size > 0;
  const mayChange = hasInnerError(isTemporary) || isListed || (isDoubtful && !AMBIGUOUS_CODES.has(code));
  if ((isListed && !isCopied) || ((mayChange || AMBIGUOUS_CODES.has(code)) && ambiguous === "retry")) {
    throw new Retryable(failed, { retryAfterMs: 1 });
  }
  if (mayChange || (AMBIGUOUS_CODES.has(code) && ambiguous === "hold")) throw heldError(failed, codeName);
  return { body: toStatusBytes(answer.failure), contentType: CONTENT_TYPE, metadata: { [TYPE]: STATUS_TYPE } };
}

/** Creates an error that leaves the outcome unknown. Its `name` is saved in the record, to tell operators why. */
function heldError(message: string, name: string): Error {
  return Object.assign(new Error(message), { name });
}

export function isFailure({ metadata }: ResultInput): boolean {
  return metadata?.[TYPE] === STATUS_TYPE;
}

/** Decodes a stored response. @throws {NotRun} if its body was not stored, or is of another type. */
export function repeated(
  { definition, options }: GuardedMethod,
  { result, resultOmitted }: RunResult,
): { readonly message: unknown } | { readonly failure: Status } {
  const { [TYPE]: type } = result.metadata;
  const isOtherType = type !== undefined && type !== (options.responseType ?? type);
  if (resultOmitted || (isOtherType && type !== STATUS_TYPE)) throw new NotRun("resultGone");
  try {
    if (type === STATUS_TYPE) return { failure: fromStatusBytes(result.body) };
    return { message: definition.responseDeserialize(result.body) };
  } catch (cause) {
    throw new NotRun("resultGone", { cause });
  }
}
