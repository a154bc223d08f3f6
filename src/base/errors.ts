import { truncateUtf8 } from "./text.ts";

/**
 * All errors: failures, and mistakes of callers. Whatever the protocol expects is an outcome, not an error. The list is
 * closed, so an unknown code does not compile, and `docs/reference/errors.md` is generated from it.
 */
export const ERRORS = {
  INVALID_ARGUMENT: {
    status: "INVALID_ARGUMENT",
    meaning: "One or more fields are missing, malformed, out of range or contradictory. Nothing was changed.",
    remedy: "Fix every field listed in `BadRequest`, then retry.",
  },
  UNAUTHENTICATED: {
    status: "UNAUTHENTICATED",
    meaning: "The token or client certificate is missing, invalid or not in the access file. Nothing was changed.",
    remedy: "Fix the credential as the message says. Retry a Complete until it is accepted: its effect has run.",
  },
  PERMISSION_DENIED: {
    status: "PERMISSION_DENIED",
    meaning: "The caller's role does not allow the call, or the namespace is not granted. Nothing was changed.",
    remedy: "Run `onceward whoami` to see what is granted. Change the caller's entry in the access file.",
  },
  STORE_UNAVAILABLE: {
    status: "UNAVAILABLE",
    meaning:
      "The store, or the shard that holds this address, did not respond or rejected the call. " +
      "Whether the call took effect is unknown.",
    remedy:
      "After the `RetryInfo` delay, retry with the same arguments, including `attempt_id`. If the store rejected " +
      "the call, the message gives the fix and `refusal` in `ErrorInfo` gives its error code, such as `OOM`.",
  },
  SHARD_TABLE_CHANGED: {
    status: "UNAVAILABLE",
    meaning:
      "The shard belongs to a different set of shards than this sidecar's configuration, or `onceward copy` has " +
      "moved it or is still filling it. Nothing was changed.",
    remedy:
      "Give every sidecar the same ONCEWARD_STORE shard names, and the same version of onceward. After a copy, " +
      "use its target.",
  },
  RECORD_TOO_NEW: {
    status: "UNAVAILABLE",
    meaning: "The record was written by a newer version of onceward, and this one cannot use it. Nothing was changed.",
    remedy: "Update this sidecar, or retry through one that is up to date.",
  },
  KEY_MISSING: {
    status: "UNAVAILABLE",
    meaning:
      "The stored result, checkpoint or event is encrypted with a key that this sidecar lacks. Do not run the effect.",
    remedy:
      "Add the key whose id the message names to ONCEWARD_ENCRYPTION_KEYS, restart the sidecar, and retry. " +
      "See [the procedure](encryption.md#a-key-is-missing).",
  },
  STORE_DAMAGED: {
    status: "INTERNAL",
    meaning: "The stored record cannot be read: it is corrupt or was written by another version. Nothing was changed.",
    remedy:
      "Check at the target whether the effect happened. Forget deletes the record, and lets the effect run again. " +
      "See [the procedure](../runbook.md#a-record-is-corrupt).",
  },
  OVERLOADED: {
    status: "RESOURCE_EXHAUSTED",
    meaning:
      "New calls arrive faster than the sidecar serves them, it has too many calls in flight, or unread responses " +
      "fill its response memory. Nothing was changed.",
    remedy: "Retry after the `RetryInfo` delay. Reduce concurrency and read every response.",
  },
  INBOX_FULL: {
    status: "RESOURCE_EXHAUSTED",
    meaning: "The source's backlog is at its limit, or the store is low on memory or disk space. Nothing was stored.",
    remedy:
      "Retry after the `RetryInfo` delay. Fix the failing target that `onceward inbox status` shows, or raise the " +
      "limit that the message names.",
  },
  RESPONSE_TOO_LARGE: {
    status: "RESOURCE_EXHAUSTED",
    meaning: "The item was executed, but its response would make the batch exceed the message size limit.",
    remedy: "Retry the item outside a batch, with the same arguments and the `attempt_id` from `ErrorInfo`.",
  },
  SHUTTING_DOWN: {
    status: "UNAVAILABLE",
    meaning:
      "The sidecar is shutting down, and rejected this call or closed this stream. Session calls without a " +
      "response were not accepted, and a KeepAlive's lease is no longer renewed.",
    remedy:
      "Reconnect, and resend the calls with the same arguments, including `attempt_id`. Resume a KeepAlive " +
      "before the last reported validity expires.",
  },
  INTERNAL: {
    status: "INTERNAL",
    meaning: "A bug in onceward. The cause is logged with the request id.",
    remedy: "Report it with the request id.",
  },
} as const satisfies Record<string, { status: string; meaning: string; remedy: string }>;

