import { expect, it, vi } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { leaseRecordAddress } from "../../../src/domain/lease.ts";
import { DAY, HOUR } from "../../support/commands.ts";
import { operatorOver } from "../../support/operator.ts";
import { openRedis } from "../../support/redis-harness.ts";
import { narrow } from "../../support/subject.ts";

it("the sweep removes expired leases from the index, and does not read all the recent ones", async (context) => {
  const harness = await openRedis(2);
  context.onTestFinished(harness.close);
  const { namespace, deps } = await operatorOver(harness.store);
  const acquire = async (resource: string) => {
    const command = { leaseId: resource, owner: "", ttlMs: durationMs(HOUR) };
    return narrow("acquired", await deps.leases.acquire({ namespace, resource }, command));
  };
  const use = async (resource: string) =>
    deps.leases.release({ namespace, resource }, { leaseId: resource, token: (await acquire(resource)).token });
  const names = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}-${n}`);
  const entries = async () => {
    const counts = harness.places.map(({ client, keys }) => client.zcard(keys.unfinished(`lease:${namespace}`)));
    return (await Promise.all(counts)).reduce((sum, count) => sum + count);
  };
  // Another sidecar has used the namespace.
  const other = await operatorOver(harness.store);
  other.deps.indexer.noteNamespace(namespace);
  await other.deps.indexer.flush();

  await Promise.all(names("old", 1200).map(use));
  await harness.advance(40 * DAY);
  // The test's clock does not make Redis expire the keys.
  await Promise.all(names("old", 1200).map((resource) => harness.lose(leaseRecordAddress({ namespace, resource }))));
  await Promise.all([...names("recent", 2400).map(use), acquire("held")]);
  expect(await entries()).toBe(3601);

  await deps.indexer.sweep();
  await expect.poll(entries).toBe(2401);
  expect(await deps.leases.inspect({ namespace, resource: "held" })).toBeDefined();

  const census = vi.spyOn(harness.store, "census");
  await deps.indexer.sweep();
  expect(census).toHaveBeenCalledTimes(2);
});
