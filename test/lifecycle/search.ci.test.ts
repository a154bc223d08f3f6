import { describe, expect, it } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { PRODUCT, type Product } from "./product.ts";
import { FURTHER, MAIN, NOT_COMMITTED, TWICE } from "./scenarios.ts";
import { search, surprisesOf } from "./search.ts";
import { NO_TOKEN } from "./world.ts";

const SLOW = { timeout: 600_000 };

it.for(Object.entries(MAIN))("no order of events breaks a promise with %s", SLOW, ([, scenario]) => {
  expect(surprisesOf(scenario)).toEqual({});
});

function traceOf(violation: string, scenario: keyof typeof MAIN, fault: Partial<Product>): string[] {
  return search(MAIN[scenario], { fault, until: (found) => found === violation }).get(violation) ?? [];
}

describe("the search finds a planted fault:", SLOW, () => {
  it("a cleanup that repeats an ordinary Begin, with the shortest trace", () => {
    expect(traceOf("a background cleanup fenced a result", "an effect row", { hasResumeOnly: false })).toEqual([
      "A: Begin -> started",
      "A: effect happens",
      "B: gives up on Begin",
      "time: +30 s",
      "B: looks for its attempt in the background",
      "A: Complete succeeded -> fenced",
    ]);
  });

  it("a cleanup that releases another caller's attempt", () => {
    const isAttemptOf: Product["isAttemptOf"] = ({ state }) => state === "in_progress";
    expect(traceOf(TWICE, "holding", { isAttemptOf })).toContain("B: Release -> released");
  });

  it("groups that ignore an earlier unknown outcome", () => {
    const groupOf: Product["groupOf"] = (record, now) => ({ ...PRODUCT.groupOf(record, now), maybeExecuted: false });
    expect(traceOf(TWICE, "a provider's key", { groupOf })).toContain(
      'operator: selects the group "connection refused"',
    );
  });

  it("a bulk --error that ignores an earlier unknown outcome", () => {
    const trace = traceOf(TWICE, "a provider's key", { errorHidesOutcome: () => false });
    expect(trace).toContain('operator: selects --error "connection refused"');
  });

  it("a Begin that ignores the retry window", () => {
    const decideBegin: Product["decideBegin"] = (record, at, command, context) =>
      PRODUCT.decideBegin(record, at, { ...command, retryWindowMs: durationMs(0) }, context);
    expect(traceOf(TWICE, "a provider's key", { decideBegin })).toContain("time: +23 h");
  });

  it("a late success that does not advance its stream while a newer event runs", () => {
    const decideComplete: Product["decideComplete"] = (...given) => {
      const { stream, ...decision } = PRODUCT.decideComplete(...given);
      return { ...decision, ...(stream && decision.outcome.kind !== "superseded" && { stream }) };
    };
    const options = { fault: { decideComplete }, until: (found: string) => found === NOT_COMMITTED };
    expect(search(FURTHER["a monotonic stream"]!, options).get(NOT_COMMITTED)?.at(-1)).toMatch(/-> superseded$/);
  });

  it("a Resolve that ignores the token", () => {
    const decideResolve: Product["decideResolve"] = (record, command, context) =>
      PRODUCT.decideResolve(record, { ...command, token: NO_TOKEN }, context);
    expect(traceOf(TWICE, "holding", { decideResolve })).toContain("operator: Resolve retry -> resolved");
  });
});