export type ErrorCode = keyof typeof ERRORS;

/** One problem of a request: the path of the field in the message, and what the field must be. */
export interface Violation {
  readonly field: string;
  readonly problem: string;
}

interface Details {
  readonly cause?: unknown;
  readonly violations?: readonly Violation[];
  /** Name of the shard concerned. */
  readonly shard?: string | undefined;
  /** How long to wait before calling again, ms. */
  readonly retryAfterMs?: number | undefined;
  /** The code with which the store's server refused the call, such as OOM. */
  readonly refusal?: string | undefined;
  /** The nonce for repeating the call, if the server has chosen it. */
  readonly attemptId?: string | undefined;
  /** The store is reachable and may know the effect, so `fail_open` must not run it unguarded. */
  readonly neverFailOpen?: boolean;
  /** The store has certainly not written this call: it was not sent, or was rejected before its write. */
  readonly isNotStored?: boolean;
}

/** The only error class. `cause` is logged, but never sent to a caller. */
export class OncewardError extends Error {
  readonly code: ErrorCode;
  readonly violations: readonly Violation[];
  readonly shard: string | undefined;
  readonly retryAfterMs: number | undefined;
  readonly refusal: string | undefined;
  readonly attemptId: string | undefined;
  readonly neverFailOpen: boolean;
  readonly isNotStored: boolean;

  constructor(code: ErrorCode, message: string, details: Details = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = "OncewardError";
    this.code = code;
    this.violations = details.violations ?? [];
    this.shard = details.shard;
    this.retryAfterMs = details.retryAfterMs;
    this.refusal = details.refusal || undefined;
    this.attemptId = details.attemptId;
    this.neverFailOpen = details.neverFailOpen ?? false;
    this.isNotStored = details.isNotStored ?? false;
  }

  /** A copy with `isNotStored`, because calls that were stored may share this error. */
  asNotStored(): OncewardError {
    return new OncewardError(this.code, this.message, { ...this, cause: this.cause, isNotStored: true });
  }

  asNeverFailOpen(): OncewardError {
    return new OncewardError(this.code, this.message, { ...this, cause: this.cause, neverFailOpen: true });
  }
}

/**
 * Most bytes that the texts of one error take in its trailers, as they are encoded. Together with all other trailers
 * they stay under 8 KiB. Some clients refuse an answer with more, and many others break the connection with all its
 * calls.
 */
export const TRAILER_TEXT_BYTES_MAX = 6.5 * 1024;
/** Longest path of a field in bytes. It may end in a name chosen by the caller. */
const FIELD_BYTES_MAX = 64;
/** Bytes of the lengths and tags around a violation's two texts. */
const VIOLATION_BYTES = 8;

/** Bytes that a text takes in the trailers: once percent-encoded in the message, and once in the details. */
export function trailerBytes(text: string): number {
  return encodeURI(text.toWellFormed()).length + base64Bytes(Buffer.byteLength(text));
}

function base64Bytes(bytes: number): number {
  return Math.ceil((bytes * 4) / 3);
}

/** Makes the error for invalid fields. It names as many violations as fit in the trailers. */
export function invalidArgument(all: readonly Violation[]): OncewardError {
  const violations: Violation[] = [];
  const texts: string[] = [];
  let bytesLeft = TRAILER_TEXT_BYTES_MAX;
  for (const { field, problem } of all) {
    const violation = { field: truncateUtf8(field, FIELD_BYTES_MAX), problem };
    const text = `${violation.field}: ${problem}`;
    bytesLeft -= trailerBytes(`${text}; `) + base64Bytes(Buffer.byteLength(text) + VIOLATION_BYTES);
    if (bytesLeft < 0) break;
    violations.push(violation);
    texts.push(text);
  }
  return new OncewardError("INVALID_ARGUMENT", texts.join("; "), { violations });
}
