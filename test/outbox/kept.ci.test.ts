/** With a shared store, a row is kept until its event is delivered, and restores only an event that was lost. */

import { describe, expect, it } from "vitest";
import { acceptLoss } from "../copy/lab.ts";
import { keys, ORDERS, POLL } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { redisLab } from "../support/redis-lab.ts";
import { ago, insertOf, type OutboxConfig, type OutboxLab, openOutbox, usePostgres } from "./lab.ts";

const server = usePostgres();
const redis = redisLab();
const BOTH = { targets: ["a", "b"] };
const NOT_KEPT = { inbox: { keep: "0s" } };
const STORES = {
  Redis: async (): Promise<string> => (await redis.server()).url(),
  PostgreSQL: async (): Promise<string> => server().url(await server().newDatabase()),
};

async function trimmed(lab: OutboxLab) {
  await expect.poll(() => lab.status(), POLL).toMatchObject({ backlogBytes: "0", keptBytes: "0" });
}

async function expectGone(lab: OutboxLab, delivered: readonly string[]) {
  await lab.check();
  await lab.rows([]);
  await lab.settle();
  expect([lab.bodies(), await lab.metric("outbox_rows", "restored")]).toEqual([delivered, 0]);
}

for (const [name, newStore] of Object.entries(STORES)) {
  const open = async (config: OutboxConfig = {}) => openOutbox(server(), { ...config, store: await newStore() });

  describe(`targets on ${name}`, () => {
    it.for(["is paused", "fails"])("queues nothing again for one target while another %s", async (state) => {
      const lab = await open({ topic: BOTH });
      if (state === "fails") lab.respond = ({ target }) => (target === "b" ? 500 : 200);
      else await lab.pause("b");
      const stuck = state === "fails" ? { dead: 1 } : { waiting: 1 };
      await lab.insert("1");
      await lab.relayed();
      await lab.settle(stuck);
      await lab.pause("a");
      await lab.check();
      await lab.rows([{ pending: [lab.queue("b")] }]);
      // To a check, a forgotten record is the same as an expired one.
      const address = { namespace: lab.namespace, operation: "orders#a", key: "1" };
      const forgotten = await lab.client().call("AdminService/Forget", { address, reason: "test" });
      await lab.check();
      await lab.settle(stuck);
      expect([forgotten.outcome, lab.bodies(), await lab.metric("inbox_events")]).toEqual(["FORGOTTEN", ["1"], 1]);
    });

    it("sends no old event to an added target, and keeps the rows of a removed one", async () => {
      const lab = await open({ isSecured: true });
      await lab.pause("a");
      await lab.insert("old");
      await lab.relayed();
      await lab.deploy({ topic: BOTH });
      await lab.insert(lab.lost, "new");
      await lab.relayed();
      await lab.check();
      await lab.settle({ waiting: 3 });
      await lab.deploy({ topic: { targets: ["b"] } });
      await lab.check();
      await lab.rows(["old", "lost", "new"].map((body) => ({ body, pending: [lab.queue("a")] })));
      await lab.call("Discard", { ...ORDERS, state: "WAITING", reason: "test" });
      await lab.check();
      await lab.rows([]);
      expect(lab.bodies("b")).toEqual(["new"]);
    });

    it("waits for no target whose filter excludes the event", async () => {
      const lab = await open({ topic: BOTH, target: { events: ["paid"] }, targetB: { events: ["sent"] } });
      await lab.pause("a");
      await lab.insert('{"type":"paid"}', '{"type":"other"}');
      await lab.rows([{ pending: [lab.queue("a")] }]);
    });
  });

  describe(`an event does not come back on ${name}`, () => {
    it("after it was discarded untried, and deleted", async () => {
      const lab = await open({ topic: NOT_KEPT });
      await lab.pause("a");
      await lab.insert("1", { body: "2", stream: "s" });
      await lab.holdChecks();
      expect((await lab.call("Discard", { ...ORDERS, state: "WAITING", reason: "test" })).count).toBe(2);
      await lab.resume("a");
      await trimmed(lab);
      await expectGone(lab, []);
    });

    it.for([{ namespace: "other" }, { name: "other" }])("after its topic has changed to %o", async (topic) => {
      const lab = await open();
      await lab.insert("1");
      await lab.holdChecks();
      await lab.settle();
      const { name: renamed = "orders" } = topic;
      await lab.deploy({ topic, outbox: { topics: [renamed] } });
      await lab.sql(`UPDATE onceward_outbox SET topic = '${renamed}'`);
      await expectGone(lab, ["1"]);
    });

    it("after its dead letter has expired", async () => {
      const lab = await open({ topic: NOT_KEPT, environment: { ONCEWARD_UNFINISHED_RETENTION: "1h" } });
      lab.respond = () => 500;
      await lab.insert("1");
      await lab.holdChecks();
      await lab.settle({ dead: 1 });
      lab.respond = () => 200;
      // With a long retention, a dead letter is discarded an hour before its record expires.
      await lab.deploy({ topic: NOT_KEPT, environment: { ONCEWARD_UNFINISHED_RETENTION: "30d" } });
      await trimmed(lab);
      await expectGone(lab, []);
    });

    it.for(["erased", "deleted"])("after it was dropped as stale, and %s", async (end) => {
      const lab = await open({ topic: { order: "newer", ...(end === "deleted" && NOT_KEPT) } });
      await lab.insert({ body: "2", stream: "s", sequence: 2 });
      await lab.receives(["2"]);
      await lab.insert({ body: "1", key: "1", stream: "s", sequence: 1 });
      await lab.holdChecks();
      await lab.settle();
      const request = {
        address: { namespace: lab.namespace, operation: "orders", stream: "s", key: "1" },
        reason: "test",
      };
      if (end === "deleted") await trimmed(lab);
      else expect((await lab.client().call("AdminService/Erase", request)).outcome).toBe("ERASED");
      await expectGone(lab, ["2"]);
    });
  });
}

