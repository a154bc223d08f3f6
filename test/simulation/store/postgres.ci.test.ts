/** The short version of `npm run chaos -- store --store postgres`. */
import { it } from "vitest";
import { runStoreChaos } from "./chaos.ts";

const RUN = { store: "postgres", seed: Number(process.env.ONCEWARD_SEED ?? 1), rounds: 1, pauseMs: 500 } as const;

it("a synchronous replica loses nothing while three sidecars race", { timeout: 300_000 }, async ({ expect }) => {
  const report = await runStoreChaos({ ...RUN, durability: "replicas:1", faults: ["lose", "sidecar"] });
  expect(report).toMatchObject({ violations: [], lost: 0 });
  expect(Math.min(report.effects, report.events)).toBeGreaterThan(0);
});

it("promoting a lagging replica loses writes, and each is reported", { timeout: 300_000 }, async ({ expect }) => {
  const report = await runStoreChaos({ ...RUN, durability: "none", faults: ["isolate"] });
  expect(report.violations).toEqual([]);
  expect(report.lost).toBeGreaterThan(0);
});
