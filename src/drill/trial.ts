/** One key's way through a scenario: its retries, and the verdict once its outcome is stable. */
import { randomUUID } from "node:crypto";
import { monotonicMs } from "../base/clock.ts";
import { type Baseline, stableMs } from "./baseline.ts";
import type { Harness, Reply } from "./harness.ts";
import {
  CONCURRENT_COPIES,
  DISRUPTIVE,
  type DrillCase,
  HarnessError,
  quote,
  type Scenario,
  type Verdict,
} from "./plan.ts";
import type { Message } from "./relay.ts";
import type { Copy } from "./request.ts";

const RETRY_PAUSE_MS = 500;
const BRIEF_RETRY_MS = 500;
const PROBES_AT_ONCE = 4;
const STABLE_ROUNDS_MAX = 20;

export interface Trial {
  readonly scenario: Scenario;
  readonly key: string;
  readonly action: string;
  readonly step: number | null;
  /** The message of that step that did not arrive. */
  readonly withheld?: Message;
  /** Of each request in turn; undefined without a response. */
  readonly statuses: (number | undefined)[];
  /** The number of effects, or the state, that a correct service ends with. */
  readonly expected: number | string;
  /** The events that have not been acknowledged yet, and are retried. */
  readonly unacknowledged: Set<number>;
  isReached: boolean;
  lastReply: string;
  /** The first response, if it was a rejection although the effect had happened. */
  falseRejection?: string;
  /** The latest count or state. */
  found?: number | string;
}

export function newTrial(scenario: Scenario, action: string, others: Partial<Trial> = {}): Trial {
  const defaults = { step: null, expected: 1, unacknowledged: new Set([0]), isReached: true, lastReply: "" };
  return { scenario, key: randomUUID(), action, statuses: [], ...defaults, ...others };
}

/** Sends one copy with the trial's key, and records the response. */
export async function deliver(harness: Harness, trial: Trial, copy: Omit<Copy, "key"> = {}): Promise<Reply> {
  const reply = await harness.send({ ...copy, key: trial.key });
  trial.lastReply = reply.text;
  trial.statuses.push(reply.status);
  if (reply.isAcknowledged) trial.unacknowledged.delete(copy.event ?? 0);
  return reply;
}

/** Like a real client, it does not retry what was acknowledged. */
async function retry(harness: Harness, trial: Trial, timeoutMs?: number): Promise<void> {
  for (const event of [...trial.unacknowledged]) await deliver(harness, trial, { event, timeoutMs });
}

/** A service may make the retry wait for a lease. Such keys wait together later, and not one after the other. */
export function retryBriefly(harness: Harness, { responseMs }: Baseline, trial: Trial): Promise<void> {
  return retry(harness, trial, Math.ceil(Math.max(BRIEF_RETRY_MS, 4 * responseMs)));
}

/** Rejects only when no work is running any more, so that no command outlives the drill. */
export async function inParallel<Item>(items: readonly Item[], limit: number, work: (item: Item) => Promise<unknown>) {
  const queue = [...items];
  const errors: unknown[] = [];
  const worker = async () => {
    for (let item = queue.shift(); item !== undefined && errors.length === 0; item = queue.shift()) {
      await work(item).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: limit }, worker));
  if (errors.length > 0) throw errors[0];
}

/**
 * Gives all trials the `--settle` time together, and observes their outcomes.
 * @param waitsInFull uses all of the time, because a background worker may repeat its work when a lease expires
 */
export async function settle(harness: Harness, baseline: Baseline, trials: readonly Trial[], waitsInFull: boolean) {
  if (trials.length === 0) return;
  const deadline = monotonicMs() + harness.plan.settleMs;
  for (let open = trials; ;) {
    await harness.ensureRunning();
    await inParallel(open, CONCURRENT_COPIES, (trial) => retry(harness, trial));
    await harness.ensureRunning();
    const acknowledged = open.filter(({ unacknowledged }) => unacknowledged.size === 0);
    await observe(harness, acknowledged);
    open = open.filter(isOpen);
    if (monotonicMs() >= deadline || (open.length === 0 && !waitsInFull)) break;
    const left = Math.max(0, Math.ceil((deadline - monotonicMs()) / 1000));
    const awaited = open.length === 0 ? "late effects" : `${open.length} of ${trials.length} keys`;
    harness.progress(`waiting up to ${left}s for ${awaited}`);
    await harness.pause(RETRY_PAUSE_MS);
  }
  if (trials.some(({ unacknowledged }) => unacknowledged.size > 0)) await checkStillServing(harness);
  harness.progress("checking that the outcomes are stable");
  for (let round = 0; round < STABLE_ROUNDS_MAX; round++) {
    await harness.pause(stableMs(baseline));
    if (!(await observe(harness, trials))) return;
  }
  throw new HarnessError("the counts or states keep changing although no request is sent");
}

/** A service that rejects everything, because of an outage or a rate limit, must not pass as `held`. */
async function checkStillServing(harness: Harness): Promise<void> {
  const { isAcknowledged, text } = await harness.warmUp(harness.plan.timeoutMs);
  if (isAcknowledged) return;
  throw harness.failure(`a request with a new key now gets ${text}: check the service's dependencies and rate limits`);
}

/** Whether waiting may still improve the outcome. */
function isOpen({ unacknowledged, expected, found }: Trial): boolean {
  if (unacknowledged.size > 0) return true;
  return typeof expected === "string" ? found !== expected : Number(found) < expected;
}

/** Returns whether anything has changed. Further effects of a duplicated key change no verdict. */
async function observe(harness: Harness, trials: readonly Trial[]): Promise<boolean> {
  let hasChanged = false;
  await inParallel(trials, PROBES_AT_ONCE, async (trial) => {
    const isState = typeof trial.expected === "string";
    const found = isState ? await harness.state(trial.key) : await harness.count(trial.key);
    hasChanged ||= found !== trial.found && (isState || !(Number(trial.found) > 1));
    trial.found = found;
  });
  return hasChanged;
}

function verdictOf({ scenario, expected, found, unacknowledged, isReached, falseRejection }: Trial): Verdict {
  if (expected !== 1 && found !== expected) return "wrong";
  if (expected === 1 && Number(found) > 1) return "duplicated";
  if (expected === 1 && found === 0 && unacknowledged.size === 0) return "lost";
  if (found === 1 && falseRejection !== undefined) return "wrong";
  if (unacknowledged.size === 0) return isReached ? "once" : "not-reached";
  return found === 0 && !DISRUPTIVE.includes(scenario) ? "blocked" : "held";
}

export function toCase(trial: Trial, verdict = verdictOf(trial)): DrillCase {
  const { scenario, step, key, action, expected, found, lastReply, falseRejection } = trial;
  const effects = typeof found === "number" ? found : null;
  const outcome =
    effects === null
      ? `The state is ${quote(String(found))}; the given order ends in ${quote(String(expected))}.`
      : `The key has ${effects} ${effects === 1 ? "effect" : "effects"}.`;
  const first = falseRejection === undefined ? "" : ` The first request got ${falseRejection} after its effect.`;
  const observed = `${outcome}${first} The last request got ${lastReply}.`;
  return { scenario, step, key, effects, verdict, action, observed };
}
