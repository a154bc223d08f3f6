/** Runs a drill: checks the setup, runs the scenarios and judges them. */
import { setMaxListeners } from "node:events";
import { measureBaseline } from "./baseline.ts";
import { Harness } from "./harness.ts";
import { DISRUPTIVE, type DrillCase, type DrillPlan, type DrillResult } from "./plan.ts";
import { rejectedAfterEffect } from "./rejections.ts";
import { RUN_SCENARIO } from "./scenarios.ts";
import { settle, type Trial, toCase } from "./trial.ts";

/**
 * No process that it has started is left when it resolves or rejects.
 * @throws {HarnessError} if the setup does not work, or the reason of `signal`
 */
export async function runDrill(
  plan: DrillPlan,
  signal: AbortSignal,
  progress: (text: string) => void,
): Promise<DrillResult> {
  setMaxListeners(0, signal);
  const harness = new Harness(plan, signal, progress);
  try {
    if (plan.start !== undefined) progress("starting the service");
    await harness.open();
    progress("checking that one request has one effect");
    const baseline = await measureBaseline(harness);
    const cases: DrillCase[] = [];
    // The other scenarios are judged first, or a restart's duplicate would be blamed on them.
    for (const isDisruptive of [false, true]) {
      const trials: Trial[] = [];
      for (const scenario of plan.scenarios.filter((one) => DISRUPTIVE.includes(one) === isDisruptive)) {
        progress(`running ${scenario}`);
        await harness.ensureRunning();
        trials.push(...(await RUN_SCENARIO[scenario](harness, baseline)));
      }
      await settle(harness, baseline, trials, isDisruptive && baseline.isAsynchronous);
      const rejected = await rejectedAfterEffect(harness, baseline, trials);
      cases.push(...trials.map((trial) => (rejected.has(trial) ? toCase(trial, "wrong") : toCase(trial))));
    }
    await harness.stop();
    return { cases, steps: baseline.steps, notes: [...harness.notes] };
  } finally {
    await harness.close();
  }
}
