/** A sidecar that is blocked by CPU throttling or its own work must not mistake that for a Redis timeout. */
import { expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";
import { live, main, redisLab } from "../../support/redis-lab.ts";
import { subjectOf } from "../../support/subject.ts";

const [records, leases] = [redisLab(), leaseLab()];

/** Timeout of the store and the lease nodes, in ms. This process is blocked for several times as long. */
const TIMEOUT = durationMs(150);

function blockEventLoop(): void {
  const end = monotonicMs() + 5 * TIMEOUT;
  while (monotonicMs() < end);
}

it("store calls do not time out because the sidecar's own event loop was blocked", async () => {
  const server = await records.server();
  const store = await records.open(main(server), { commandTimeout: TIMEOUT });
  const many = Array.from({ length: 500 }, () => subjectOf(live(store)).begin());
  await new Promise((resolve) => setImmediate(resolve)); // the calls have been sent
  blockEventLoop();
  expect((await Promise.all(many)).every(({ kind }) => kind === "started")).toBe(true);
});

it("lease Acquires do not time out because the sidecar's own event loop was blocked", async () => {
  const store = await leases.open(await leases.nodes(3), { nodeTimeout: TIMEOUT });
  const many = Array.from({ length: 100 }, (_, n) => {
    return store.acquire({ ...ADDRESS, resource: `report ${n}` }, leaseOf());
  });
  await new Promise((resolve) => setImmediate(resolve)); // the calls have been sent
  blockEventLoop();
  blockEventLoop();
  const settled = await Promise.allSettled(many);
  expect(settled.filter(({ status }) => status === "rejected")).toEqual([]);
  for (const one of settled) if (one.status === "fulfilled") acquired(one.value);
});
