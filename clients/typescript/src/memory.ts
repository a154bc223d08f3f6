/** An in-memory implementation of the idempotency calls, with the sidecar's behavior. */
import { hash, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Address,
  addressKey,
  type BeginOptions,
  type CompleteOptions,
  type Fingerprint,
  type RenewOptions,
} from "./arguments.ts";
import { CAUSE_PREFIX } from "./cause.ts";
import { Checks } from "./checks.ts";
import * as encode from "./encode.ts";
import { OncewardError } from "./errors.ts";
import { ProtobufWriter } from "./gen/protobuf-writer.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { checkAlive, controls, now, type PlannedCrash, takeCrash } from "./memory-controls.ts";
import type { Attempt, BeginOutcome, CompleteOutcome, NotHeld, OncewardRecord, Result } from "./outcomes.ts";
import { hasDefaultWindow, retryWindowOf } from "./rejection.ts";
import { resultOf } from "./result.ts";

/** The sidecar's defaults. */
const LEASE_MS = 30_000;
const DAY_MS = 86_400_000;
const RETENTION_MS = { result: DAY_MS, innerResult: 90 * DAY_MS, tombstone: 7 * DAY_MS, retryable: 30 * DAY_MS };
const RESULT_BYTES_MAX = 256 * 1024;
/** How often a waiting call checks its record, ms. */
const POLL_MS = 5;

interface Stored {
  readonly address: Address;
  readonly createdAt: number;
  /** The same moment on the clock that only `advanceTime` moves. */
  readonly advancedAtCreation: number;
  /** When the latest attempt started. */
  readonly startedAt: number;
  readonly fingerprint: string | undefined;
  readonly owner: string;
  readonly holds: boolean;
  state: "inProgress" | "succeeded" | "failed" | "retryable" | "released" | "deadLettered";
  /** How the attempt completed. Unlike the state, it stays when the record is dead-lettered. */
  completedAs?: CompleteOptions["kind"];
  attempt: Attempt;
  /** The number of attempts that have started, not counting released attempts. */
  attempts: number;
  /** When the lease or the backoff ends. */
  until: number;
  /**
   * The same moment as `until`, on a clock that only `advanceTime` moves. Retention periods are counted from it, so
   * that a test's fake timers do not expire records.
   */
  retainedFrom: number;
  retentionMs: number;
  expiresAfterMs: number;
  /** The crash to simulate at this attempt's Complete. */
  planned: PlannedCrash | undefined;
  result: Result | undefined;
  lastError: string;
}

export type Records = Map<string, Stored>;

export function memoryCalls(records: () => Records): IdempotencyCalls {
  /** Checks the arguments as the real client does, and finds the record. */
  const find = <Options>(check: Encode<Options>, address: Address, options: Options) => {
    const builder = { checks: new Checks(), writer: new ProtobufWriter() };
    builder.writer.begin();
    check(builder, address, options, randomUUID);
    const error = builder.checks.error();
    if (error !== undefined) throw error;
    return lookUp(records(), address);
  };
  return {
    async begin(address, options = {}) {
      const stored = find(encode.encodeBegin, address, options);
      if (options.ordering !== undefined) throw needsSidecar("ordering");
      if (options.resumeOnly) return findOwnAttempt(stored, options);
      const outcome = decideBegin(stored, options);
      if (outcome === undefined) return start(records(), address, options);
      if (outcome.kind !== "inProgress" || !options.waitMs) return outcome;
      await waitForEnd(() => lookUp(records(), address), options);
      return decideBegin(lookUp(records(), address), options) ?? start(records(), address, options);
    },
    complete: async (address, options) => complete(find(encode.encodeComplete, address, options), options),
    async get(address, options = {}) {
      find(encode.encodeGet, address, options);
      if (options.waitMs) await waitForEnd(() => lookUp(records(), address), options);
      const stored = lookUp(records(), address);
      return stored === undefined ? { kind: "notFound" } : { kind: "found", record: recordOf(stored) };
    },
    renew: async (address, options) =>
      ifHeld(find(encode.encodeRenew, address, options), options, (stored) => {
        if (!options.endLease) return { kind: "renewed", leaseMs: extend(stored, options) };
        Object.assign(stored, endingIn(0));
        return { kind: "renewed", leaseMs: 0 };
      }),
    checkpoint: async (address, options) =>
      ifHeld(find(encode.encodeCheckpoint, address, options), options, (stored) => {
        const { name, data = "", step = 0n } = options;
        const saved = stored.attempt.checkpoint;
        const hidesProgress = name.startsWith(CAUSE_PREFIX) && saved?.name.startsWith(CAUSE_PREFIX) === false;
        if (hidesProgress || (step > 0n && step < (saved?.step ?? 0n)))
          return { kind: "stale", leaseMs: leftOf(stored) };
        stored.attempt = {
          ...stored.attempt,
          checkpoint: { name, data: Buffer.from(data), step, savedAt: now() },
        };
        return { kind: "saved", leaseMs: extend(stored, options) };
      }),
    async release(address, options) {
      const stored = find(encode.encodeRelease, address, options);
      if (stored?.state === "released" && stored.attempt.token === options.token) return { kind: "released" };
      return ifHeld(stored, options, (held) => {
        Object.assign(held, { state: "released", attempts: held.attempts - 1, ...endingIn(0) });
        return { kind: "released" };
      });
    },
  };
}

