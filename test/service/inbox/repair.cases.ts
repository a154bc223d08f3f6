import { describe, expect, it } from "vitest";
import { allPages, keys, type OpenLab, ORDERS, POLL } from "./lab.ts";

const AUDIT = { reason: "the target is fixed", actor: "on-call" };

export function repairCases(open: OpenLab): void {
  describe("Redrive", () => {
    it("retries the selected dead letters of one target, after a dry run that changes nothing", async () => {
      const lab = await open({ topic: { targets: ["a", "b"] } });
      lab.respond = () => 500;
      const [first] = await Promise.all(keys(5, "secret-").map((key) => lab.enqueue(key)));
      await lab.settle({ dead: 10 });
      lab.respond = () => 200;
      expect((await lab.call("Redrive", { ...ORDERS, dryRun: true })).count).toBe(5);
      expect((await lab.call("Redrive", { ...ORDERS, ...AUDIT, key: "secret-1" })).count).toBe(1);
      await lab.settle({ dead: 9 });
      expect(lab.accepted).toMatchObject([{ target: "a", headers: { "onceward-attempt": "2" } }]);
      const audit = lab.logged.filter((line) => line.audit === "inbox_redrive");
      expect(audit).toMatchObject([
        { outcome: "dry_run", count: 5 },
        { ...ORDERS, ...AUDIT, namespace: lab.namespace, outcome: "done", count: 1, events: [first?.eventId] },
      ]);
      expect(JSON.stringify(audit)).not.toContain("secret-");
      const pages = await allPages((pageToken) => lab.call("Redrive", { ...ORDERS, pageSize: 3, pageToken }));
      expect(pages.map(({ count }) => count)).toEqual([3, 1]);
      await lab.settle({ dead: 5 });
      expect(lab.bodies().sort()).toEqual(keys(5, "secret-"));
    });

    it("keeps the order of a stream's dead letters", async () => {
      const lab = await open();
      lab.respond = () => 500;
      for (const key of keys(8)) await lab.enqueue(key, "s");
      await lab.settle({ dead: 8 });
      let requests = 0;
      // Every first try fails, so a later event would overtake if the entries were sent concurrently.
      lab.respond = () => (requests++ % 2 === 0 ? 500 : 200);
      await lab.call("Redrive", ORDERS);
      await lab.settle();
      expect(lab.bodies()).toEqual(keys(8));
    });

    it("unblocks a stream with order: next", async () => {
      const lab = await open({ topic: { order: "next" } });
      lab.respond = () => 500;
      for (const [index, key] of keys(3).entries()) await lab.enqueue(key, "s", index + 1);
      await lab.settle({ dead: 1, parked: 1, waiting: 1 });
      lab.respond = () => 200;
      await lab.call("Redrive", { ...ORDERS, stream: "s" });
      await lab.settle();
      expect(lab.bodies()).toEqual(keys(3));
    });
  });

  describe("Discard", () => {
    it("fails the record for `remember`, so that the same key is not delivered later", async () => {
      const lab = await open({ topic: { remember: "90d" } });
      lab.respond = () => 500;
      await Promise.all(keys(2).map((key) => lab.enqueue(key)));
      await lab.settle({ dead: 2 });
      lab.respond = () => 200;
      expect((await lab.call("Discard", { ...ORDERS, dryRun: true })).count).toBe(2);
      expect(await lab.call("Discard", { ...ORDERS, ...AUDIT, key: "e1" })).toMatchObject({ count: 1, skipped: 0 });
      const record = (await lab.call("GetEvent", { source: "orders", key: "e1" })).targets[0]?.record;
      expect(record).toMatchObject({ state: "FAILED", lastError: expect.stringContaining("500") });
      expect(Date.parse(record?.expiresAt ?? "") - Date.parse(record?.finishedAt ?? "")).toBe(90 * 86_400_000);
      expect(lab.logged.findLast(({ audit }) => audit === "inbox_discard")).toMatchObject({ ...AUDIT, state: "dead" });
      await lab.enqueue("e1");
      await lab.settle({ dead: 1 });
      expect(lab.accepted).toEqual([]);
    });

    it("skips an attempt in progress, and removes waiting and parked entries that have no record", async () => {
      const lab = await open({ topic: { order: "next" } });
      const [arrived, release] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
      lab.respond = () => {
        arrived.resolve();
        return release.promise;
      };
      for (const [key, stream, at] of [
        ["live", "s", 1],
        ["behind", "s", 2],
        ["early", "t", 2],
      ] as const) {
        await lab.enqueue(key, stream, at);
      }
      await arrived.promise;
      await lab.settle({ waiting: 2, parked: 1 });
      expect((await lab.call("Discard", ORDERS)).count).toBe(0);
      for (const dryRun of [true, false]) {
        expect(await lab.call("Discard", { ...ORDERS, state: "WAITING", dryRun })).toMatchObject({
          count: 1,
          skipped: 1,
        });
      }
      expect((await lab.call("Discard", { ...ORDERS, state: "PARKED" })).count).toBe(1);
      release.resolve(200);
      await lab.settle();
      expect(lab.bodies()).toEqual(["live"]);
    });
  });

  it("the next sidecar finishes a Redrive and a Discard that stopped after their Resolve", async () => {
    const lab = await open();
    lab.respond = () => 500;
    await Promise.all(["RETRY", "FAILED"].map((key) => lab.enqueue(key)));
    await lab.settle({ dead: 2 });
    // Without the topic nothing is rechecked, which leaves the state of a crash between the two steps.
    await lab.restart({ topic: null });
    for (const { key, address } of (await lab.call("ListDeliveries", ORDERS)).deliveries) {
      await lab.client().call("AdminService/Resolve", { address, resolution: key as "RETRY" | "FAILED" });
    }
    await lab.settle({ dead: 2 });
    lab.respond = () => 200;
    await lab.restart({});
    await expect.poll(() => lab.bodies(), POLL).toEqual(["RETRY"]);
    await lab.settle();
    expect(lab.bodies()).toEqual(["RETRY"]);
  });
}
