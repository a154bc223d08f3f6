/** Responds with an error to each HTTP step of the traced request. */
import { isDeepStrictEqual } from "node:util";
import { awaitBackgroundWork, type Baseline, stepsMs } from "./baseline.ts";
import type { Harness } from "./harness.ts";
import type { ErrorReply, HttpCall, HttpRelay } from "./http-relay.ts";
import { HarnessError, STEPS_MAX, type Step } from "./plan.ts";
import { checkFirstRejections } from "./rejections.ts";
import { describeRequest } from "./step-faults.ts";
import { deliver, newTrial, type Trial } from "./trial.ts";

interface Failure extends ErrorReply {
  /** Only the first request fails, so the service's own retry loop succeeds, with whatever it has repeated. */
  readonly isBrief?: boolean;
}

const ERRORS: readonly Failure[] = [
  { status: 429, isForwarded: false },
  { status: 503, isForwarded: false },
  { status: 500, isForwarded: true },
  { status: 429, isForwarded: false, isBrief: true },
];
/** An asynchronous service's response does not show when its SDK has stopped retrying. */
const BACKGROUND_RETRIES_MS = 3000;

interface Fault extends Failure {
  readonly relay: HttpRelay;
  readonly target: Step;
}

export async function replyWithErrors(harness: Harness, baseline: Baseline): Promise<Trial[]> {
  const steps = baseline.steps.slice(0, STEPS_MAX).filter(({ isHttp }) => isHttp);
  if (baseline.steps.length > STEPS_MAX) harness.notes.add(`Only the first ${STEPS_MAX} steps were tested.`);
  if (steps.length === 0) {
    throw new HarnessError(
      "error-reply found no plain HTTP/1 request to a dependency",
      "pass the provider's stand-in as --dependency, and connect to it with http://",
    );
  }
  const faults: Fault[] = [];
  for (const dependency of harness.plan.dependencies) {
    const targets = steps.filter((step) => step.dependency === dependency.name);
    if (targets.length === 0) continue;
    const relay = await harness.relays.interceptHttp(dependency);
    faults.push(...targets.flatMap((target) => ERRORS.map((error) => ({ ...error, relay, target }))));
  }
  // The service's open connections still bypass the HTTP relays.
  await awaitBackgroundWork(harness, baseline);
  await harness.restart();
  await harness.warmUpWorkers();
  const trials: Trial[] = [];
  for (const fault of faults) {
    harness.progress(`error-reply ${trials.length + 1} of ${faults.length}`);
    trials.push(await inject(harness, baseline, fault));
  }
  await checkFirstRejections(harness, baseline, trials);
  if (trials.some(({ isReached }) => isReached)) return trials;
  throw new HarnessError("error-reply reached no step: requests must use the relay, in the same way each time");
}

/**
 * The SDK's retries of the request fail too, unless the fault is brief. Any other request, such as a status query or a
 * refund, passes. The key is retried only when it is judged, so that the calls of a slow retry are not counted as those
 * of the next case.
 */
async function inject(harness: Harness, baseline: Baseline, fault: Fault): Promise<Trial> {
  const { relay, target, status, isForwarded, isBrief } = fault;
  const step = baseline.steps.indexOf(target) + 1;
  const how = isForwarded ? `after ${target.dependency} had executed it` : `instead of ${target.dependency}`;
  const what = isBrief ? `${status} only once` : status;
  const action = `Responded ${what} to ${describeRequest(target)} ${how} (step ${step} of ${baseline.steps.length}).`;
  const trial = newTrial("error-reply", action, { step, withheld: isForwarded ? "reply" : "request" });
  const isAlike = ({ dependency, word }: Step) => dependency === target.dependency && word === target.word;
  let callsLeft = baseline.steps.slice(0, step).filter(isAlike).length;
  let failing: HttpCall | undefined;
  const injected = new AbortController();
  await awaitBackgroundWork(harness, baseline);
  relay.errorFor = (call) => {
    if (call.method === target.word && --callsLeft === 0) {
      failing = call;
      injected.abort();
    }
    const fails = isBrief ? call === failing : isDeepStrictEqual(call, failing);
    return fails ? fault : undefined;
  };
  await deliver(harness, trial);
  await harness.pause(stepsMs(baseline), injected.signal);
  if (baseline.isAsynchronous) await harness.pause(BACKGROUND_RETRIES_MS);
  relay.errorFor = undefined;
  trial.isReached = injected.signal.aborted;
  await harness.ensureRunning();
  return trial;
}