type Encode<Options> = (builder: encode.RequestBuilder, address: Address, options: Options, id: () => string) => void;

export function needsSidecar(feature: string): OncewardError {
  return new OncewardError("INVALID_ARGUMENT", `@onceward/client/testing does not support ${feature}: use a sidecar`);
}

/** Finds a record, and applies the crashes and the advanced time since its last change. */
function lookUp(records: Records, address: Address): Stored | undefined {
  const stored = records.get(addressKey(address));
  if (stored === undefined) return undefined;
  const ageMs = controls.advancedMs - stored.retainedFrom;
  if (mayExpire(stored) && ageMs >= stored.expiresAfterMs) return undefined;
  if (stored.result?.body.length && ageMs >= stored.retentionMs) stored.result = withoutBody(stored.result);
  if (stored.attempt.token <= controls.crashedToken) {
    // Give the record a new token, because the crashed attempt's token is now rejected, and `ask` must be able to
    // complete with the record's token.
    stored.attempt = { ...stored.attempt, token: ++controls.lastToken };
    stored.planned = undefined;
    if (isRunning(stored)) stored.until = now();
  }
  return stored;
}

/** A record whose effect may have run stays until its outcome is known. */
function mayExpire({ state, attempt }: Stored): boolean {
  if (state === "retryable" || state === "released") return !attempt.maybeExecuted;
  return state === "succeeded" || state === "failed";
}

function endingIn(ms: number): Pick<Stored, "until" | "retainedFrom"> {
  return { until: now() + ms, retainedFrom: controls.advancedMs + ms };
}

function findOwnAttempt(stored: Stored | undefined, { attemptId }: BeginOptions): BeginOutcome {
  if (stored?.state !== "inProgress" || stored.attempt.attemptId !== attemptId) {
    return { kind: "unresolved", record: undefined, token: 0n };
  }
  return { kind: "unresolved", record: recordOf(stored), token: stored.attempt.token, ownAttempt: true };
}

/** Undefined if a new attempt may start. */
function decideBegin(stored: Stored | undefined, options: BeginOptions): BeginOutcome | undefined {
  if (stored === undefined || neverExecuted(stored)) return undefined;
  const { state, attempt } = stored;
  const record = recordOf(stored);
  if (differs(stored.fingerprint, digestOf(options.fingerprint))) return { kind: "mismatch", record };
  if (state === "succeeded" || state === "failed") {
    restartRetention(stored, options);
    return { kind: "replay", record };
  }
  const isOwn = attempt.attemptId === options.attemptId;
  if (isRunning(stored)) {
    if (isOwn)
      return { kind: "started", attempt: { ...withoutCause(attempt), takeover: false, resumed: true }, record };
    return { kind: "inProgress", record, retryAfterMs: leftOf(stored), expectedSequence: 0n, streamEpoch: 0n };
  }
  stored.planned = undefined; // the next Complete may come from `ask`, and must not crash
  if (state === "deadLettered" || (options.maxAttempts && stored.attempts >= options.maxAttempts))
    return deadLetter(stored);
  if (state === "inProgress" && (stored.holds || options.lapsePolicy !== "takeOver")) {
    return { kind: "unresolved", record, token: attempt.token, ...(isOwn && { ownAttempt: true }) };
  }
  // Like a retention, the default window ignores a fake clock, whose date is often years from the real one.
  const ageMs = hasDefaultWindow(options) ? controls.advancedMs - stored.advancedAtCreation : now() - stored.createdAt;
  if (stored.attempts > 0 && ageMs > retryWindowOf(options)) return deadLetter(stored);
  return backoffOf(stored) > 0 ? { kind: "backingOff", retryAfterMs: backoffOf(stored) } : undefined;
}

