/** The drill's last line: what was shown, and what was not. */
import { type DrillCase, type DrillPlan, type DrillResult, isFailure, STEPS_MAX } from "../../../drill/plan.ts";
import { formatDuration } from "../../format.ts";
import type { Tone } from "../../output.ts";

export function conclude(plan: DrillPlan, result: DrillResult): { readonly tone: Tone; readonly text: string } {
  const { cases } = result;
  const held = cases.filter(({ verdict }) => verdict === "held");
  const failed = cases.filter(({ verdict }) => verdict !== "held" && isFailure(verdict, plan)).length;
  const tested = counted(cases.filter(({ verdict }) => verdict !== "not-reached").length, "case");
  const remarks = [...describeHeld(held), ...untested(plan, result)];
  const line = (tone: Tone, start: string) => ({ tone, text: [start, ...remarks].join(" ") });
  if (failed > 0) return line("bad", `FAILED: ${failed} of ${tested} were duplicated, lost, wrong or blocked.`);
  if (held.length === 0) {
    return line(
      remarks.length > 0 ? "doubtful" : "good",
      `PASSED: nothing was duplicated, lost or wrong in ${tested}.`,
    );
  }
  const known = `no duplicate within ${formatDuration(plan.settleMs)} in ${tested}.`;
  return plan.failsOnHeld
    ? line("bad", `FAILED (--fail-on-held): ${known}`)
    : line("doubtful", `INCONCLUSIVE: ${known}`);
}

function describeHeld(held: readonly DrillCase[]): string[] {
  if (held.length === 0) return [];
  const executed = held.filter(({ effects }) => effects !== 0).length;
  return [`Still held: ${counted(held.length, "key")}, ${executed} of them after the effect.`];
}

function untested({ scenarios }: DrillPlan, { cases, steps }: DrillResult): string[] {
  const missed = cases.filter(({ verdict }) => verdict === "not-reached").length;
  const hasCrashes = scenarios.includes("crash");
  const hasErrors = scenarios.includes("error-reply");
  const dependencies = [...Map.groupBy(steps, ({ dependency }) => dependency)];
  const unread = dependencies.filter(([, own]) => own.every(({ word }) => word === undefined)).map(([name]) => name);
  const notHttp = dependencies.filter(([, own]) => !own.some(({ isHttp }) => isHttp)).map(([name]) => name);
  const remarks = [
    !hasCrashes && "No crash was tested.",
    hasCrashes && steps.length === 0 && "The crashes were only timed, so they may have missed a step.",
    hasCrashes && steps.length > STEPS_MAX && `Only the first ${STEPS_MAX} steps were tested.`,
    unread.length > 0 && `The steps of ${unread.join(" and ")} were matched only by number.`,
    missed > 0 && `Not reached: ${missed}.`,
    hasErrors && notHttp.length > 0 && `Not plain HTTP/1, so without error replies: ${notHttp.join(" and ")}.`,
    !hasErrors && steps.some(({ isHttp }) => isHttp) && "No error reply was tested: run again with --only error-reply.",
  ];
  return remarks.filter((remark) => remark !== false);
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
