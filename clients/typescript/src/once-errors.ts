/** What `once` throws besides the effect's own error. */

import { OncewardError } from "./errors.ts";
import type { BeginOutcome, CompleteOutcome } from "./outcomes.ts";
import { isPassing } from "./retry.ts";
import { RunError } from "./run.ts";
import { brand } from "./shared.ts";

/** Why an effect did not run, and has no result to give. */
export type NotRunOutcome =
  /** Another attempt of the same key is running. */
  | "inProgress"
  /** The last attempt was `Retryable`, and its pause is not over. */
  | "backingOff"
  /** The key was used for another request. */
  | "mismatch"
  /** The effect may have happened, and an operator has to find out: see `onceward resolve`. */
  | "unresolved"
  /** It has failed for good before. */
  | "failed"
  /** It has happened, and its result was not kept or is no JSON. */
  | "resultGone"
  /** Its stream is past this place; an earlier place has to come first; the place belongs to another key. */
  | "stale"
  | "gap"
  | "conflict"
  /** The call is wrong; the message says what to mend. */
  | "refused"
  /** The sidecar rejected the credential, or the role or namespace is not granted. */
  | "denied"
  /** The sidecar could not answer in time, or the caller has left. */
  | "noAnswer"
  /** This version of the client does not know what the sidecar said. */
  | "unknown";

/** Why the result of an effect that ran is not the one that later callers get. */
export type NotStoredOutcome =
  /** Another attempt took over, so that the effect may have happened twice. */
  | "fenced"
  /** The record is gone. */
  | "notFound"
  /** Another result had been stored before. */
  | "differs"
  /** The result is no JSON, or the sidecar refuses it. */
  | "refused"
  | "denied"
  | "noAnswer"
  | "unknown";

const EXPLANATIONS: Readonly<Record<NotRunOutcome | NotStoredOutcome, string>> = {
  inProgress: "another attempt is running",
  backingOff: "the backoff after the last attempt has not expired",
  mismatch: "the key was already used for a different request",
  unresolved: "the outcome of an earlier attempt is unknown; check it, then run onceward resolve",
  failed: "an earlier attempt failed permanently",
  resultGone: "it already succeeded, but its result is not available",
  stale: "the stream is already past this sequence number",
  gap: "an earlier sequence number of the stream must be processed first",
  conflict: "its sequence number belongs to another key",
  refused: "the call is invalid",
  denied: "the sidecar denied access",
  noAnswer: "the sidecar did not respond",
  unknown: "the sidecar returned an outcome that this client does not recognize; upgrade the client",
  fenced: "another attempt took over, and the effect may have happened twice",
  notFound: "its record no longer exists",
  differs: "a different result was already stored",
};

interface NotRunDetails extends ErrorOptions {
  readonly retryAfterMs?: number | undefined;
}

/** This call did not run the effect, and has no result to replay. An earlier call may have run it. */
export class NotRun extends Error {
  readonly outcome: NotRunOutcome;
  /** When to try again, ms. Undefined = there is no telling, or it does not help. */
  readonly retryAfterMs: number | undefined;

  constructor(outcome: NotRunOutcome, { cause, retryAfterMs }: NotRunDetails = {}) {
    const later = retryAfterMs ? `; try again in ${retryAfterMs} ms` : "";
    const again = outcome === "resultGone" || outcome === "unresolved" ? " again" : "";
    super(`the effect was not run${again}: ${EXPLANATIONS[outcome]}${later}${textOf(cause)}`, causeOf(cause));
    this.name = "NotRun";
    this.outcome = outcome;
    this.retryAfterMs = retryAfterMs || undefined;
  }
}
brand(NotRun, "NotRun");

/** The effect's row in the database was written for a request with another fingerprint. */
export class RowMismatch extends NotRun {
  constructor() {
    super("mismatch", { cause: "its row in onceward_effects has another fingerprint" });
  }
}

const FINAL: ReadonlySet<NotRunOutcome> = new Set(["mismatch", "failed", "resultGone", "stale", "conflict", "refused"]);

/** Whether the error is a `NotRun` that a later call may not get. */
export function isTemporary(error: unknown): boolean {
  return error instanceof NotRun && !FINAL.has(error.outcome);
}

/** The effect ran, and its result is not what later callers get. */
export class NotStored extends Error {
  readonly outcome: NotStoredOutcome;
  /** What the effect returned. */
  readonly result: unknown;

  constructor(outcome: NotStoredOutcome, { cause, result }: ErrorOptions & { readonly result: unknown }) {
    const why = `${EXPLANATIONS[outcome]}${textOf(cause)}`;
    super(`the effect has run, but its result was not stored: ${why}`, causeOf(cause));
    this.name = "NotStored";
    this.outcome = outcome;
    this.result = result;
  }
}
brand(NotStored, "NotStored");

function causeOf(cause: unknown): ErrorOptions | undefined {
  return cause === undefined ? undefined : { cause };
}

function textOf(cause: unknown): string {
  if (cause === undefined) return "";
  return `: ${cause instanceof Error ? cause.message : cause}`;
}

/** What an error of `run` means where the effect did not run. */
export function notRun(error: unknown): NotRun {
  if (error instanceof NotRun) return error;
  if (error instanceof RunError && error.outcome !== undefined) return ofBegin(error.outcome as BeginOutcome);
  const retryAfterMs = error instanceof OncewardError ? error.retryAfterMs : undefined;
  return new NotRun(outcomeOfError(error), { cause: error, retryAfterMs });
}

function ofBegin(outcome: BeginOutcome): NotRun {
  const kind = outcome.kind === "replay" ? "failed" : outcome.kind;
  const why = "record" in outcome && outcome.record?.lastError ? { cause: outcome.record.lastError } : {};
  const retryAfterMs = "retryAfterMs" in outcome ? outcome.retryAfterMs : undefined;
  return new NotRun(kind === "started" ? "unknown" : kind, { ...why, retryAfterMs });
}

/** What an error of `run` means where the effect ran and returned `result`. */
export function notStored(error: unknown, result: unknown): NotStored {
  const { outcome, cause = error } = error instanceof RunError ? error : {};
  if (outcome === undefined) return new NotStored(outcomeOfError(cause), { cause, result });
  return new NotStored(ofComplete(outcome as CompleteOutcome), { result });
}

function ofComplete({ kind }: CompleteOutcome): NotStoredOutcome {
  if (kind === "alreadyStored") return "differs";
  return kind === "fenced" || kind === "notFound" ? kind : "unknown";
}

/** `refused`: the call itself was wrong, so that making it again does not help. */
function outcomeOfError(error: unknown): "refused" | "denied" | "noAnswer" {
  if (!(error instanceof OncewardError)) return "noAnswer";
  if (error.code === "UNAUTHENTICATED" || error.code === "PERMISSION_DENIED") return "denied";
  const tooLarge = error.code === "RESOURCE_EXHAUSTED" && error.reason === undefined && !isPassing(error);
  return error.code === "INVALID_ARGUMENT" || tooLarge ? "refused" : "noAnswer";
}
