/** Kills the service, or cuts its connection, on both sides of each step of the traced request. */
import { awaitBackgroundWork, type Baseline, idleMs, stepsMs } from "./baseline.ts";
import type { Harness } from "./harness.ts";
import { HarnessError, STEPS_MAX, type Step } from "./plan.ts";
import type { Message } from "./relay.ts";
import { deliver, newTrial, retryBriefly, type Trial } from "./trial.ts";

/** How long a service gets to reconnect before it is restarted. */
const RECONNECT_MS = 5000;
/** How often a case is tried whose request takes other steps than the traced one. */
const TRIES_MAX = 6;

interface Fault {
  readonly scenario: "crash" | "lost-reply";
  /** The dependency has acted if its reply is withheld, and has not if the request is. */
  readonly withheld: Message;
  readonly target: Step;
  /** The target's position among all steps, from 1. */
  readonly position: number;
}

export async function failEachStep(
  harness: Harness,
  baseline: Baseline,
  scenario: Fault["scenario"],
): Promise<Trial[]> {
  const steps = baseline.steps.slice(0, STEPS_MAX);
  if (baseline.steps.length > STEPS_MAX) harness.notes.add(`Only the first ${STEPS_MAX} steps were tested.`);
  const trials: Trial[] = [];
  for (const withheld of ["reply", "request"] as const) {
    for (const [index, target] of steps.entries()) {
      harness.progress(`${scenario} at step ${index + 1} of ${steps.length} (${withheld})`);
      trials.push(await failStep(harness, baseline, { scenario, withheld, target, position: index + 1 }));
    }
  }
  if (trials.some(({ isReached }) => isReached)) return trials;
  throw new HarnessError(
    `${scenario} reached none of the ${steps.length} steps: requests must use the relay, in the same way each time`,
  );
}

/**
 * A request that takes other steps, such as a worker's login, passes undisturbed, and the case is tried again. The last
 * try injects the fault anyway: it can find a bug, but it cannot pass.
 */
async function failStep(harness: Harness, baseline: Baseline, fault: Fault): Promise<Trial> {
  const { scenario, position } = fault;
  const action = `${describe(fault)} (step ${position} of ${Math.min(baseline.steps.length, STEPS_MAX)}).`;
  await awaitBackgroundWork(harness, baseline);
  for (let tries = 1; ; tries++) {
    const trial = newTrial(scenario, action, { step: position, withheld: fault.withheld });
    const isLast = tries === TRIES_MAX;
    const { isInjected, hasDeviated } = await inject(harness, baseline, trial, { ...fault, isForced: isLast });
    // Without a deviation, the step is simply missing, as a heartbeat is.
    if (!isInjected && !isLast && (hasDeviated || tries === 1)) {
      if (hasDeviated) await harness.warmUpWorkers();
      // As before the trace, because a pool may check a connection only after it has been idle.
      await harness.pause(Math.max(idleMs(baseline), stepsMs(baseline)));
      continue;
    }
    trial.isReached = isInjected && !hasDeviated;
    if (isInjected && scenario === "crash") await harness.restart();
    else await recover(harness);
    await retryBriefly(harness, baseline, trial);
    return hasDeviated ? { ...trial, action: `${action} This request took other steps than the traced one.` } : trial;
  }
}

/** Sends the request. Up to the fault it must take the traced steps, in any order because some run in parallel. */
async function inject(harness: Harness, baseline: Baseline, trial: Trial, fault: Fault & { isForced: boolean }) {
  const { target, withheld, isForced } = fault;
  let awaited = baseline.steps.filter((step) => step.dependency === target.dependency && step.follows < target.reply);
  const injected = new AbortController();
  let hasDeviated = false;
  harness.relays.watch((step, message) => {
    if (step.dependency !== target.dependency || (!hasDeviated && !awaited.includes(target))) return "forward";
    const traced = awaited.find((one) => one.word === step.word && one.opensConnection === step.opensConnection);
    const isEarly = traced === target && awaited.some(({ reply }) => reply <= target.follows);
    const deviates = hasDeviated || traced === undefined || isEarly;
    const injects = message === withheld && (deviates ? isForced && step.reply >= target.reply : traced === target);
    // A request that gets no reply, such as a logout, is no step.
    if (message === "reply" || injects) {
      hasDeviated = deviates;
      awaited = awaited.filter((one) => one !== traced);
    }
    if (!injects) return "forward";
    harness.relays.watch();
    if (fault.scenario === "crash") harness.kill();
    injected.abort();
    return "withhold";
  });
  await deliver(harness, trial);
  if (!hasDeviated || isForced) await harness.pause(stepsMs(baseline), injected.signal);
  harness.relays.watch();
  return { isInjected: injected.signal.aborted, hasDeviated };
}

async function recover(harness: Harness): Promise<void> {
  if ((await harness.warmUp(RECONNECT_MS)).isAcknowledged) return;
  harness.notes.add("The service exited or did not reconnect after a cut connection, and was restarted.");
  await harness.restart();
}

function describe({ scenario, withheld, target }: Fault): string {
  const { dependency } = target;
  const what = scenario === "crash" ? "Killed the service" : "Cut the connection";
  const request = describeRequest(target);
  if (withheld === "request") return `${what} before ${request} reached ${dependency}`;
  return `${what} after ${dependency} had replied to ${request}, before the service could read the reply`;
}

export function describeRequest({ reply, word }: Step): string {
  return `the ${ordinal(reply)} request${word === undefined ? "" : ` (${word})`}`;
}

function ordinal(number: number): string {
  const isTeen = Math.floor(number / 10) % 10 === 1;
  return `${number}${(!isTeen && ["th", "st", "nd", "rd"][number % 10]) || "th"}`;
}
