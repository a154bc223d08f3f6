/** Finds callers that retry abnormally, window by window. It only reports. */
import { type CallerCounts, CallerTable } from "./callers.ts";
import { isOutageSymptom } from "./features.ts";
import { OperationModel, type Outlier } from "./model.ts";
import { RETRY_WINDOW_MS, type RetriedOperation } from "./retry-tracker.ts";

/** Most callers in one window, over all operations. Each takes up to 550 bytes, and may hold one address. */
export const CALLERS_MAX = 6000;
/** Slots for the repeated keys of one window, and for its fingerprints: 256 KiB each. */
const RECENT_SLOTS = 2 ** 15;
const FINDINGS_MAX = 200;
const FINDING_KEPT_MS = 24 * 3_600_000;
/** Reads within this time share one evaluation of the open window. */
const EVALUATION_EVERY_MS = 2000;

export interface Anomaly extends Outlier {
  readonly target: RetriedOperation;
  /** On the clock that the detector is given, ms. */
  readonly firstSeenMs: number;
  readonly lastSeenMs: number;
  /** It was seen in the open window or the one before. */
  readonly isActive: boolean;
}

type Finding = Omit<Anomaly, "isActive">;

/** Operations are told apart by identity, and the caller of this class bounds their number. */
export class AnomalyDetector {
  /** Duplicates by caller and key, and new keys by caller and fingerprint, in the open window. */
  readonly repeats = new RecentCounts(RECENT_SLOTS);
  readonly requests = new RecentCounts(RECENT_SLOTS);
  readonly #now: () => number;
  readonly #models = new Map<RetriedOperation, OperationModel>();
  /** The one that was seen last comes last. */
  readonly #findings = new Map<string, Finding>();
  #callers = new CallerTable<RetriedOperation>(CALLERS_MAX);
  #windowEnd: number | undefined;
  #evaluatedAt = Number.NEGATIVE_INFINITY;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** The caller's counts in the open window, for adding to them. */
  countsOf(target: RetriedOperation, caller: string): CallerCounts {
    this.#rotate(this.#now());
    return this.#callers.countsOf(target, caller);
  }

  isLearned(target: RetriedOperation): boolean {
    return this.#models.get(target)?.isLearned ?? false;
  }

  /** The findings of the last day, the most recent first. */
  anomalies(): Anomaly[] {
    const now = this.#now();
    const windowEnd = this.#rotate(now);
    if (now - this.#evaluatedAt >= EVALUATION_EVERY_MS) this.#evaluate(now);
    const recent = [...this.#findings.values()].filter(({ lastSeenMs }) => now - lastSeenMs < FINDING_KEPT_MS);
    const activeFrom = windowEnd - RETRY_WINDOW_MS;
    return recent.reverse().map((finding) => ({ ...finding, isActive: finding.lastSeenMs >= activeFrom }));
  }

  /** Returns the end of the open window. */
  #rotate(now: number): number {
    const end = this.#windowEnd ?? now + RETRY_WINDOW_MS;
    this.#windowEnd = end;
    if (now < end) return end;
    this.#evaluate(end);
    for (const [target, callers] of this.#callers.entries()) this.#modelOf(target).learn(callers);
    this.#callers = new CallerTable(CALLERS_MAX);
    this.repeats.clear();
    this.requests.clear();
    this.#windowEnd = end + RETRY_WINDOW_MS * (1 + Math.floor((now - end) / RETRY_WINDOW_MS));
    return this.#windowEnd;
  }

  #evaluate(at: number): void {
    this.#evaluatedAt = at;
    for (const [target, callers] of this.#callers.entries()) {
      const outliers = this.#modelOf(target).outliers(callers);
      // The first callers that an outage reached were reported one by one.
      if (outliers.some(({ caller }) => caller === undefined)) this.#dropNewFindings(target, at);
      for (const outlier of outliers) this.#note(target, outlier, at);
    }
  }

  #dropNewFindings(target: RetriedOperation, at: number): void {
    for (const [id, { caller, feature, firstSeenMs, ...finding }] of this.#findings) {
      const isSymptom = caller !== undefined && isOutageSymptom(feature);
      if (finding.target === target && isSymptom && at - firstSeenMs <= RETRY_WINDOW_MS) this.#findings.delete(id);
    }
  }

  #note(target: RetriedOperation, outlier: Outlier, at: number): void {
    const id = JSON.stringify([target.namespace, target.operation, outlier.caller]);
    const firstSeenMs = this.#findings.get(id)?.firstSeenMs ?? at;
    this.#findings.delete(id);
    this.#findings.set(id, { ...outlier, target, firstSeenMs, lastSeenMs: at });
    if (this.#findings.size > FINDINGS_MAX) this.#findings.delete(this.#findings.keys().next().value ?? id);
  }

  #modelOf(target: RetriedOperation): OperationModel {
    const model = this.#models.get(target) ?? new OperationModel();
    this.#models.set(target, model);
    return model;
  }
}

/**
 * Counts how often each 32-bit hash is seen, in fixed memory and constant time. A hash has two possible slots, and a
 * new hash replaces the one with the lower count. So frequent and recent hashes stay, and a count can be too low.
 */
class RecentCounts {
  /** For each slot, a hash and its count. */
  readonly #slots: Int32Array;

  /** @param capacity the number of slots, a power of two. Each takes 8 bytes. */
  constructor(capacity: number) {
    this.#slots = new Int32Array(2 * capacity);
  }

  /** Counts a sighting, and returns the hash's count including it. */
  add(hash: number): number {
    const slots = this.#slots;
    const first = ((Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) >>> 12) << 2) & (slots.length - 1);
    const second = first + 2;
    let at = slots[first] === hash ? first : second;
    if (slots[at] !== hash) {
      if ((slots[first + 1] ?? 0) < (slots[second + 1] ?? 0)) at = first;
      slots[at] = hash;
      slots[at + 1] = 0;
    }
    const count = (slots[at + 1] ?? 0) + 1;
    slots[at + 1] = count;
    return count;
  }

  clear(): void {
    this.#slots.fill(0);
  }
}
