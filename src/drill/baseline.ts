/** Checks that the setup works before any verdict relies on it, and measures an undisturbed request. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { monotonicMs } from "../base/clock.ts";
import type { Harness } from "./harness.ts";
import { HarnessError, quote, type Step } from "./plan.ts";
import { portVariable } from "./relay.ts";

const POLL_MS = 100;
/** Shortest time for which a count or state must stay the same. */
const STABLE_MS = 300;
/** A service may listen before it is ready, and a proxy before its upstream does. */
const NOT_READY = [502, 503, 504];
const TRACES_MAX = 8;

export interface Baseline {
  readonly responseMs: number;
  /** Upper bound of the time from the response to the effect. */
  readonly effectMs: number;
  /** The service was seen to work after it had responded. */
  readonly isAsynchronous: boolean;
  readonly steps: readonly Step[];
  /** The time from the response to the last step; 0 if that step came first. */
  readonly lastStepMs: number;
}

/** How long after a response to expect more steps. Unlike {@link stableMs}, a slow count command does not raise it. */
export function stepsMs({ lastStepMs }: Baseline): number {
  return Math.max(STABLE_MS, 2 * lastStepMs);
}

export function stableMs({ effectMs }: Baseline): number {
  return Math.max(STABLE_MS, 2 * effectMs);
}

/** How long the service was idle before the traced request. */
export function idleMs(baseline: Baseline): number {
  return stableMs(baseline) + POLL_MS;
}

export async function awaitBackgroundWork(harness: Harness, { isAsynchronous, effectMs }: Baseline): Promise<void> {
  if (isAsynchronous) await harness.pause(2 * effectMs);
}

export async function measureBaseline(harness: Harness): Promise<Baseline> {
  await checkFirstResponse(harness);
  if (harness.plan.count === undefined)
    return { responseMs: 0, effectMs: 0, isAsynchronous: false, steps: [], lastStepMs: 0 };
  const key = randomUUID();
  const before = await harness.count(key);
  if (before !== 0) {
    throw new HarnessError(
      `the --count command printed ${before} for a key that was never sent: count only the effects of $DRILL_KEY`,
      "put the command in single quotes, so that your shell does not expand the variable",
    );
  }
  const sentAt = monotonicMs();
  const status = await sendOrFail(harness, key);
  const respondedAt = monotonicMs();
  const polls = await awaitOneEffect(harness, key, status);
  const timing = { responseMs: respondedAt - sentAt, effectMs: monotonicMs() - respondedAt };
  const baseline = { ...timing, isAsynchronous: polls > 1, steps: [], lastStepMs: 0 };
  const other = await harness.count(randomUUID());
  if (other !== 0) {
    throw new HarnessError(`the --count command printed ${other} for a key that was never sent: use $DRILL_KEY in it`);
  }
  return harness.plan.dependencies.length === 0 ? baseline : trace(harness, baseline);
}

async function checkFirstResponse(harness: Harness): Promise<void> {
  const { start, startTimeoutMs } = harness.plan;
  let reply = await harness.warmUp(0);
  if (start !== undefined && NOT_READY.includes(reply.status ?? 0)) reply = await harness.warmUp(startTimeoutMs);
  if (reply.isAcknowledged) return;
  if (reply.isCertificateRejected) {
    throw new HarnessError(
      `the first request got ${reply.text}, because the service's certificate was rejected`,
      "use a host name that the certificate lists, and set NODE_EXTRA_CA_CERTS to the PEM file of its issuer",
    );
  }
  const advice = reply.status === undefined ? "the URL, and that the service runs" : "the URL, -X, -H and -d";
  const secret = harness.plan.request.webhook === undefined ? "" : ", and --secret-file";
  const problem = `the first request got ${reply.text}, but the drill needs a success: check ${advice}${secret}`;
  if (reply.status === undefined) throw harness.failure(problem);
  throw harness.failure(problem, `if that status means success, pass --success-status ${reply.status}`);
}

/** Returns the response's status. */
async function sendOrFail(harness: Harness, key: string, event = 0): Promise<number | undefined> {
  const { isAcknowledged, status, text } = await harness.send({ key, event });
  if (isAcknowledged) return status;
  const what = event === 0 ? "a request with a new key" : `event ${event + 1}, sent in the given order,`;
  throw harness.failure(`${what} got ${text}, which is no success: put {key} in every field that must be unique`);
}

