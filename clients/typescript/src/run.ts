/** The whole course of one effect: Begin, the effect with its heartbeat, Complete. */

import { randomUUID } from "node:crypto";
import type { Address, BeginOptions, CheckpointOptions, ResultInput } from "./arguments.ts";
import { AttemptHeartbeat } from "./attempt-heartbeat.ts";
import { backlogOf } from "./backlog.ts";
import { completed, type Ending } from "./complete.ts";
import { Fatal, noteUnrecorded, Retryable } from "./effect-errors.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import { isOfInnerRun, noteInnerRuns, noteThrown } from "./inner-runs.ts";
import { force, isLazy } from "./lazy.ts";
import type { Attempt, BeginOutcome, CheckpointOutcome, CompleteOutcome, OncewardRecord, Result } from "./outcomes.ts";
import { abandon, release } from "./release.ts";
import { resultOf } from "./result.ts";
import { brand } from "./shared.ts";

export interface RunOptions extends BeginOptions {
  /** `hold` unless said otherwise: after a crash an operator decides, rather than the effect running twice. */
  readonly lapsePolicy?: BeginOptions["lapsePolicy"];
  /** How long a second run is prevented, up to a year; left out = the namespace's, 7 days by default. */
  readonly tombstoneRetentionMs?: number | undefined;
}

/** What an effect is given. */
export interface EffectContext {
  /** Tells the sidecar which attempt this is. It says nothing about whether the effect has happened. */
  readonly token: bigint;
  /**
   * With `maybeExecuted` or `takeover` it may have happened: ask the target first, unless a row in the effect's own
   * transaction says so (docs/guarantees.md). `checkpoint` is where the last attempt had got to.
   */
  readonly attempt: Attempt;
  /** Aborted when the attempt is lost to another one, and with the caller's own signal: stop if possible. */
  readonly signal: AbortSignal;
  /** Saves where the effect has got to, numbered for it. */
  checkpoint(name: string, data?: CheckpointOptions["data"]): Promise<CheckpointOutcome>;
}

/** What it returns is stored and replayed; nothing = an empty result. */
export type Effect = (context: EffectContext) => Promise<ResultInput | undefined> | ResultInput | undefined;

export interface RunResult {
  readonly result: Result;
  /** The effect ran before, not now. */
  readonly replayed: boolean;
  /** Later callers get no body: it was too large to keep, or its retention is over. */
  readonly resultOmitted: boolean;
  /** What the sidecar said to the completion; undefined when `replayed` or unguarded. */
  readonly completion: CompleteOutcome | undefined;
}

/** How `once` changes the end of a run. The fields are read after the effect has ended. */
export interface RunHooks extends Pick<Ending, "retryComplete"> {
  /** Whether an unknown outcome ends the lease instead of letting it expire. */
  endsLease(error?: unknown): boolean;
  /** Whether the error means that nothing was executed, so that the attempt is released. */
  releases(error: unknown): boolean;
  /** Describes an unknown outcome for operators. */
  readonly causeOf?: ((error: unknown) => string) | undefined;
  /** Set if success must not be stored yet. It receives the function that stores it. */
  defer: ((complete: () => Promise<void>) => void) | undefined;
}

/** A run without a result that counts: `outcome` says why. */
export class RunError extends Error {
  /** Of Begin when the effect did not run, of Complete when it did; undefined = no answer to Complete, see `cause`. */
  readonly outcome: BeginOutcome | CompleteOutcome | undefined;
  /** What the effect returned, when it ran. */
  readonly result: Result | undefined;

  constructor(message: string, given: ErrorOptions & Partial<Pick<RunError, "outcome" | "result">>) {
    super(message, "cause" in given ? { cause: given.cause } : undefined);
    this.name = "RunError";
    this.outcome = given.outcome;
    this.result = given.result;
  }

  get effectRan(): boolean {
    return this.result !== undefined;
  }
}
brand(RunError, "RunError");

