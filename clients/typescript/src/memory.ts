/** Decides the calls about an effect as a sidecar does, in memory. Records never expire. */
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
import { Checks } from "./checks.ts";
import * as encode from "./encode.ts";
import { OncewardError } from "./errors.ts";
import { ProtobufWriter } from "./gen/protobuf-writer.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import type { Attempt, BeginOutcome, CompleteOutcome, NotHeld, OncewardRecord, Result } from "./outcomes.ts";
import { resultOf } from "./result.ts";

/** The sidecar's defaults. */
const LEASE_MS = 30_000;
const RESULT_BYTES_MAX = 256 * 1024;
/** How often a waiting call checks its record, ms. */
const POLL_MS = 5;

interface Stored {
  readonly address: Address;
  readonly createdAt: number;
  readonly fingerprint: string | undefined;
  readonly owner: string;
  readonly holds: boolean;
  state: "inProgress" | "succeeded" | "failed" | "retryable" | "released" | "deadLettered";
  attempt: Attempt;
  /** Released attempts do not count. */
  attempts: number;
  /** When the lease or the backoff ends, by `Date.now()`, which a test's fake timers can move. */
  until: number;
  result: Result | undefined;
  lastError: string;
}

export type Records = Map<string, Stored>;

let lastToken = 0n;

export function memoryCalls(records: () => Records): IdempotencyCalls {
  /** Checks the arguments as the real client does, and finds the record. */
  const find = <Options>(check: Encode<Options>, address: Address, options: Options) => {
    const builder = { checks: new Checks(), writer: new ProtobufWriter() };
    builder.writer.begin();
    check(builder, address, options, randomUUID);
    const error = builder.checks.error();
    if (error !== undefined) throw error;
    return records().get(addressKey(address));
  };
  return {
    async begin(address, options = {}) {
      const stored = find(encode.encodeBegin, address, options);
      if (options.ordering !== undefined) throw needsSidecar("ordering");
      const outcome = decideBegin(stored, options);
      if (outcome === undefined) return start(records(), address, options);
      if (outcome.kind !== "inProgress" || !options.waitMs) return outcome;
      await waitForEnd(() => records().get(addressKey(address)), options);
      return decideBegin(records().get(addressKey(address)), options) ?? start(records(), address, options);
    },
    complete: async (address, options) => complete(find(encode.encodeComplete, address, options), options),
    async get(address, options = {}) {
      find(encode.encodeGet, address, options);
      if (options.waitMs) await waitForEnd(() => records().get(addressKey(address)), options);
      const stored = records().get(addressKey(address));
      return stored === undefined ? { kind: "notFound" } : { kind: "found", record: recordOf(stored) };
    },
    renew: async (address, options) =>
      ifHeld(find(encode.encodeRenew, address, options), options, (stored) => {
        if (!options.endLease) return { kind: "renewed", leaseMs: extend(stored, options) };
        stored.until = Math.min(stored.until, Date.now());
        return { kind: "renewed", leaseMs: 0 };
      }),
    checkpoint: async (address, options) =>
      ifHeld(find(encode.encodeCheckpoint, address, options), options, (stored) => {
        const { name, data = "", step = 0n } = options;
        if (step > 0n && step < (stored.attempt.checkpoint?.step ?? 0n))
          return { kind: "stale", leaseMs: leftOf(stored) };
        stored.attempt = {
          ...stored.attempt,
          checkpoint: { name, data: Buffer.from(data), step, savedAt: Date.now() },
        };
        return { kind: "saved", leaseMs: extend(stored, options) };
      }),
    async release(address, options) {
      const stored = find(encode.encodeRelease, address, options);
      if (stored?.state === "released" && stored.attempt.token === options.token) return { kind: "released" };
      return ifHeld(stored, options, (held) => {
        Object.assign(held, { state: "released", attempts: held.attempts - 1, until: Date.now() });
        return { kind: "released" };
      });
    },
  };
}

type Encode<Options> = (builder: encode.RequestBuilder, address: Address, options: Options, id: () => string) => void;

export function needsSidecar(feature: string): OncewardError {
  return new OncewardError("INVALID_ARGUMENT", `@onceward/client/testing does not support ${feature}: use a sidecar`);
}

