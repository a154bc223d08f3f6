import { expect, it } from "vitest";
import { uniqueId } from "../../../src/base/random.ts";
import { sleep } from "../../../src/base/wait.ts";
import { acquireLease } from "../../../src/service/lease/acquire.ts";
import { releaseLease } from "../../../src/service/lease/release.ts";
import { SECOND } from "../../support/commands.ts";
import { leaseLab } from "../../support/lease-lab.ts";
import { openReference } from "../../support/reference-store.ts";
import { caller, received, serviceOver } from "../../support/service.ts";

const lab = leaseLab();
const ROUNDS = 12;
const NEWCOMERS = 12;

/** Votes are split among those who ask at once: only one of a line may ask. */
it("on lease nodes, too, whoever has waited longest is served first", { timeout: 120_000 }, async () => {
  const deps = serviceOver((await openReference()).store, { leases: await lab.open(await lab.nodes(3)) });
  const first: string[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const address = { namespace: "default", resource: `account-${round}` };
    const acquire = async (waitMs: number) => {
      const request = received("LeaseService", "Acquire", { ...address, attemptId: uniqueId(), waitMs });
      const { outcome, leaseId = "", fencingToken = 0 } = await acquireLease(deps, request, caller());
      if (outcome !== "ACQUIRED") throw new Error("the lease was not acquired");
      const held = received("LeaseService", "Release", { ...address, leaseId, fencingToken });
      return () => releaseLease(deps, held);
    };
    const served: string[] = [];
    const wait = async (name: string) => {
      const release = await acquire(30 * SECOND);
      served.push(name);
      await release();
    };
    const giveBack = await acquire(0);
    const waiting = [wait("the first in line")];
    await expect.poll(() => deps.waiting.waiting).toBe(1);
    for (let n = 0; n < NEWCOMERS; n++) {
      waiting.push(wait("a newcomer"));
      if (n === NEWCOMERS / 2) waiting.push(giveBack().then(() => {}));
      await sleep(2);
    }
    await Promise.all(waiting);
    first.push(served[0] ?? "");
  }
  expect(first).toEqual(Array(ROUNDS).fill("the first in line"));
});