/** Longest wait for another live attempt that the caller did not set, ms. */
const WAIT_MS = 10_000;

/**
 * Runs `effect` if this caller may, and returns its result; or the stored one when it has run before.
 *
 * | the effect | recorded | here |
 * |---|---|---|
 * | returns | SUCCEEDED with the result | returns it |
 * | throws {@link Retryable} | RETRYABLE: did not happen | throws it |
 * | throws {@link Fatal} | FAILED, replayed | throws it |
 * | throws anything else | nothing: nobody knows whether it happened; the lease lapses under `hold` | throws it |
 *
 * Throws {@link RunError} where the effect may not run, or its result does not count; {@link OncewardError} where Begin
 * got no answer.
 */
export async function run(
  client: IdempotencyCalls,
  address: Address,
  given: RunOptions,
  effect: Effect,
  hooks?: RunHooks,
): Promise<RunResult> {
  try {
    return await runOnce(client, address, given, effect, hooks);
  } catch (error) {
    noteThrown(error);
    throw error;
  }
}

async function runOnce(
  client: IdempotencyCalls,
  address: Address,
  given: RunOptions,
  effect: Effect,
  hooks?: RunHooks,
): Promise<RunResult> {
  const { tombstoneRetentionMs, ...options } = given;
  const { signal } = options;
  let outcome = await claim(client, address, options);
  if (outcome.kind === "unresolved" && (await clearOwn(client, address, options, outcome))) {
    outcome = await claim(client, address, options);
  }
  if (outcome.kind === "replay") return replayed(outcome.record, outcome);
  if (outcome.kind !== "started") throw new RunError(`the effect was not run: ${outcome.kind}`, { outcome });
  const { attempt } = outcome;
  if (signal?.aborted) {
    if (!attempt.unguarded) await release(client, address, attempt.token).catch(ignore);
    signal.throwIfAborted();
  }
  const heartbeat = new AttemptHeartbeat({ client, address, attempt, signal });
  try {
    const running = { client, address, attempt, heartbeat, tombstoneRetentionMs, hooks };
    return await noteInnerRuns(() => perform({ ...running, retryComplete: hooks?.retryComplete }, effect));
  } finally {
    heartbeat.stop();
  }
}

function claim(client: IdempotencyCalls, address: Address, options: BeginOptions): Promise<BeginOutcome> {
  const begin = {
    ...options,
    lapsePolicy: options.lapsePolicy ?? "hold",
    attemptId: options.attemptId || randomUUID(),
  };
  return begun(client, address, begin).catch((error: unknown) => {
    // A caller that chose the id may be running the effect with it.
    if (!options.attemptId) abandon(client, address, begin, error);
    throw error;
  });
}

/** After an outage, the key may be held only by a call of this client. True if a new Begin may get another outcome. */
async function clearOwn(
  client: IdempotencyCalls,
  address: Address,
  { attemptId }: BeginOptions,
  { ownAttempt, token }: Extract<BeginOutcome, { readonly kind: "unresolved" }>,
): Promise<boolean> {
  if (!ownAttempt || attemptId) return (await backlogOf(client)?.flush(address)) === true;
  await release(client, address, token);
  return true;
}

interface Running extends Ending {
  readonly heartbeat: AttemptHeartbeat;
  readonly hooks: RunHooks | undefined;
}

/**
 * Asks without waiting first, since that is cheap and mostly the end of it. A sidecar that stops, or has too many who
 * wait, ends a wait early, and says when to ask again.
 */
async function begun(client: IdempotencyCalls, address: Address, { waitMs = WAIT_MS, ...options }: RunOptions) {
  const until = performance.now() + waitMs;
  const left = () => Math.ceil(until - performance.now());
  let outcome = await client.begin(address, options);
  if (outcome.kind !== "inProgress" || waitMs === 0) return outcome;
  outcome = await client.begin(address, { ...options, waitMs });
  while (outcome.kind === "inProgress" && outcome.retryAfterMs > 0 && left() > 0) {
    const pause = Math.min(left(), outcome.retryAfterMs);
    await new Promise((resolve) => setTimeout(resolve, pause));
    outcome = await client.begin(address, { ...options, waitMs: Math.max(1, left()) });
  }
  return outcome;
}

