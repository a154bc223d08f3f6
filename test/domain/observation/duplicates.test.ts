import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { DuplicateFinder, type RequestMatch } from "../../../src/domain/observation/duplicates.ts";
import { effectOf } from "../../../src/domain/observation/effect.ts";
import type { Observation } from "../../../src/domain/observation/observation.ts";

const HOUR = 3_600_000;
const WINDOW = durationMs(24 * HOUR);
/** The seed that a failure prints can be given by ONCEWARD_SEED, to try the same requests again. */
const RUNS = { numRuns: 500, ...(process.env.ONCEWARD_SEED && { seed: Number(process.env.ONCEWARD_SEED) }) };

const digest = (number: number) => number.toString(16).padStart(16, "0");

function request(given: Partial<Observation> = {}): Observation {
  return {
    ...{ at: epochMs(1000), took: durationMs(10), route: "POST /charges", ended: 201 },
    ...{ request: digest(1), scope: digest(2), ...given },
  };
}

function findIn(observations: readonly Observation[], window = WINDOW): (RequestMatch | undefined)[] {
  const finder = new DuplicateFinder(window);
  return observations.map((one) => finder.add(one));
}

const anyRequest = fc
  .record({
    at: fc.integer({ min: 0, max: 60 * HOUR }),
    took: fc.constantFrom(0, 10, 20 * 60_000),
    request: fc.integer({ min: 1, max: 3 }),
    scope: fc.option(fc.integer({ min: 1, max: 2 }), { nil: undefined }),
    key: fc.option(fc.integer({ min: 1, max: 2 }), { nil: undefined }),
    ended: fc.constantFrom<Observation["ended"][]>(201, 303, 422, 429, 500, "unreachable", "broken"),
  })
  .map(({ at, took, request: body, scope, key, ended }) =>
    request({
      ...{ at: epochMs(at), took: durationMs(took), request: digest(body), ended },
      ...{ scope: scope === undefined ? scope : digest(scope), key: key === undefined ? key : digest(key) },
    }),
  );

const anyLog = fc
  .array(anyRequest, { maxLength: 60 })
  .map((all) => all.sort((one, other) => one.at + one.took - other.at - other.took));

/** Equal requests, cut wherever the window of the first of them is over. */
function groupsOf(log: readonly Observation[]): Observation[][] {
  const equal = Map.groupBy(log, ({ request: body, scope, key }) => `${body} ${scope} ${key}`);
  return [...equal.values()].flatMap((all) => {
    const groups: Observation[][] = [];
    for (const one of all) {
      const [last] = groups.slice(-1);
      if (last?.[0] === undefined || one.at - last[0].at > WINDOW) groups.push([one]);
      else last.push(one);
    }
    return groups;
  });
}

describe("duplicates in a log", () => {
  it("are all but the first of each group of equal requests, whatever lies between them", async () => {
    await fc.assert(
      fc.property(anyLog, (log) => {
        const found = findIn(log).filter((one) => one?.kind === "duplicate");
        const groups = groupsOf(log);
        expect(found.length).toBe(log.length - groups.length);
        const again = groups.map((group) => group.filter(({ ended }) => effectOf(ended) === "done").length - 1);
        const twice = again.reduce((sum, count) => sum + Math.max(count, 0), 0);
        expect(found.filter(({ repeated }) => repeated === "done").length).toBe(twice);
        const open = groups.map((group) => group.filter(({ ended }) => effectOf(ended) !== "none").length - 1);
        const perhaps = open.reduce((sum, count) => sum + Math.max(count, 0), 0) - twice;
        expect(found.filter(({ repeated }) => repeated === "unknown").length).toBe(perhaps);
      }),
      RUNS,
    );
  });

  it("are found among more requests than are remembered at the start", () => {
    const day = Array.from({ length: 30_000 }, (_, n) =>
      request({ at: epochMs(n * 5000), request: digest(0x5bd1e995 * n) }),
    );
    // Each hundredth is sent again two minutes later.
    const log = day.flatMap((one, n) => {
      const before = day[n - 24];
      return before !== undefined && n % 100 === 0 ? [one, { ...before, at: one.at }] : [one];
    });
    const found = findIn(log).map((one) => one?.kind === "duplicate" && one.gap);
    expect(found.filter((gap) => gap !== false)).toEqual(Array.from({ length: 299 }, () => 120_000));
  });

  it("tell how soon they came, and whether the first still ran", () => {
    const first = request({ took: durationMs(3000) });
    const found = findIn([
      { ...first, at: epochMs(3000), took: durationMs(500) },
      first,
      { ...first, at: epochMs(9000) },
    ]);
    expect(found).toEqual([
      undefined,
      { kind: "duplicate", gap: 2000, isConcurrent: true, repeated: "done" },
      { kind: "duplicate", gap: 6000, isConcurrent: false, repeated: "done" },
    ]);
  });

  it("are no requests whose idempotency keys differ; one soon after is told apart", () => {
    const [one, other] = [request({ key: digest(8) }), request({ key: digest(9) })];
    expect(findIn([one, other])).toEqual([undefined, { kind: "other-key" }]);
    expect(findIn([one, { ...other, at: epochMs(HOUR) }])).toEqual([undefined, undefined]);
  });

  it("are told apart where the key is the same and the caller's token is not", () => {
    const one = request({ key: digest(8) });
    expect(findIn([one, { ...one, scope: digest(3) }])).toEqual([undefined, { kind: "other-scope" }]);
    expect(findIn([request(), request({ scope: digest(3) })])).toEqual([undefined, undefined]);
  });

  it("end with the window of the first of them", () => {
    const [one, later] = [request(), request({ at: epochMs(1000 + WINDOW) })];
    expect(findIn([one, later])[1]).toMatchObject({ kind: "duplicate" });
    expect(findIn([one, { ...later, at: epochMs(1001 + WINDOW) }])[1]).toBeUndefined();
  });
});