describe("a key whose event the inbox has deleted", () => {
  it.for([
    ["the embedded store", async (): Promise<undefined> => undefined, false],
    ["Redis, encrypted", STORES.Redis, true],
    ["PostgreSQL", STORES.PostgreSQL, false],
  ] as const)("is rejected with another body, and dropped with the same: %s", async ([, newStore, isSecured]) => {
    const lab = await openOutbox(server(), { topic: NOT_KEPT, store: await newStore(), isSecured });
    const rows = (body: string) => [null, "s"].map((stream) => ({ body, stream, key: "order-17" }));
    await lab.insert(...rows("paid"));
    await lab.receives(["paid", "paid"]);
    await trimmed(lab);
    await lab.insert(...rows("refunded"), ...rows("paid"));
    await lab.relayed();
    await lab.settle();
    await lab.check();
    await lab.rows(rows("refunded").map((row) => ({ ...row, error: expect.stringContaining("another body") })));
    expect(lab.bodies()).toEqual(["paid", "paid"]);
  });
});

describe("after the store has lost an event", () => {
  it("restores it only for the target that lacks it", async () => {
    const store = await redis.server();
    const lab = await openOutbox(server(), { store: store.url(), topic: BOTH });
    await lab.pause("b");
    await lab.insert("1");
    await lab.relayed();
    await lab.settle({ waiting: 1 });
    await lab.check();
    await store.restartEmpty();
    await acceptLoss(lab.client());
    await lab.check();
    await lab.receives(["1"], "b");
    await lab.settle();
    expect([lab.bodies(), await lab.metric("outbox_rows", "restored")]).toEqual([["1"], 1]);
  });

  it.for([
    ["max_age", { target: { max_age: "2d" } }],
    ["remember", { topic: { ...BOTH, remember: "2d", inbox: { keep: "1d" } } }],
    ["unfinished_retention", { environment: { ONCEWARD_UNFINISHED_RETENTION: "2d" } }],
  ] as const)("leaves a row that is older than %s to the operator", async ([limit, config]) => {
    const lab = await openOutbox(server(), { topic: BOTH, targetB: { max_age: "1h" }, ...config });
    const old = { ...lab.lost, created_at: ago(3 * DAY) };
    await lab.insert(old, { ...old, body: "delayed", not_before: ago(DAY) });
    await lab.rows([{ pending: [lab.queue("a")], error: expect.stringContaining(`older than ${limit} (2d)`) }]);
    await lab.receives(["delayed"]);
    await lab.sql("UPDATE onceward_outbox SET error = NULL");
    await lab.receives(["delayed", "lost"]);
    await lab.settle();
    expect(lab.bodies("b")).toEqual([]);
  });

  it("restores the rows of a stream in their order, if they are checked together", async () => {
    const lab = await openOutbox(server());
    await lab.insert(...keys(220).map((body) => ({ ...lab.lost, body, stream: "s", check_at: "infinity" })));
    await lab.sql("UPDATE onceward_outbox SET body = body WHERE id % 2 = 1"); // changes their order on disk
    await lab.check();
    await lab.receives(keys(220));
  });

  it("rejects a row for a queue that the settings lack", async () => {
    const lab = await openOutbox(server());
    const lists = [`{${lab.queue("a")},${lab.queue("b")}}`, "{other/orders/a}", "{a}", "{NULL}", "{{a},{b}}"];
    await lab.insert(...lists.map((pending) => ({ ...lab.lost, pending })));
    await lab.rows(lists.map(() => ({ error: expect.stringContaining("not in the settings") })));
  });

  it("keeps the row visible if a stream with order: next has passed it", async () => {
    const lab = await openOutbox(server(), { topic: { order: "next" }, target: { unknown_streams: "adopt" } });
    await lab.insert({ body: "9", stream: "s", sequence: 9 });
    await lab.relayed();
    await lab.settle();
    await lab.sql([8, 10].map((sequence) => insertOf({ ...lab.lost, stream: "s", sequence })).join(";"));
    await lab.rows([{ sequence: "8", error: expect.stringContaining("its stream has passed it") }]);
    await lab.receives(["9", "lost"]);
  });
});
