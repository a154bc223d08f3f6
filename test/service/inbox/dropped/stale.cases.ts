import { expect, it } from "vitest";
import { type OpenLab, ORDERS } from "../lab.ts";
import { drops, enqueueInTurn, staleKeys, warningOf } from "./steps.ts";

const REASON = { reason: "test" };
const STREAM = { stream: "#a orders s", ...REASON };

export function staleCases(open: OpenLab): void {
  it("lists, counts and warns of the events of a restarted counter, and sends them on request", async () => {
    const lab = await open({ topic: { order: "next" } });
    await enqueueInTurn(lab, "old-1", "old-2", "old-2");
    expect([await drops(lab), await warningOf(lab.client(), "EVENTS_DROPPED")]).toEqual([0, undefined]);
    await enqueueInTurn(lab, "new-1", "new-2", "new-3");
    expect([await staleKeys(lab), await drops(lab)]).toEqual([["new-1", "new-2"], 2]);
    expect(await warningOf(lab.client(), "EVENTS_DROPPED")).toMatch(/number 2 was already used.*counter restarted/);
    expect((await lab.call("ListQueues", {})).queues).toMatchObject([{ stale: "2" }]);
    expect((await lab.call("ListDeliveries", ORDERS)).deliveries).toEqual([]);
    const show = (key: string) => lab.call("GetEvent", { source: "orders", key });
    expect(await show("new-1")).toMatchObject({ event: { order: "next" }, targets: [{ stale: true }] });
    expect(await show("old-1")).toMatchObject({ targets: [{ stale: false }] });
    for (const rpc of ["Discard", "Redrive"] as const) {
      await expect(lab.call(rpc, { ...ORDERS, ...REASON, state: "STALE" })).rejects.toThrow("must be one of");
    }

    const replay = (fields = {}) => lab.call("Replay", { ...ORDERS, ...REASON, ...fields }).finally(lab.settle);
    expect(await replay()).toMatchObject({ count: 2, stale: 2 });
    expect(await replay({ key: "new-1", stream: "s", run: "stale" })).toMatchObject({ count: 1, stale: 0 });
    await lab.client().call("SequenceService/Reset", { namespace: lab.namespace, ...STREAM, expectedLast: 3, to: 1 });
    expect(await replay({ key: "new-2" })).toMatchObject({ count: 1, stale: 0 });
    expect(lab.bodies()).toEqual(["old-1", "old-2", "new-3", "new-1", "new-2"]);
  });

  it("lists a late event under newer, and warns only of one that is far behind", async () => {
    const lab = await open({ topic: { order: "newer" } });
    await enqueueInTurn(lab, "old-500", "tie-500", "late-499");
    expect([await staleKeys(lab), await drops(lab)]).toEqual([["late-499"], 0]);
    await enqueueInTurn(lab, "new-1");
    expect([await staleKeys(lab), await drops(lab)]).toEqual([["new-1", "late-499"], 1]);
    await lab
      .client()
      .call("SequenceService/Reset", { namespace: lab.namespace, ...STREAM, expectedLast: 500, to: 0, epoch: 1 });
    await enqueueInTurn(lab, "later-600");
    expect(await staleKeys(lab)).toContain("later-600");
    expect(await warningOf(lab.client(), "EVENTS_DROPPED")).toContain("reset to epoch 1");
    expect(lab.bodies()).toEqual(["old-500", "tie-500"]);
  });

  it("lists a failed event that gave way to a newer one, before that one is delivered", async () => {
    const target = { max_attempts: 0, backoff_base: "1h", backoff_cap: "1h" };
    const lab = await open({ topic: { order: "newer" }, target });
    lab.respond = () => 422;
    for (const sequence of [1, 2]) await lab.enqueue(`e${sequence}`, "s", sequence);
    await lab.settle({ waiting: 1 });
    expect(await staleKeys(lab)).toEqual(["e1"]);
  });

  it("does not list a waiting event, a dead letter or a filtered event that its stream has passed", async () => {
    const lab = await open({ topic: { order: "newer", targets: ["a", "b"] }, target: { events: ["paid"] } });
    const enqueue = (key: string, type: string, sequence: number) =>
      lab.client().enqueue("orders", key, { key, type }, { namespace: lab.namespace, stream: "s", sequence });
    lab.respond = ({ body }) => (body.includes("dead") ? 422 : 200);
    await enqueue("dead", "paid", 1);
    await lab.settle({ dead: 2 });
    await enqueue("sent", "paid", 5);
    await lab.settle({ dead: 2 });
    await lab.call("PauseQueue", { ...ORDERS, ...REASON });
    await enqueue("late", "paid", 2);
    await enqueue("other", "x", 3);
    await lab.settle({ dead: 2, waiting: 1 });
    expect([await staleKeys(lab), await staleKeys(lab, { ...ORDERS, target: "b" })]).toEqual([[], ["late"]]);
  });

  it("lists an event that another target has yet to drop, while a later one waits", async () => {
    const lab = await open({ topic: { order: "newer", targets: ["a", "b"] } });
    const b = { ...ORDERS, target: "b" };
    await enqueueInTurn(lab, "sent-5");
    await lab.call("PauseQueue", { ...ORDERS, ...REASON });
    await lab.enqueue("late", "s", 2);
    await lab.settle({ waiting: 1 });
    await lab.call("PauseQueue", { ...b, ...REASON });
    await lab.enqueue("next", "s", 6);
    expect([await staleKeys(lab), await staleKeys(lab, b)]).toEqual([[], ["late"]]);
  });

  it("logs a STRICT_NEXT event that a higher epoch has made stale", async () => {
    const lab = await open();
    const begin = (epoch: number, sequence: number) => {
      const address = { namespace: lab.namespace, stream: "s", key: `${epoch}-${sequence}` };
      return lab
        .client()
        .call("IdempotencyService/Begin", { address, ordering: { mode: "STRICT_NEXT", epoch, sequence } });
    };
    await begin(0, 1);
    await begin(1, 5);
    expect(await begin(0, 2)).toMatchObject({ outcome: "STALE" });
    expect(lab.logged).toContainEqual(expect.objectContaining({ msg: expect.stringContaining("a higher epoch") }));
  });
}
