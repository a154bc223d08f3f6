import { monotonicMs } from "../base/clock.ts";
import { OncewardError } from "../base/errors.ts";
import { STORE_TRAITS } from "../config/store-setting.ts";
import type { RecordAddress, StreamAddress } from "../domain/address.ts";
import type { LabelledHistogram } from "../telemetry/labelled-histogram.ts";
import { SPANS, type SpanAttributes } from "../telemetry/spans.ts";
import type { Tracing } from "../telemetry/tracing.ts";
import type { IdempotencyStore, SequenceStore } from "./port.ts";

/** Where the durations and spans of store calls go. */
interface Observers {
  readonly durations: LabelledHistogram;
  readonly tracing: Tracing;
}

/** The address of one call, or of many that are sent together. */
type CallTarget = RecordAddress | ReadonlyArray<{ readonly at: RecordAddress }>;
type Observe = <T>(transition: string, target: CallTarget, call: () => Promise<T>) => Promise<T>;

/**
 * Wraps a store so that each call on a record or stream (a transition) is timed, and becomes a span if the current RPC
 * is traced. The store's promises are returned unchanged, so the wrapper delays no response.
 */
export function observedStore(store: IdempotencyStore, observers: Observers): IdempotencyStore {
  const observe = createObserver(store, observers);
  return {
    begin: (at, command, options) => observe("begin", at, () => store.begin(at, command, options)),
    complete: (at, command) => observe("complete", at, () => store.complete(at, command)),
    beginMany: (calls) => observe("begin_many", calls, () => store.beginMany(calls)),
    completeMany: (calls) => observe("complete_many", calls, () => store.completeMany(calls)),
    renew: (at, command) => observe("renew", at, () => store.renew(at, command)),
    checkpoint: (at, command) => observe("checkpoint", at, () => store.checkpoint(at, command)),
    release: (at, command) => observe("release", at, () => store.release(at, command)),
    resolve: (at, command) => observe("resolve", at, () => store.resolve(at, command)),
    forget: (at, command) => observe("forget", at, () => store.forget(at, command)),
    erase: (at) => observe("erase", at, () => store.erase(at)),
    keep: (at) => observe("keep", at, () => store.keep(at)),
    keepResult: (at, forMs) => observe("keep", at, () => store.keepResult(at, forMs)),
    get: (at, options) => observe("get", at, () => store.get(at, options)),
    sequences: observedSequences(store.sequences, observe),
    inbox: store.inbox,
    indexes: store.indexes,
    formats: store.formats,
    list: (query) => store.list(query),
    lastTokenAt: () => store.lastTokenAt(),
    census: (query) => store.census(query),
    watch: (at, wake) => store.watch(at, wake),
    shardOf: (at) => store.shardOf(at),
    ...(store.firstLeases && { firstLeases: store.firstLeases.bind(store) }),
    ...(store.whenResumed && { whenResumed: store.whenResumed.bind(store) }),
    ...(store.lossConfirmation && { lossConfirmation: store.lossConfirmation }),
    ...(store.own && { own: store.own }),
    status: () => store.status(),
    close: () => store.close(),
  };
}

function observedSequences(sequences: SequenceStore, observe: Observe): SequenceStore {
  const record = (at: StreamAddress): RecordAddress => ({ ...at, operation: "", key: "" });
  return {
    advance: (at, command) => observe("advance", record(at), () => sequences.advance(at, command)),
    reset: (at, command) => observe("reset", record(at), () => sequences.reset(at, command)),
    // "standing" is this call's name in metrics and spans, so it cannot be renamed.
    read: (at) => observe("standing", record(at), () => sequences.read(at)),
  };
}

function createObserver(store: IdempotencyStore, { durations, tracing }: Observers): Observe {
  const system = STORE_TRAITS[store.status().kind].spanAttributes;
  return (transition, target, call) => {
    const startedAt = monotonicMs();
    const span = tracing.current()?.child(`${SPANS.store} ${transition}`, "client", {
      ...system,
      "db.stored_procedure.name": transition.replace("_many", ""),
      ...shardAttributes(store, target),
    });
    const ended = (reason: string) => {
      durations.observe(transition, reason, monotonicMs() - startedAt);
      span?.end(reason === "" ? undefined : reason);
    };
    const pending = call();
    pending.then(
      (outcome) => ended(Array.isArray(outcome) ? batchErrorCode(outcome) : ""),
      (error: unknown) => ended(errorCode(error)),
    );
    return pending;
  };
}

function shardAttributes(store: IdempotencyStore, target: CallTarget): SpanAttributes {
  if ("namespace" in target) return { "onceward.shard": store.shardOf(target) };
  const shards = [...new Set(target.map(({ at }) => store.shardOf(at)))];
  return { "onceward.shard": shards.join(), ...(target.length > 1 && { "db.operation.batch.size": target.length }) };
}

function errorCode(error: unknown): string {
  return error instanceof OncewardError ? error.code : "INTERNAL";
}

/** The error code of a batch, if its first call failed and no other call succeeded; otherwise empty. */
function batchErrorCode(settled: ReadonlyArray<PromiseSettledResult<unknown>>): string {
  const [first] = settled;
  if (first?.status !== "rejected" || settled.some(({ status }) => status === "fulfilled")) return "";
  return errorCode(first.reason);
}
