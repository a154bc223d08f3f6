/** How callers retry, per operation, since the process started. Memory is bounded. */
import { monotonicMs } from "../../base/clock.ts";
import type { RecordAddress } from "../../domain/address.ts";
import type { BeginOutcome } from "../../domain/begin.ts";
import type { CompleteCommand, CompleteOutcome } from "../../domain/complete.ts";
import type { FinishedRecord, RunningRecord } from "../../domain/record.ts";
import { Histogram } from "../histogram.ts";
import { AnomalyDetector } from "./anomalies.ts";
import { type CallerCounts, hashText } from "./callers.ts";
import { RETRY_METRICS } from "./metrics.ts";
import type { RetriedOperation } from "./retry-tracker.ts";

/** Further operations are counted together, as {@link OTHER}. */
const OPERATIONS_MAX = 200;
const OTHER = "(other)";
/** A duplicate is late once this share of a retention has passed. */
const LATE_SHARE = 0.8;
/** Places for the time before which a record should not be retried. A prime, because tokens are timestamps. */
const WAIT_SLOTS = 4093;
/** The start of the keys of the guard and the middlewares: the hash of the scope, and the number of a redirect. */
const SCOPE = /^[0-9a-f]{32}(\.\d)?:/;
const SCOPE_LENGTH = 32;

export class OperationCounts implements RetriedOperation {
  readonly namespace: string;
  readonly operation: string;
  readonly delays = new Histogram(RETRY_METRICS.duplicateDelay.bounds);
  begins = 0;
  starts = 0;
  replays = 0;
  duplicates = 0;
  retriesSucceeded = 0;
  retriesFailed = 0;
  lateForResult = 0;
  lateForTombstone = 0;

  constructor(namespace: string, operation: string) {
    this.namespace = namespace;
    this.operation = operation;
  }
}

export class RetryAnalytics {
  readonly detector: AnomalyDetector;
  readonly #operations = new Map<string, OperationCounts>();
  #last: OperationCounts | undefined;
  /** Pairs of a record's token and the time that its last duplicate was told to wait for. */
  #waits: Float64Array | undefined;

  constructor(now: () => number = monotonicMs) {
    this.detector = new AnomalyDetector(now);
  }

  operations(): OperationCounts[] {
    return [...this.#operations.values()];
  }

  /** Counts an attempt of the inbox. It follows its own schedule, so it is no caller that could be abnormal. */
  delivery(address: RecordAddress, { resumed }: Extract<BeginOutcome, { kind: "started" }>): void {
    const operation = this.#operationOf(address);
    operation.begins++;
    if (!resumed) operation.starts++;
  }

  /** `name` identifies the caller unless the key has a scope. */
  begin(address: RecordAddress, outcome: BeginOutcome, name: string, retryAfterMs: number): void {
    const operation = this.#operationOf(address);
    const caller = this.detector.countsOf(operation, scopeOf(address.key) ?? name);
    operation.begins++;
    caller.begins++;
    if ("streamEpoch" in outcome) return;
    if (outcome.kind === "started") {
      if (outcome.resumed) return;
      operation.starts++;
      if (outcome.record.attempts === 1) this.#countKey(caller, outcome.record);
      return;
    }
    const { record, now } = outcome;
    operation.duplicates++;
    operation.delays.observe(now - record.createdAt);
    if (outcome.kind === "replay") countReplay(operation, outcome.record, now);
    else if (retryAfterMs > 0) {
      // A caller that polls no sooner than it was told to follows the protocol, however long the attempt takes.
      if (!this.#isEarly(record.token, now, retryAfterMs)) return;
      caller.early++;
    }
    if (outcome.kind === "mismatch") caller.mismatches++;
    else caller.duplicates++;
    const nth = this.detector.repeats.add(hashText(hashText(caller.salt, address.stream) ^ -1, address.key));
    // Access to a finding is checked by its namespace, so one that covers several namespaces names no key.
    caller.addRepeat(nth, operation.namespace === OTHER ? undefined : address);
  }

  /** @param name the credential's; undefined for the sidecar itself, whose failures are those of a target */
  complete(address: RecordAddress, outcome: CompleteOutcome, command: CompleteCommand, name: string | undefined): void {
    if (outcome.kind !== "stored") return;
    const operation = this.#operationOf(address);
    const hasFailed = command.kind !== "succeeded" || isHttpError(command);
    const callerName = scopeOf(address.key) ?? (name === undefined ? undefined : outcome.record.owner || name);
    if (callerName !== undefined) {
      const caller = this.detector.countsOf(operation, callerName);
      caller.completions++;
      if (hasFailed) caller.failures++;
    }
    if (outcome.record.attempts <= 1) return;
    if (hasFailed) operation.retriesFailed++;
    else operation.retriesSucceeded++;
  }

  #countKey(caller: CallerCounts, { fingerprint }: RunningRecord): void {
    caller.keys++;
    // All events of a webhook's subscription share that fingerprint.
    if (fingerprint === undefined || fingerprint.algorithm === "subscription") return;
    let hash = caller.salt;
    // A caller's own digests may share a prefix.
    for (let index = 0; index < fingerprint.digest.length; index++) {
      hash = Math.imul(hash ^ (fingerprint.digest[index] ?? 0), 0x01000193);
    }
    caller.addFingerprint(hash >> 1);
    caller.addRequestKey(this.detector.requests.add(hash));
  }

  #operationOf({ namespace, operation }: RetriedOperation): OperationCounts {
    if (this.#last?.operation === operation && this.#last.namespace === namespace) return this.#last;
    // A namespace has no spaces.
    const id = `${namespace} ${operation}`;
    const isOther = this.#operations.size >= OPERATIONS_MAX && !this.#operations.has(id);
    this.#last = this.#operations.get(isOther ? OTHER : id);
    if (this.#last !== undefined) return this.#last;
    this.#last = isOther ? new OperationCounts(OTHER, OTHER) : new OperationCounts(namespace, operation);
    this.#operations.set(isOther ? OTHER : id, this.#last);
    return this.#last;
  }

  #isEarly(token: bigint, now: number, retryAfterMs: number): boolean {
    this.#waits ??= new Float64Array(2 * WAIT_SLOTS);
    const id = Number(token);
    const at = 2 * (id % WAIT_SLOTS);
    const isEarly = this.#waits[at] === id && now < (this.#waits[at + 1] ?? 0);
    this.#waits[at] = id;
    this.#waits[at + 1] = now + retryAfterMs;
    return isEarly;
  }
}

function scopeOf(key: string): string | undefined {
  const separator = key.length > SCOPE_LENGTH ? key[SCOPE_LENGTH] : "";
  return (separator === ":" || separator === ".") && SCOPE.test(key) ? key.slice(0, SCOPE_LENGTH) : undefined;
}

function countReplay(operation: OperationCounts, { finishedAt, resultUntil, expiresAt }: FinishedRecord, now: number) {
  operation.replays++;
  const age = now - finishedAt;
  if (age > LATE_SHARE * (expiresAt - finishedAt)) operation.lateForTombstone++;
  else if (age > LATE_SHARE * (resultUntil - finishedAt)) operation.lateForResult++;
}

/** The guard and the middlewares store a response such as 402 as a success, with its status in the metadata. */
function isHttpError({ result }: CompleteCommand): boolean {
  if (result === undefined || result.metadata.length === 0) return false;
  return result.metadata.some(([name, value]) => name === "status" && /^[45]\d\d$/.test(value));
}