/** A replay restarts the 90 days of a step or an inner call, at most once a week. */
function restartRetention(stored: Stored, options: BeginOptions): void {
  const isPart = encode.PARENT in options || /^[^/]*[^/ ]\//.test(stored.address.operation ?? "");
  const ageMs = controls.advancedMs - stored.retainedFrom;
  const isDue = stored.retentionMs === RETENTION_MS.innerResult && ageMs >= 7 * DAY_MS && ageMs < stored.retentionMs;
  if (isPart && isDue) stored.retainedFrom = controls.advancedMs;
}

function deadLetter(stored: Stored): BeginOutcome {
  if (stored.state !== "deadLettered") Object.assign(stored, { state: "deadLettered", ...endingIn(0) });
  return { kind: "unresolved", record: recordOf(stored), token: stored.attempt.token };
}

/** A missing fingerprint matches any other. */
function differs(stored: string | undefined, given: string | undefined): boolean {
  return stored !== undefined && given !== undefined && stored !== given;
}

function neverExecuted({ state, attempts, attempt }: Stored): boolean {
  return state === "released" && attempts === 0 && !attempt.maybeExecuted;
}

function start(records: Records, address: Address, options: BeginOptions): BeginOutcome {
  const before = lookUp(records, address);
  const fingerprint = digestOf(options.fingerprint);
  const takeover = before?.state === "inProgress";
  const attempt: Attempt = {
    number: (before?.attempts ?? 0) + 1,
    attemptId: options.attemptId || randomUUID(),
    token: ++controls.lastToken,
    leaseMs: options.leaseMs || LEASE_MS,
    takeover,
    resumed: false,
    maybeExecuted: takeover || before?.attempt.maybeExecuted === true,
    unguarded: false,
    checkpoint: differs(before?.fingerprint, fingerprint) ? undefined : before?.attempt.checkpoint,
  };
  const stored: Stored = {
    address,
    createdAt: before?.createdAt ?? now(),
    advancedAtCreation: before?.advancedAtCreation ?? controls.advancedMs,
    startedAt: now(),
    fingerprint: before === undefined || neverExecuted(before) ? fingerprint : before.fingerprint,
    owner: options.owner ?? "",
    holds: options.lapsePolicy !== "takeOver",
    state: "inProgress",
    attempt,
    attempts: attempt.number,
    ...endingIn(attempt.leaseMs),
    retentionMs: options.retentionMs || (encode.PARENT in options ? RETENTION_MS.innerResult : RETENTION_MS.result),
    expiresAfterMs: RETENTION_MS.retryable,
    planned: takeCrash(address.operation),
    result: undefined,
    lastError: before?.lastError ?? "",
  };
  records.set(addressKey(address), stored);
  return { kind: "started", attempt: withoutCause(attempt), record: before && recordOf(stored) };
}

function withoutCause(attempt: Attempt): Attempt {
  return attempt.checkpoint?.name.startsWith(CAUSE_PREFIX) ? { ...attempt, checkpoint: undefined } : attempt;
}

function complete(stored: Stored | undefined, options: CompleteOptions): CompleteOutcome {
  if (stored?.planned !== undefined && options.token === stored.attempt.token) {
    stored.planned.crash.happened = true;
    controls.crashedToken = controls.lastToken;
  }
  checkAlive(options.token);
  if (stored === undefined) return { kind: "notFound" };
  if (options.token !== stored.attempt.token) return { kind: "fenced", record: recordOf(stored) };
  const result = options.kind === "retryable" ? undefined : limited(resultOf(options.result));
  const fields = () => {
    const record = recordOf(stored);
    return {
      record,
      resultOmitted: record.resultOmitted,
      retryAfterMs: record.state === "retryable" ? backoffOf(stored) : 0,
    };
  };
  const { state } = stored;
  if (state === "succeeded" || state === "failed" || (state !== "inProgress" && result === undefined)) {
    const resultDiffers =
      stored.completedAs !== options.kind || JSON.stringify(stored.result) !== JSON.stringify(result);
    return { kind: "alreadyStored", resultDiffers, ...fields() };
  }
  const late = !isRunning(stored);
  const lastError = (options.kind !== "succeeded" && options.error) || stored.lastError;
  const backoffMs = (options.kind === "retryable" && options.retryAfterMs) || 0;
  Object.assign(stored, { state: options.kind, completedAs: options.kind, result, lastError, ...endingIn(backoffMs) });
  if (options.kind !== "retryable") {
    stored.retentionMs = options.retentionMs || stored.retentionMs;
    stored.expiresAfterMs = Math.max(stored.retentionMs, options.tombstoneRetentionMs || RETENTION_MS.tombstone);
  }
  return { kind: "stored", late, restored: false, ...fields() };
}

