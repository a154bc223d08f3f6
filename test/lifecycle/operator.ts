/** What an operator who follows the runbook can do next. Anything can happen between a check and its Resolve. */
import { latestError } from "../../src/domain/operator/latest-attempt.ts";
import { isFinished, isPresent, type UnfinishedRecord } from "../../src/domain/record.ts";
import { seenOf } from "../../src/reconcile/bulk.ts";
import { forget, REFUSED, RESOLVED_TOMBSTONE_MS, resolve } from "./store.ts";
import { callsOf, NO_TOKEN, note, type Offer, type Plan, stateOf, UNTOUCHED, type World } from "./world.ts";

export function operatorSteps(from: World, offer: Offer): void {
  const { plan, scenario } = from;
  if (plan !== undefined) offer(`Resolve ${plan.resolution}`, (world) => execute(world, plan));
  else if (!scenario.isStream || !from.hasOperatorActed) {
    for (const key of from.records.keys()) recordSteps(from, key, offer);
  }
}

function recordSteps(from: World, key: number, offer: Offer): void {
  const record = from.records[key];
  if (!isPresent(record, from.now)) return;
  const { mistake, retriesInBulk } = from.scenario;
  const isRunning = callsOf(from, key).some(({ next }) => next === "run");
  if (!isRunning) {
    // The operator wants the effect to run again, so that is no duplicate.
    offer(`Forget key ${key}`, (world) => {
      world.hasOperatorActed = true;
      note(world, key, UNTOUCHED);
      return forget(world, key);
    });
  }
  if (isFinished(record) || stateOf(from, key) === "in_progress") return;
  const decide = (label: string, resolution: Plan["resolution"]): void =>
    offer(label, (world) => {
      world.hasOperatorActed = true;
      world.plan = { key, resolution, token: mistake === "no --token" ? NO_TOKEN : record.token };
    });
  if (!isRunning || mistake === "no wait for the attempt") {
    const resolutions: Plan["resolution"][] = from.truths[key]!.happened ? ["succeeded"] : ["retry", "failed"];
    for (const resolution of resolutions) decide(`checks the target for key ${key}`, resolution);
  }
  if (retriesInBulk && isInHarmlessGroup(from, record)) decide(`selects the group "${REFUSED}"`, "retry");
  if (retriesInBulk && matchesError(from, record)) decide(`selects --error "${REFUSED}"`, "retry");
}

function isInHarmlessGroup({ product, now }: World, record: UnfinishedRecord): boolean {
  const { pattern, maybeExecuted } = product.groupOf(record, now);
  return pattern === REFUSED && !maybeExecuted;
}

function matchesError({ product, now }: World, record: UnfinishedRecord): boolean {
  if (latestError(record, now) !== REFUSED) return false;
  const seen = seenOf({ state: record.state.toUpperCase(), maybeExecuted: record.maybeExecuted });
  return !product.errorHidesOutcome(seen, { error: REFUSED });
}

function execute(world: World, plan: Plan): string {
  const { programs, mistake } = world.scenario;
  const tombstoneMs = programs[plan.key]?.tombstoneMs ?? RESOLVED_TOMBSTONE_MS;
  world.plan = undefined;
  const outcome = resolve(world, plan, mistake === "no --tombstone-retention" ? undefined : tombstoneMs);
  const change = plan.resolution === "retry" ? { inDoubt: false, runs: 0 } : { promisedUntil: world.now + tombstoneMs };
  if (outcome === "resolved") note(world, plan.key, change);
  return outcome;
}
