/** A dead letter whose record is gone. A store does not tell an expired or lost record from a forgotten one. */
import { expect, it, type TestContext } from "vitest";
import { epochMs } from "../../../src/base/units.ts";
import { recheck } from "../../../src/proxy/inbox/recheck.ts";
import type { DispatchContext, Route } from "../../../src/proxy/inbox/request.ts";
import { DAY, forgetCommand } from "../../support/commands.ts";
import { event, eventually, type LabOptions, onBothStores, openLab, PATH, QUICK, withClient } from "./lab.ts";

async function openWithoutRecord(context: TestContext, store: string | undefined, options: LabOptions = {}) {
  const lab = await openLab(context, store, { ...options, targets: { upstream: { ...QUICK, max_attempts: 1 } } });
  lab.upstream.respond = () => (lab.upstream.received.length === 1 ? 500 : 200);
  await lab.accept(event("a"));
  await lab.settled({ dead: 1 });
  await lab.deps.store.forget(lab.address("a"), forgetCommand());
  return { lab, request: { ...lab.queue(), reason: "test" } };
}

onBothStores("a dead letter without a record", (store) => {
  it("is sent by no recheck, duplicate or replay, but by a redrive", async (context) => {
    const { lab, request } = await openWithoutRecord(context, store());
    const dispatch = { deps: lab.deps, inbox: await lab.inbox() } as DispatchContext;
    await recheck(dispatch, { queue: lab.queue() } as Route, { set: "dead", size: 1, cursor: "" });
    await lab.accept(event("a"));
    await withClient(lab, async (call) => {
      for (const dryRun of [true, false]) {
        expect(await call("InboxService/Replay", { ...request, dryRun })).toMatchObject({ count: 0 });
      }
      const { deliveries } = await call("InboxService/ListDeliveries", lab.queue());
      expect(deliveries).toMatchObject([{ state: "DEAD", lastError: expect.stringMatching(/redrive or discard/) }]);
      expect(lab.upstream.ids()).toEqual(["a"]);
      expect(await call("InboxService/Redrive", request)).toMatchObject({ count: 1 });
    });
    await lab.settled();
    expect(lab.upstream.ids()).toEqual(["a", "a"]);
  });

  it("counts for both alerts until it is discarded", async (context) => {
    const { lab, request } = await openWithoutRecord(context, store(), { webhook: { inbox: { backlog_entries: 4 } } });
    const gauges = () => [lab.metrics().entries.dead, lab.deps.inboxCounters.source(PATH).fill];
    await eventually(() => expect(gauges()).toEqual([1, 0.25]));
    expect(await withClient(lab, (call) => call("InboxService/Discard", request))).toMatchObject({ count: 1 });
    await lab.settled();
    expect([lab.upstream.ids(), (await lab.status())?.backlogEntries ?? 0]).toEqual([["a"], 0]);
  });
});

it.concurrent("a dead letter without a record needs a confirmation for a redrive after 90 days", async (context) => {
  let laterMs = 0;
  const override: LabOptions["override"] = ({ clock }) => ({
    clock: { ...clock, now: () => epochMs(clock.now() + laterMs) },
  });
  const { lab, request } = await openWithoutRecord(context, undefined, { override });
  await withClient(lab, async (call) => {
    laterMs = 89 * DAY;
    expect(await call("InboxService/Redrive", { ...request, dryRun: true })).toMatchObject({ count: 1 });
    laterMs = 91 * DAY;
    expect(await call("InboxService/Redrive", request)).toMatchObject({ count: 0, tooOld: 1 });
    expect(await call("InboxService/Redrive", { ...request, allowOld: true })).toMatchObject({ count: 1 });
  });
});
