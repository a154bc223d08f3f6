/**
 * Tries every order of the callers', the operator's and the clock's steps, breadth first, until no new state appears.
 * docs/reference/lifecycle.md#the-search says what this covers.
 */
import { callSteps } from "./callers.ts";
import { identityOf } from "./identity.ts";
import { operatorSteps } from "./operator.ts";
import { PRODUCT, type Product } from "./product.ts";
import { checkProgress, checkStep } from "./promises.ts";
import type { Scenario } from "./scenarios.ts";
import { timeStep } from "./time.ts";
import { emptyWorld, newCall, type Offer, type World } from "./world.ts";

const CONCURRENT_CALLS_MAX = 2;
/** One key gets any number of calls. */
const STREAM_CALLS_MAX = 3;

interface Trace {
  readonly before: Trace | undefined;
  readonly who: string;
  readonly label: string;
  readonly outcome: unknown;
}

interface Options {
  readonly fault?: Partial<Product>;
  /** Ends the search at the depth at which it finds such a violation. */
  readonly until: (violation: string) => boolean;
}

/** Returns the shortest trace of each violation. */
export function search(scenario: Scenario, { fault, until }: Options): Map<string, string[]> {
  const found = new Map<string, string[]>();
  /** For each state, the fewest calls with which it was reached, where their number is limited. */
  const seen = new Map<string, number>();
  let level: [World, Trace?][] = [[emptyWorld(scenario, { ...PRODUCT, ...fault })]];
  while (level.length > 0 && !found.keys().some(until)) {
    const following: typeof level = [];
    for (const [from, before] of level) {
      allSteps(from, (who) => (label, act) => {
        const world: World = { ...from, broken: [] };
        const trace = { before, who, label, outcome: act(world) };
        checkStep(from, world);
        const identity = identityOf(world);
        if (world.callsMade < (seen.get(identity) ?? Infinity)) {
          seen.set(identity, scenario.isStream ? world.callsMade : 0);
          checkProgress(world);
          following.push([world, trace]);
        }
        for (const violation of world.broken) if (!found.has(violation)) found.set(violation, linesOf(trace));
      });
    }
    level = following;
  }
  return found;
}

function allSteps(from: World, offerBy: (who: string) => Offer): void {
  const { calls, callsMade, scenario } = from;
  for (const call of calls) callSteps(from, call, offerBy(call.name));
  if (calls.length < CONCURRENT_CALLS_MAX && (!scenario.isStream || callsMade < STREAM_CALLS_MAX)) {
    for (const [index, program] of scenario.programs.entries()) {
      const call = newCall(from, program);
      const offer = offerBy(scenario.programs.length > 1 ? `${call.name} (program ${index})` : call.name);
      callSteps(from, call, (label, act) =>
        offer(label, (world) => {
          world.callsMade++;
          return act(world);
        }),
      );
    }
  }
  operatorSteps(from, offerBy("operator"));
  timeStep(from, offerBy("time"));
}

function linesOf(trace: Trace | undefined): string[] {
  if (trace === undefined) return [];
  const { before, who, label, outcome } = trace;
  return [...linesOf(before), `${who}: ${label}${typeof outcome === "string" ? ` -> ${outcome}` : ""}`];
}

/** Each violation that the scenario does not list, with its trace, and each listed one that was not found. */
export function surprisesOf(scenario: Scenario): Record<string, string[]> {
  const { breaks = [] } = scenario;
  const isUnexpected = (violation: string): boolean => !breaks.includes(violation);
  const found = search(scenario, { until: isUnexpected });
  const missing = breaks.filter((violation) => !found.has(violation)).map((violation) => [violation, ["not found"]]);
  return Object.fromEntries([...found.entries().filter(([violation]) => isUnexpected(violation)), ...missing]);
}