/** Undefined if a new attempt may start. */
function decideBegin(stored: Stored | undefined, options: BeginOptions): BeginOutcome | undefined {
  if (stored === undefined || neverExecuted(stored)) return undefined;
  const { state, attempt } = stored;
  const record = recordOf(stored);
  if (differs(stored.fingerprint, digestOf(options.fingerprint))) return { kind: "mismatch", record };
  if (state === "succeeded" || state === "failed") return { kind: "replay", record };
  const isOwn = attempt.attemptId === options.attemptId;
  if (isRunning(stored)) {
    if (isOwn) return { kind: "started", attempt: { ...attempt, takeover: false, resumed: true }, record };
    return { kind: "inProgress", record, retryAfterMs: leftOf(stored), expectedSequence: 0n, streamEpoch: 0n };
  }
  if (state === "deadLettered" || (options.maxAttempts && stored.attempts >= options.maxAttempts))
    return deadLetter(stored);
  if (state === "inProgress" && (stored.holds || options.lapsePolicy === "hold")) {
    return { kind: "unresolved", record, token: attempt.token, ...(isOwn && { ownAttempt: true }) };
  }
  const isLate = options.retryWindowMs && stored.attempts > 0 && Date.now() - stored.createdAt > options.retryWindowMs;
  if (isLate) return deadLetter(stored);
  return leftOf(stored) > 0 ? { kind: "backingOff", retryAfterMs: leftOf(stored) } : undefined;
}

function deadLetter(stored: Stored): BeginOutcome {
  if (stored.state !== "deadLettered") Object.assign(stored, { state: "deadLettered", until: Date.now() });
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
  const before = records.get(addressKey(address));
  const fingerprint = digestOf(options.fingerprint);
  const takeover = before?.state === "inProgress";
  const attempt: Attempt = {
    number: (before?.attempts ?? 0) + 1,
    attemptId: options.attemptId || randomUUID(),
    token: ++lastToken,
    leaseMs: options.leaseMs || LEASE_MS,
    takeover,
    resumed: false,
    maybeExecuted: takeover || before?.attempt.maybeExecuted === true,
    unguarded: false,
    checkpoint: differs(before?.fingerprint, fingerprint) ? undefined : before?.attempt.checkpoint,
  };
  const stored: Stored = {
    address,
    createdAt: before?.createdAt ?? Date.now(),
    fingerprint: before === undefined || neverExecuted(before) ? fingerprint : before.fingerprint,
    owner: options.owner ?? "",
    holds: options.lapsePolicy === "hold",
    state: "inProgress",
    attempt,
    attempts: attempt.number,
    until: Date.now() + attempt.leaseMs,
    result: undefined,
    lastError: before?.lastError ?? "",
  };
  records.set(addressKey(address), stored);
  return { kind: "started", attempt, record: before && recordOf(stored) };
}

function complete(stored: Stored | undefined, options: CompleteOptions): CompleteOutcome {
  if (stored === undefined) return { kind: "notFound" };
  if (options.token !== stored.attempt.token) return { kind: "fenced", record: recordOf(stored) };
  const result = options.kind === "retryable" ? undefined : limited(resultOf(options.result));
  const fields = () => {
    const record = recordOf(stored);
    return {
      record,
      resultOmitted: record.resultOmitted,
      retryAfterMs: record.state === "retryable" ? leftOf(stored) : 0,
    };
  };
  const { state } = stored;
  if (state === "succeeded" || state === "failed" || (state !== "inProgress" && result === undefined)) {
    const resultDiffers = state !== options.kind || JSON.stringify(stored.result) !== JSON.stringify(result);
    return { kind: "alreadyStored", resultDiffers, ...fields() };
  }
  const late = !isRunning(stored);
  const lastError = (options.kind !== "succeeded" && options.error) || stored.lastError;
  const until = Date.now() + ((options.kind === "retryable" && options.retryAfterMs) || 0);
  Object.assign(stored, { state: options.kind, result, lastError, until });
  return { kind: "stored", late, restored: false, ...fields() };
}

function limited(result: Result): Result {
  return result.body.length > RESULT_BYTES_MAX ? { ...result, body: Buffer.alloc(0), omitted: ["body"] } : result;
}

function ifHeld<const Outcome>(
  stored: Stored | undefined,
  { token }: RenewOptions,
  next: (held: Stored) => Outcome,
): Outcome | NotHeld {
  if (stored === undefined || token > stored.attempt.token) return { kind: "notFound" };
  if (token < stored.attempt.token) return { kind: "fenced" };
  return stored.state === "inProgress" ? next(stored) : { kind: "finished" };
}

/** Returns what is then left of the lease. */
function extend(stored: Stored, { leaseMs }: RenewOptions): number {
  stored.until = Math.max(stored.until, Date.now() + (leaseMs || stored.attempt.leaseMs));
  return leftOf(stored);
}

function leftOf({ until }: Stored): number {
  return Math.max(0, until - Date.now());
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
    updatedAt: state === "deadLettered" ? stored.until : undefined,
    finishedAt: isFinished ? stored.until : undefined,
    expiresAt: undefined,
    leaseUntil: state === "inProgress" ? stored.until : undefined,
    owner,
    checkpoint: isFinished ? undefined : attempt.checkpoint,
    lastError,
    duplicates: 0,
    traceparent: "",
  };
}
