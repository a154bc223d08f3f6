/** What each scenario does to the service. The trials that it returns are judged later. */
import { setImmediate } from "node:timers/promises";
import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import { awaitBackgroundWork, type Baseline, expectedState } from "./baseline.ts";
import { replyWithErrors } from "./error-replies.ts";
import type { Harness } from "./harness.ts";
import { CONCURRENT_COPIES, type Scenario } from "./plan.ts";
import type { Copy } from "./request.ts";
import { failEachStep } from "./step-faults.ts";
import { deliver, inParallel, newTrial, retryBriefly, type Trial } from "./trial.ts";

/** A race is not lost every time. */
const CONCURRENT_ROUNDS = 3;
const TIMED_CRASHES = 10;
/** Like a slow network. A write that the service does not wait for is still on its way when the response arrives. */
const REQUEST_DELAY_MS = 50;

type Run = (harness: Harness, baseline: Baseline) => Promise<readonly Trial[]>;

export const RUN_SCENARIO: Readonly<Record<Scenario, Run>> = {
  retry: sendAgain,
  concurrent: sendConcurrently,
  disconnect,
  "changed-body": sendChangedBody,
  "bad-signature": async (harness) => [
    await forge(harness, "wrong-secret", "Sent an event that was signed with another secret."),
    await forge(harness, "unsigned", "Sent an event without a signature."),
    await forge(harness, "tampered", "Sent an event whose body was changed after signing."),
  ],
  "stale-signature": async (harness) => [await forge(harness, "stale", "Sent an event that was signed an hour ago.")],
  "out-of-order": reorder,
  restart,
  crash: async (harness, baseline) => [
    ...(await (baseline.steps.length > 0 ? failEachStep(harness, baseline, "crash") : crashAtTimes(harness, baseline))),
    await crashAfterResponse(harness, baseline),
  ],
  "lost-reply": (harness, baseline) => failEachStep(harness, baseline, "lost-reply"),
  "error-reply": replyWithErrors,
};

async function sendAgain(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  const trial = newTrial("retry", "Sent the request three times, one after the other, with one key.");
  await deliver(harness, trial);
  await deliver(harness, trial);
  await awaitBackgroundWork(harness, baseline);
  await deliver(harness, trial);
  return [trial];
}

async function sendConcurrently(harness: Harness): Promise<Trial[]> {
  const action = `Sent ${CONCURRENT_COPIES} copies of the request at the same time, with one key.`;
  const trials = Array.from({ length: CONCURRENT_ROUNDS }, () => newTrial("concurrent", action));
  for (const trial of trials) {
    const replies = await Promise.all(Array.from({ length: CONCURRENT_COPIES }, () => deliver(harness, trial)));
    if (replies.some(({ isAcknowledged }) => !isAcknowledged)) await deliver(harness, trial);
  }
  return trials;
}

async function disconnect(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  const trials: Trial[] = [];
  for (const share of [0, 0.3, 0.6, 0.9]) {
    const ms = share * baseline.responseMs;
    const trial = newTrial("disconnect", `Disconnected ${ms.toFixed(1)} ms after sending the request, then retried.`);
    await deliver(harness, trial, { disconnect: () => waitPrecisely(ms) });
    await retryBriefly(harness, baseline, trial);
    trials.push(trial);
  }
  return trials;
}

async function sendChangedBody(harness: Harness): Promise<Trial[]> {
  const trial = newTrial("changed-body", "Sent the request, then a different body with the same key.");
  await deliver(harness, trial);
  const { isAcknowledged, status = 0 } = await deliver(harness, trial, { flaw: "changed-body" });
  if (isAcknowledged && status < 400 && harness.plan.request.webhook === undefined) {
    harness.notes.add(`A different body with a used key got ${status}. A 422 would tell the client about its mistake.`);
  }
  return [trial];
}

async function forge(harness: Harness, flaw: NonNullable<Copy["flaw"]>, action: string): Promise<Trial> {
  const scenario = flaw === "stale" ? "stale-signature" : "bad-signature";
  const trial = newTrial(scenario, action, { expected: 0, unacknowledged: new Set() });
  await harness.ensureRunning();
  await deliver(harness, trial, { flaw });
  return trial;
}

/** Each order is also sent without duplicates, because a duplicate can make up for an event that was dropped. */
async function reorder(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  const expected = await expectedState(harness, baseline);
  const runs = ordersOf([...harness.plan.request.bodies.keys()])
    .flatMap((order) => [order, [...order, ...order.toReversed()]])
    .map((events) => {
      const action = `Sent the events in the order ${events.map((event) => event + 1).join(", ")}.`;
      return { events, trial: newTrial("out-of-order", action, { expected, unacknowledged: new Set(events) }) };
    });
  await inParallel(runs, CONCURRENT_COPIES, async ({ events, trial }) => {
    for (const event of events) await deliver(harness, trial, { event });
  });
  return runs.map(({ trial }) => trial);
}

function ordersOf(events: readonly number[]): number[][] {
  if (events.length === 0) return [[]];
  return events.flatMap((first, at) => ordersOf(events.toSpliced(at, 1)).map((rest) => [first, ...rest]));
}

async function restart(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  const trial = newTrial("restart", "Sent the request, restarted the service, and sent the request again.");
  await deliver(harness, trial);
  await awaitBackgroundWork(harness, baseline);
  await harness.restart();
  await deliver(harness, trial);
  return [trial];
}

async function crashAtTimes(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  harness.notes.add("Without --dependency, crash kills the service at spread-out times and may miss a step.");
  const spanMs = baseline.responseMs + (baseline.isAsynchronous ? baseline.effectMs : 0);
  const trials: Trial[] = [];
  for (let number = 1; number <= TIMED_CRASHES; number++) {
    harness.progress(`crash ${number} of ${TIMED_CRASHES}`);
    const ms = (spanMs * number) / TIMED_CRASHES;
    const trial = newTrial("crash", `Killed the service ${ms.toFixed(1)} ms after sending the request.`);
    let killed: Promise<void> | undefined;
    const onSent = () => {
      killed = waitPrecisely(ms).then(() => harness.kill());
    };
    await deliver(harness, trial, { onSent });
    await killed;
    await harness.restart();
    await retryBriefly(harness, baseline, trial);
    trials.push(trial);
  }
  return trials;
}

/** Finds a service that responds before its write has reached the dependency. */
async function crashAfterResponse(harness: Harness, baseline: Baseline): Promise<Trial> {
  harness.progress("crash after the response");
  const trial = newTrial("crash", "Killed the service as soon as it had responded.");
  await awaitBackgroundWork(harness, baseline);
  harness.relays.delayRequests(REQUEST_DELAY_MS);
  await deliver(harness, trial, { timeoutMs: harness.plan.timeoutMs + baseline.steps.length * REQUEST_DELAY_MS });
  harness.kill();
  harness.relays.cutAll();
  await harness.restart();
  return trial;
}

/** A timer is too coarse for a request that takes a millisecond. */
async function waitPrecisely(ms: number): Promise<void> {
  const end = monotonicMs() + ms;
  if (ms > 2) await sleep(ms - 2);
  while (monotonicMs() < end) await setImmediate();
}