/** Returns how often it had to count. */
async function awaitOneEffect(harness: Harness, key: string, status = 200): Promise<number> {
  const deadline = monotonicMs() + harness.plan.timeoutMs;
  for (let polls = 1; ; polls++) {
    const effects = await harness.count(key);
    if (effects === 1) return polls;
    if (effects > 1 || monotonicMs() >= deadline) {
      const slow = effects === 0 ? "; raise --timeout if the service works long after it responds" : "";
      throw new HarnessError(
        `the --count command printed ${effects} after one acknowledged request, but it must print 1`,
        `check that the effect stores the request's {key}, and that the command counts it by $DRILL_KEY${slow}`,
        ...(status < 300 ? [] : [`the response was HTTP ${status}: check that it is no error or redirect to a login`]),
      );
    }
    await harness.pause(POLL_MS);
  }
}

/** The count command does not run meanwhile, because it may query the service and add steps. */
async function traceOnce(harness: Harness, baseline: Baseline) {
  const key = randomUUID();
  const steps: Step[] = [];
  await harness.pause(POLL_MS);
  const { connections } = harness.relays;
  let lastStepAt = 0;
  harness.relays.watch((step, message) => {
    if (message === "request") return "forward";
    steps.push(step);
    lastStepAt = monotonicMs();
    return "forward";
  });
  await sendOrFail(harness, key);
  const respondedAt = monotonicMs();
  await harness.pause(stableMs(baseline));
  harness.relays.watch();
  const lastStepMs = Math.max(0, lastStepAt - respondedAt);
  return { key, steps, lastStepMs, hasConnected: harness.relays.connections > connections };
}

/**
 * Traces until a sequence of steps occurs twice, because a single trace may include the work of earlier requests. A
 * login counts only if the service connects for every request, and so does not keep the connection.
 */
async function traceUntilRepeated(harness: Harness, baseline: Baseline) {
  await harness.warmUpWorkers();
  const earlier: Step[][] = [];
  for (let number = 1; ; number++) {
    const traced = await traceOnce(harness, baseline);
    if (number === TRACES_MAX) return traced;
    if (traced.hasConnected) continue;
    if (earlier.some((steps) => isDeepStrictEqual(steps, traced.steps))) return traced;
    earlier.push(traced.steps);
  }
}

async function trace(harness: Harness, baseline: Baseline): Promise<Baseline> {
  const { key, steps, lastStepMs } = await traceUntilRepeated(harness, baseline);
  for (const { name } of harness.plan.dependencies) {
    if (steps.some(({ dependency }) => dependency === name)) continue;
    throw new HarnessError(
      `the service did not use the relay to ${name} during a request`,
      `make it connect to 127.0.0.1:$${portVariable(name)}, and put the --start command in single quotes`,
    );
  }
  await awaitOneEffect(harness, key);
  return { ...baseline, steps, lastStepMs, isAsynchronous: baseline.isAsynchronous || lastStepMs > 0 };
}

/** The state after the events in their given order. It is read for two keys, to check that it is reproducible. */
export async function expectedState(harness: Harness, baseline: Baseline): Promise<string> {
  const first = await stateInOrder(harness, baseline);
  const second = await stateInOrder(harness, baseline);
  if (first === second) return first;
  throw new HarnessError(
    `the --state command printed ${quote(first)} and ${quote(second)} for the same events in the same order`,
    "leave timestamps and generated ids out of its output",
  );
}

async function stateInOrder(harness: Harness, baseline: Baseline): Promise<string> {
  const key = randomUUID();
  const initial = await harness.state(key);
  for (const event of harness.plan.request.bodies.keys()) await sendOrFail(harness, key, event);
  const deadline = monotonicMs() + harness.plan.timeoutMs;
  for (let previous = await harness.state(key); ;) {
    await harness.pause(stableMs(baseline));
    const state = await harness.state(key);
    if (state === previous && state !== initial) return state;
    if (monotonicMs() >= deadline && state === initial) {
      const same = `the --state command printed ${quote(state)} both before and after the events`;
      throw new HarnessError(`${same}: make it print the state of $DRILL_KEY`);
    }
    if (monotonicMs() >= deadline && state !== previous && previous !== initial) {
      throw new HarnessError("the output of the --state command keeps changing: leave the current time out of it");
    }
    previous = state;
  }
}
