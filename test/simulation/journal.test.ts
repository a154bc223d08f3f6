import { expect, it } from "vitest";
import { holeText } from "../../src/reconcile/holes.ts";
import { countByKey, journalViolations, type Period, printedHoles } from "./journal.ts";

const successes = ["a", "b", "c"].map((key, n) => ({ key, from: 100 * (n + 1), to: 100 * (n + 1) + 10 }));
const violations = (rows: string[], holes: Period[] = []) =>
  journalViolations({ rows, holes, successes, effects: countByKey(successes) }).map((line) => line.split(":")[0]);

it("finds each kind of difference between a journal and the target, and accepts a gap only in a hole", () => {
  expect(violations(["a", "b", "c"])).toEqual([]);
  expect(violations(["a", "c"], [{ from: 205, to: 250 }])).toEqual([]);
  expect(violations(["a", "c"], [{ from: 0, to: 150 }])).toEqual(["no journal row"]);
  expect(violations(["a", "b", "b", "c", "x"])).toEqual(["no effect", "no effect"]);
  expect(violations([], [{ from: 0, to: Infinity }])).toEqual(["empty journal"]);
});

it("reads the holes that the CLI prints", () => {
  const time = new Date(5000).toISOString();
  const lines = [
    { reason: "LOST", to: time },
    { reason: "OFF", from: time },
  ].map((hole) => `warning: ${holeText(hole)}`);
  expect(printedHoles(lines.join("\n"))).toMatchObject([
    { from: 0, to: 5000 },
    { from: 5000, to: Infinity },
  ]);
});