function limited(result: Result): Result {
  return result.body.length > RESULT_BYTES_MAX ? withoutBody(result) : result;
}

function withoutBody(result: Result): Result {
  return { ...result, body: Buffer.alloc(0), omitted: ["body"] };
}

function ifHeld<const Outcome>(
  stored: Stored | undefined,
  { token }: RenewOptions,
  next: (held: Stored) => Outcome,
): Outcome | NotHeld {
  checkAlive(token);
  if (stored === undefined || token > stored.attempt.token) return { kind: "notFound" };
  if (token < stored.attempt.token) return { kind: "fenced" };
  return stored.state === "inProgress" ? next(stored) : { kind: "finished" };
}

/** Extends the lease, and returns its remaining time. */
function extend(stored: Stored, { leaseMs }: RenewOptions): number {
  Object.assign(stored, endingIn(Math.max(leftOf(stored), leaseMs || stored.attempt.leaseMs)));
  return leftOf(stored);
}

/**
 * The time left of the lease or backoff, ms. It is the smaller value of the two clocks, so that a fake clock that moves
 * back does not extend the lease or backoff.
 */
function leftOf({ until, retainedFrom }: Stored): number {
  return Math.max(0, Math.min(until - now(), retainedFrom - controls.advancedMs));
}

/**
 * The time left of the backoff, ms. A backoff of 1 ms, which is stored after a 429 or after `ask`, counts as 0, because
 * it would never end on a frozen clock.
 */
function backoffOf(stored: Stored): number {
  const leftMs = leftOf(stored);
  return leftMs > 1 ? leftMs : 0;
}

function isRunning(stored: Stored | undefined): boolean {
  return stored?.state === "inProgress" && leftOf(stored) > 0;
}

async function waitForEnd(find: () => Stored | undefined, { waitMs = 0, signal }: BeginOptions): Promise<void> {
  for (let waitedMs = 0; waitedMs < waitMs && isRunning(find()); waitedMs += POLL_MS) {
    await sleep(POLL_MS, undefined, { signal }).catch((cause: unknown) => {
      throw new OncewardError("CANCELLED", "the call was aborted", { reason: "CLIENT_ABORTED", cause });
    });
  }
}

function digestOf(fingerprint: Fingerprint | undefined): string | undefined {
  if (fingerprint === undefined) return undefined;
  if ("digest" in fingerprint) return Buffer.from(fingerprint.digest).toString("hex");
  if ("payload" in fingerprint) return hash("sha256", fingerprint.payload);
  const sorted = (_name: string, value: unknown) =>
    Object(value) !== value || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1)));
  return hash("sha256", JSON.stringify(JSON.parse(fingerprint.json), sorted));
}

function recordOf(stored: Stored): OncewardRecord {
  const { address, state, attempts, result, createdAt, owner, lastError, attempt } = stored;
  const { namespace, operation = "", stream = "", key } = address;
  const isLapsed = state === "inProgress" && !isRunning(stored);
  const isFinished = state === "succeeded" || state === "failed";
  return {
    address: { namespace: namespace || "default", operation, stream, key },
    state: isLapsed ? "unknown" : state === "released" ? "retryable" : state,
    attempts,
    result: result && { ...result, body: Buffer.from(result.body) },
    resultOmitted: result?.omitted.includes("body") === true,
    createdAt,
    updatedAt: state === "deadLettered" || isFinished ? stored.until : stored.startedAt,
    finishedAt: isFinished ? stored.until : undefined,
    expiresAt: undefined,
    leaseUntil: state === "inProgress" ? stored.until : undefined,
    owner,
    checkpoint: isFinished ? undefined : attempt.checkpoint,
    lastError,
    duplicates: 0,
    traceparent: "",
    ...(!isFinished && attempt.maybeExecuted && { maybeExecuted: true }),
  };
}
