/** The short version of `npm run chaos -- store`, which also checks how fast service resumes. */
import { it } from "vitest";
import { runStoreChaos } from "./chaos.ts";

const RUN = { seed: Number(process.env.ONCEWARD_SEED ?? 1), rounds: 1, pauseMs: 1000 };

it.for([
  { store: "sentinel", faults: ["isolate"] },
  { store: "cluster", faults: ["isolate", "move"] },
] as const)("replicas:1 loses nothing on $store through $faults", { timeout: 300_000 }, async (run, { expect }) => {
  const report = await runStoreChaos({ ...RUN, ...run, durability: "replicas:1" });
  expect(report).toMatchObject({ violations: [], lost: 0, gaps: 0 });
  expect(Math.min(report.effects, report.events)).toBeGreaterThan(0);
});

it("without durability, a failover loses writes, and each is reported", { timeout: 300_000 }, async ({ expect }) => {
  const report = await runStoreChaos({ ...RUN, store: "cluster", faults: ["isolate"], durability: "none" });
  expect(report.violations).toEqual([]);
  expect(report.lost).toBeGreaterThan(0);
});
