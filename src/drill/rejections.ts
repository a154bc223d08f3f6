/** Finds keys whose effect happened although the client was told that its request was rejected. */
import { randomUUID } from "node:crypto";
import { monotonicMs } from "../base/clock.ts";
import { awaitBackgroundWork, type Baseline, stableMs } from "./baseline.ts";
import type { Harness } from "./harness.ts";
import type { Trial } from "./trial.ts";

/** After these, a client concludes that nothing happened, and may pay again with a new key. */
const REJECTIONS = [400, 402, 403, 404, 422];
/** Each stall can take the whole `--timeout`. */
const STALLS_MAX = 3;

/** Call it before the first retry. A real client does not retry a rejection, so a later success does not correct it. */
export async function checkFirstRejections(harness: Harness, baseline: Baseline, trials: readonly Trial[]) {
  // The service may still refund in the background.
  const deadline = monotonicMs() + harness.plan.settleMs;
  for (const trial of trials.filter(
    ({ statuses, unacknowledged }) => unacknowledged.size > 0 && REJECTIONS.includes(statuses[0] ?? 0),
  )) {
    while ((await harness.count(trial.key)) > 0) {
      if (monotonicMs() >= deadline) {
        trial.falseRejection = trial.lastReply;
        break;
      }
      harness.progress("waiting for a rejected request's effect to be undone");
      await harness.pause(stableMs(baseline));
    }
  }
}

/** Leaves out a status with which the service reports a duplicate, a request in progress or a held key. */
export async function rejectedAfterEffect(harness: Harness, baseline: Baseline, trials: readonly Trial[]) {
  const wrong = new Set<Trial>();
  for (const status of REJECTIONS) {
    const rejected = trials.filter((trial) => trial.unacknowledged.size > 0 && trial.statuses.at(-1) === status);
    const suspects = rejected.filter(({ step, found }) => step !== null && found === 1);
    const meansHeld = rejected.some(({ found, statuses }) => found === 0 && statuses[0] !== status);
    if (suspects.length === 0 || meansHeld) continue;
    harness.progress(`checking whether a duplicate also gets ${status}`);
    let meansDuplicate = (await statusOfDuplicate(harness, baseline)) === status;
    for (const suspect of suspects.slice(0, STALLS_MAX)) {
      meansDuplicate ||= (await statusDuringStall(harness, baseline, suspect)) === status;
    }
    if (!meansDuplicate) for (const suspect of suspects) wrong.add(suspect);
  }
  return wrong;
}

async function statusOfDuplicate(harness: Harness, baseline: Baseline): Promise<number | undefined> {
  const key = randomUUID();
  await harness.send({ key });
  await awaitBackgroundWork(harness, baseline);
  return (await harness.send({ key })).status;
}

/** Stalls a new request where the trial had its fault, and sends a duplicate meanwhile. */
async function statusDuringStall(harness: Harness, { steps }: Baseline, trial: Trial): Promise<number | undefined> {
  const target = steps[(trial.step ?? 0) - 1];
  const key = randomUUID();
  const stalled = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  harness.relays.watch(({ dependency, reply, word }, message) => {
    const isTarget = dependency === target?.dependency && reply >= target.reply && word === target.word;
    if (!isTarget || message !== trial.withheld) return "forward";
    harness.relays.watch();
    stalled.resolve();
    return resumed.promise;
  });
  const first = harness.send({ key, timeoutMs: 2 * harness.plan.timeoutMs });
  await Promise.race([stalled.promise, first]);
  harness.relays.watch();
  const { status } = await harness.send({ key }).finally(resumed.resolve);
  await first;
  return status;
}
