/** A sidecar that is held up, by a limit on its CPU or by its own work, blames nobody else for it. */
import { expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";
import { live, main, redisLab } from "../../support/redis-lab.ts";
import { subjectOf } from "../../support/subject.ts";

const [records, leases] = [redisLab(), leaseLab()];

/** Time-out of a store and of lease nodes, ms. This process is held up for several times as long. */
const TIMEOUT = durationMs(150);

function holdUp(): void {
  const end = monotonicMs() + 5 * TIMEOUT;
  while (monotonicMs() < end);
}

it("calls of a sidecar that was held up are answered, since Redis was not silent", async () => {
  const server = await records.server();
  const store = await records.open(main(server), { commandTimeout: TIMEOUT });
  const many = Array.from({ length: 500 }, () => subjectOf(live(store)).begin());
  await new Promise((resolve) => setImmediate(resolve)); // they have gone out
  holdUp();
  expect((await Promise.all(many)).every(({ kind }) => kind === "started")).toBe(true);
});

it("leases of a sidecar that was held up are given out, since the nodes were not silent", async () => {
  const store = await leases.open(await leases.nodes(3), { nodeTimeout: TIMEOUT });
  const many = Array.from({ length: 100 }, (_, n) => {
    return store.acquire({ ...ADDRESS, resource: `report ${n}` }, leaseOf());
  });
  await new Promise((resolve) => setImmediate(resolve)); // they have gone out
  holdUp();
  holdUp();
  const settled = await Promise.allSettled(many);
  expect(settled.filter(({ status }) => status === "rejected")).toEqual([]);
  for (const one of settled) if (one.status === "fulfilled") acquired(one.value);
});
