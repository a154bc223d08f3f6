/** Counts, traces and logs the outcomes of calls. */
import { locationOf, type RecordAddress } from "../domain/address.ts";
import type { BeginOutcome } from "../domain/begin.ts";
import type { CompleteOutcome } from "../domain/complete.ts";
import type { GetOutcome } from "../domain/get.ts";
import type { CallName, OutcomeOf } from "../telemetry/outcomes.ts";
import type { ServiceDeps } from "./context.ts";

type Deps = Pick<ServiceDeps, "counters" | "tracing" | "retries" | "logger" | "settings">;
/** The address of a record, or only the namespace for a call on something else, such as a lease. */
type Named = Pick<RecordAddress, "namespace"> & Partial<RecordAddress>;

/** Counts and traces a call that has no details beyond its outcome. */
export function observe<Call extends CallName>(
  { counters, tracing }: Pick<Deps, "counters" | "tracing">,
  address: Named,
  call: Call,
  outcome: OutcomeOf<Call>,
): void {
  counters.count(address.namespace, call, outcome);
  tracing.answered(address, { outcome });
}

/**
 * Counts, traces and logs a Begin. An outcome with `streamEpoch`, such as STALE or GAP, rejects the sequence number. It
 * has no record, and is not counted as a duplicate.
 */
export function observeBegin(deps: Deps, address: RecordAddress, outcome: BeginOutcome): void {
  const { counters, tracing } = deps;
  const { namespace } = address;
  counters.count(namespace, "Begin", outcome.kind);
  if (outcome.kind === "started") {
    if (outcome.resumed) counters.countNotable(namespace, "resumed_start");
    else counters.countStart(namespace, outcome.record.attempts);
    if (outcome.takeover) noteTakeover(deps, address, outcome.record.attempts);
  } else if (!("streamEpoch" in outcome)) {
    deps.retries.duplicate(address);
    if (deps.settings.log_level === "debug") logDuplicate(deps, address, outcome.kind);
  }
  if (tracing.active) traceBegin(deps, address, outcome);
}

function traceBegin({ tracing }: Deps, address: RecordAddress, outcome: BeginOutcome): void {
  if (tracing.current() === undefined) return;
  if ("streamEpoch" in outcome) {
    tracing.answered(address, { outcome: outcome.kind });
    return;
  }
  const { kind, record } = outcome;
  const started =
    kind === "started" ? { "onceward.takeover": outcome.takeover, "onceward.resumed": outcome.resumed } : {};
  const attributes = { "onceward.attempt": record.attempts, ...started };
  tracing.answered(address, { outcome: kind, first: record.traceparent, attributes });
}

function noteTakeover({ counters, logger }: Deps, address: RecordAddress, attempt: number): void {
  const { namespace, operation } = address;
  counters.countNotable(namespace, "takeover");
  const record = locationOf(address).id;
  logger.info({ namespace, operation, record, attempt }, "an attempt took over from one whose lease had lapsed");
}

/** Logs the record's id, which is a hash, because keys are never logged. */
function logDuplicate({ logger }: Deps, address: RecordAddress, outcome: string): void {
  const { namespace, operation } = address;
  logger.debug({ namespace, operation, record: locationOf(address).id, outcome }, "a duplicate");
}

/** Reports an effect that runs without a record, because the store is unavailable. */
export function observeUnguarded({ counters, tracing, logger }: Deps, address: RecordAddress, error: unknown): void {
  counters.count(address.namespace, "Begin", "started");
  counters.countNotable(address.namespace, "unguarded_start");
  tracing.answered(address, { outcome: "started", attributes: { "onceward.unguarded": true } });
  logger.warn({ namespace: address.namespace, err: error }, "the store is unreachable: running unguarded");
}

export function observeComplete({ counters, tracing, logger }: Deps, address: RecordAddress, outcome: CompleteOutcome) {
  const { namespace } = address;
  counters.count(namespace, "Complete", outcome.kind);
  if (outcome.kind === "stored") {
    if (outcome.late) counters.countNotable(namespace, "late_completion");
    if (outcome.restored) {
      counters.countNotable(namespace, "restored_completion");
      logger.warn({ namespace }, "a completion restored a record that the store had lost");
    }
  } else if (outcome.kind === "fenced" || outcome.kind === "superseded") {
    const { operation } = address;
    const about = { namespace, operation, record: locationOf(address).id, outcome: outcome.kind };
    const cause = outcome.kind === "fenced" ? "had been taken over" : "had lost its stream's reservation";
    logger.warn(about, `a completion came from an attempt that ${cause}`);
  } else if (outcome.kind === "already_stored" && outcome.differs) {
    counters.countNotable(namespace, "differing_completion");
  }
  if (tracing.active) traceComplete(tracing, address, outcome);
}

/**
 * Reports a successful Complete for a record that had already finished as failed. The effect happened, but retries get
 * the stored failure. This warning is not throttled, so the log names every affected record.
 */
export function observeSuccessAfterFailure({ counters, logger }: Deps, address: RecordAddress): void {
  const { namespace, operation } = address;
  counters.countNotable(namespace, "success_after_failure");
  const about = { namespace, operation, record: locationOf(address).id };
  logger.warn(about, "an effect succeeded after its record had finished as failed");
}

/**
 * Adds the outcome to the span. The span links to the first attempt's trace only if the outcome is not `stored`, for
 * example if this attempt was taken over.
 */
function traceComplete(tracing: Deps["tracing"], address: RecordAddress, outcome: CompleteOutcome): void {
  if (tracing.current() === undefined) return;
  if (outcome.kind === "not_found") {
    tracing.answered(address, { outcome: "not_found" });
    return;
  }
  const { kind, record } = outcome;
  const flags = kind === "stored" ? { "onceward.late": outcome.late, "onceward.restored": outcome.restored } : {};
  const attributes = { "onceward.attempt": record.attempts, ...flags };
  tracing.answered(address, { outcome: kind, first: kind === "stored" ? "" : record.traceparent, attributes });
}

export function observeGet({ counters, tracing }: Deps, address: RecordAddress, outcome: GetOutcome): void {
  counters.count(address.namespace, "Get", outcome.kind);
  if (!tracing.active) return;
  const first = outcome.kind === "found" ? outcome.record.traceparent : "";
  tracing.answered(address, { outcome: outcome.kind, first });
}