function replayed(record: OncewardRecord, outcome: BeginOutcome): RunResult {
  if (record.state !== "succeeded") {
    const why = record.lastError === "" ? "" : `: ${record.lastError}`;
    throw new RunError(`an earlier attempt failed permanently${why}`, { outcome });
  }
  const { result = resultOf({}), resultOmitted } = record;
  return { result, replayed: true, resultOmitted, completion: undefined };
}

async function perform(running: Running, effect: Effect): Promise<RunResult> {
  const given = await performed(running, effect);
  const result = resultOf(given);
  const succeeded = { kind: "succeeded", token: running.attempt.token, result } as const;
  const { hooks, heartbeat } = running;
  heartbeat.hasEffectEnded = true;
  if (hooks?.defer !== undefined) {
    // A commit hook must not block its commit for a whole outage.
    hooks.defer(() => completed({ ...running, retryComplete: undefined }, succeeded).then(ignore, ignore));
    if (hooks.endsLease()) await heartbeat.endLease();
    return { result, replayed: false, resultOmitted: false, completion: undefined };
  }
  const completion = await completed(running, succeeded).catch((cause: unknown) => {
    throw new RunError("the effect has run, but the sidecar did not confirm Complete", { cause, result });
  });
  switch (completion?.kind) {
    case undefined:
      return { result, replayed: false, resultOmitted: false, completion };
    case "superseded":
    case "stored":
      return done(result, completion);
    case "alreadyStored":
      if (!completion.resultDiffers) return done(result, completion);
      throw new RunError("the effect has run, but another result had been stored", { outcome: completion, result });
    default:
      throw new RunError(`the effect has run, but its result was not stored: ${completion?.kind}`, {
        outcome: completion,
        result,
      });
  }
}

/** The caller has all of its result; what later ones will miss is named. */
function done(result: Result, completion: Extract<CompleteOutcome, { readonly resultOmitted: boolean }>): RunResult {
  const { resultOmitted, record } = completion;
  const omitted = record?.result?.omitted ?? (resultOmitted ? ["body"] : []);
  return { result: { ...result, omitted }, replayed: false, resultOmitted, completion };
}

async function performed(running: Running, effect: Effect): Promise<ResultInput | undefined> {
  const { attempt, heartbeat } = running;
  const { token } = attempt;
  try {
    const { signal } = heartbeat;
    const given = await effect({
      token,
      attempt,
      signal,
      checkpoint: (name, data) => heartbeat.checkpoint(name, data),
    });
    return isLazy(given) ? await force(given) : given;
  } catch (error) {
    heartbeat.hasEffectEnded = true;
    // The caller gets what the effect threw. If this is not recorded, the lease lapses: still the safe side.
    const isOwn = !isOfInnerRun(error);
    if (isOwn && error instanceof Retryable) {
      const { message, retryAfterMs } = error;
      await completed(running, { kind: "retryable", token, error: message, retryAfterMs }).catch(ignore);
    } else if (isOwn && error instanceof Fatal) {
      const { message, result } = error;
      await completed(running, { kind: "failed", token, error: message, result }).catch(() => noteUnrecorded(error));
    } else if (running.hooks?.releases(error)) {
      if (!attempt.unguarded) await release(running.client, running.address, token).catch(ignore);
    } else {
      if (running.hooks?.causeOf) await heartbeat.saveCause(running.hooks.causeOf(error));
      if (running.hooks?.endsLease(error)) await heartbeat.endLease();
    }
    throw error;
  }
}

/** The effect's own error, or the lapse of the lease, says more. */
function ignore(_error: unknown): void {}
