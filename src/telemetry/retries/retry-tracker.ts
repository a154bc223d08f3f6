import { monotonicMs } from "../../base/clock.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { type HeavyHitter, HeavyHitters } from "./heavy-hitters.ts";

/**
 * Length of a window, ms. Counts cover the present window and the one before, so they are forgotten within ten minutes.
 */
export const RETRY_WINDOW_MS = 5 * 60_000;
/** Most records and operations that are counted in one window. An address takes up to a kilobyte. */
const RECORDS_MAX = 256;
const OPERATIONS_MAX = 100;

export type RetriedOperation = Pick<RecordAddress, "namespace" | "operation">;

/** How often calls for one record or operation were repeated. */
export interface RetryCount<T> {
  readonly target: T;
  /** Highest and lowest possible number of duplicates. */
  readonly most: number;
  readonly least: number;
}

interface Window {
  readonly records: HeavyHitters<RecordAddress>;
  readonly operations: HeavyHitters<RetriedOperation>;
}

/**
 * Finds the records and operations with the most duplicates. It only sees duplicates, so an attempt that starts costs
 * nothing.
 */
export class RetryTracker {
  #current = openWindow();
  #previous = openWindow();
  #until = monotonicMs() + RETRY_WINDOW_MS;

  duplicate(address: RecordAddress): void {
    this.#rotate();
    const { namespace, operation, stream, key } = address;
    // The lengths in front make sure that no two addresses give the same text.
    const effect = `${namespace} ${operation}`;
    this.#current.operations.add(effect, address);
    this.#current.records.add(`${operation.length} ${stream.length} ${effect}${stream}${key}`, address);
  }

  /** Records, those with the most duplicates first. */
  records(): RetryCount<RecordAddress>[] {
    this.#rotate();
    return mergeWindows([this.#current.records.all(), this.#previous.records.all()], (one) =>
      JSON.stringify([one.namespace, one.operation, one.stream, one.key]),
    );
  }

  /** Operations, those with the most duplicates first. */
  operations(): RetryCount<RetriedOperation>[] {
    this.#rotate();
    return mergeWindows([this.#current.operations.all(), this.#previous.operations.all()], ({ namespace, operation }) =>
      JSON.stringify([namespace, operation]),
    );
  }

  #rotate(): void {
    const now = monotonicMs();
    if (now < this.#until) return;
    this.#previous = now < this.#until + RETRY_WINDOW_MS ? this.#current : openWindow();
    this.#current = openWindow();
    this.#until = now + RETRY_WINDOW_MS;
  }
}

function openWindow(): Window {
  return { records: new HeavyHitters(RECORDS_MAX), operations: new HeavyHitters(OPERATIONS_MAX) };
}

function mergeWindows<T>(windows: readonly (readonly HeavyHitter<T>[])[], keyOf: (what: T) => string): RetryCount<T>[] {
  const byKey = new Map<string, RetryCount<T>>();
  for (const { what: target, count, error } of windows.flat()) {
    const key = keyOf(target);
    const { most = 0, least = 0 } = byKey.get(key) ?? {};
    byKey.set(key, { target, most: most + count, least: least + count - error });
  }
  return [...byKey.values()].sort((a, b) => b.least - a.least || b.most - a.most);
}
