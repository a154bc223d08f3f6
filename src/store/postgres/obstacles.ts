/** Why a sidecar does not serve the database. */
import { OncewardError } from "../../base/errors.ts";
import type { PostgresUrl } from "../../config/postgres/url.ts";
import { needsChoice, type Safety, stopsAtLoss } from "../../config/safety.ts";
import { CONFIRM, EMPTY_STORE, MERGE_FIRST, movedReason } from "../advice.ts";
import { stopsIfUnconfirmed } from "./decide-losses.ts";
import { explain, RETRY_AFTER_MS, SHARD, unavailable } from "./errors.ts";
import { NO_PERSISTENCE, type ServerFacts } from "./inspect.ts";
import { type Meta, NewerSchema } from "./meta.ts";

export interface Obstacle {
  /** `refused` means that the database responds but must not be used. */
  readonly state: "unavailable" | "refused";
  readonly reason: string;
  readonly error: OncewardError;
  /** Set if `onceward accept-loss` removes it. */
  readonly awaitsOperator?: boolean;
  /** Set if it prevents duplicate effects, so that `fail_open` must not bypass it. */
  readonly staysClosed?: boolean;
}

const DETAILS = { shard: SHARD, retryAfterMs: RETRY_AFTER_MS };

export function failureObstacle(cause: unknown, url: PostgresUrl, state: Obstacle["state"]): Obstacle {
  const reason = explain(cause, url);
  if (!(cause instanceof NewerSchema)) return { state, reason, error: unavailable(cause, url) };
  return { state: "refused", reason, error: new OncewardError("RECORD_TOO_NEW", reason, { cause, shard: SHARD }) };
}

/** An outage of a stopped store does not fail open either, because its records are still missing. */
export function keptClosed(failure: Obstacle): Obstacle {
  if (failure.state === "refused") return failure;
  const { message, cause } = failure.error;
  const error = new OncewardError("STORE_UNAVAILABLE", message, { ...DETAILS, cause, neverFailOpen: true });
  return { ...failure, error, staysClosed: true };
}

export function copyObstacle({ exporting, importing }: Meta): Obstacle | undefined {
  const moved = exporting?.isMoved ? exporting : undefined;
  const reason =
    (moved && movedReason(moved.to)) ??
    (importing && `onceward copy is filling it from ${importing.mark.from}: finish that copy`);
  if (reason === undefined) return undefined;
  const error = new OncewardError("SHARD_TABLE_CHANGED", `PostgreSQL: ${reason}`, DETAILS);
  return { state: "refused", reason, error };
}

/** Stops a store that has lost records, may have lost them, or is set up to lose them. */
export function safetyObstacle(meta: Meta, facts: ServerFacts, safety: Safety): Obstacle | undefined {
  if (!stopsAtLoss(safety.strict)) return undefined;
  const { isNew, unaccepted, stopsByDefault, recovery, hasPassedReplicaCheck } = meta;
  const isStrict = safety.strict === true;
  const stop = (why: string) => refusal(isStrict ? `strict: ${why}` : why, !isStrict);
  const unsafe = facts.findings.find(({ code }) => code === NO_PERSISTENCE);
  if (isStrict && unsafe !== undefined) return stop(unsafe.message);
  if (unaccepted !== undefined && (isStrict || stopsByDefault)) {
    return { ...stop(`${unaccepted}; ${MERGE_FIRST}; to accept the loss, ${CONFIRM}`), awaitsOperator: true };
  }
  const { risk } = facts.replicas;
  if (risk !== undefined && needsChoice(safety) && !hasPassedReplicaCheck) return refusal(risk, true);
  if (isStrict && isNew) return { ...stop(`${EMPTY_STORE}, ${CONFIRM}`), awaitsOperator: true };
  if (recovery === undefined || !(isStrict || stopsIfUnconfirmed(recovery, safety))) return undefined;
  return stop("it was recovered: waiting for the other sidecars to check for lost commits");
}

function refusal(reason: string, staysClosed: boolean): Obstacle {
  const details = { ...DETAILS, neverFailOpen: staysClosed };
  const error = new OncewardError("STORE_UNAVAILABLE", `PostgreSQL: ${reason}`, details);
  return { state: "refused", reason, error, staysClosed };
}
