import { describe, expect, it } from "vitest";
import { MISMATCH } from "../../../src/service/idempotency/mistakes.ts";
import { type OpenLab, ORDERS, POLL } from "./lab.ts";

export function enqueueCases(open: OpenLab): void {
  describe("Enqueue", () => {
    it("delivers an event once to each target, and rejects its key with another body", async () => {
      const lab = await open({ topic: { targets: ["a", "b"] } });
      const outcomes = await Promise.all([lab.enqueue("k 🎉"), lab.enqueue("k 🎉")]);
      expect(outcomes.map(({ kind }) => kind).sort()).toEqual(["accepted", "duplicate"]);
      const other = lab.client().enqueue("orders", "k 🎉", "other", { namespace: lab.namespace });
      await expect(other).rejects.toMatchObject({ code: "ALREADY_EXISTS", reason: "MISMATCH", outcomeUnknown: false });
      expect(lab.logged.filter(({ msg }) => msg === MISMATCH)).toMatchObject([{ record: outcomes[0].eventId }]);
      await lab.settle();
      expect(await lab.enqueue("k 🎉")).toEqual({ kind: "duplicate", eventId: outcomes[0].eventId });
      await lab.settle();
      expect([lab.bodies("a"), lab.bodies("b")]).toEqual([["k 🎉"], ["k 🎉"]]);
      expect(lab.accepted[0]?.headers["webhook-id"]).toBe(`msg_${outcomes[0].eventId}`);
    });

    it("reports a duplicate after the delivered event was deleted", async () => {
      const lab = await open({ topic: { inbox: { keep_bytes: "0B" } } });
      const { eventId } = await lab.enqueue("k", "s");
      await expect.poll(() => lab.call("GetEvent", { source: "orders", eventId }), POLL).toHaveProperty("targets", []);
      expect((await lab.enqueue("k", "s")).kind).toBe("duplicate");
      await lab.settle();
      expect(lab.bodies()).toEqual(["k"]);
    });

    it("sends bytes and strings unchanged, and other values as JSON", async () => {
      const lab = await open();
      const large = Buffer.alloc(4_000_000, Buffer.from([0xff, 0, 1]));
      const send = (key: string, body: unknown, contentType?: string) =>
        lab.client().enqueue("orders", key, body, { namespace: lab.namespace, stream: "s", contentType });
      await send("1", { cents: 100n });
      await send("2", "<a/>", "application/xml");
      await send("3", "");
      await send("4", large);
      await lab.settle();
      expect(lab.bodies().slice(0, 3)).toEqual(['{"cents":"100"}', "<a/>", ""]);
      expect(lab.accepted[3]?.body.equals(large)).toBe(true);
      expect(lab.accepted.map(({ headers }) => headers["content-type"])).toEqual([
        ...["application/json", "application/xml", "text/plain; charset=utf-8", "application/octet-stream"],
      ]);
      for (const body of [undefined, new Map([[1, 2]]), { paid: Promise.resolve(1) }, new ArrayBuffer(1)]) {
        await expect(send("5", body)).rejects.toThrow(/^body(\.paid)? cannot be written as JSON/);
      }
      await expect(send("6", Buffer.alloc(4 * 1024 * 1024))).rejects.toMatchObject({ code: "RESOURCE_EXHAUSTED" });
    });

    it("names the field and the fix for an invalid request, and stores nothing", async () => {
      const lab = await open({ topic: { order: "next" }, webhook: { scheme: "github" } });
      for (const [change, message] of [
        [{ topic: "order" }, `topic: is not configured in namespace ${lab.namespace}: use one of orders`],
        [{ topic: "/hook" }, "topic: is not configured"],
        [{ namespace: "" }, "in namespace default: check the namespace"],
        [{ key: "" }, "key: must not be empty"],
        [{ key: "k".repeat(513) }, "key: is 513 bytes long"],
        [{ contentType: "text/plain\r\nX-Admin: 1" }, "content_type: must be printable ASCII"],
        [{ stream: "s" }, "sequence: is required with a stream"],
        [{ sequence: 1 }, "sequence: needs a stream"],
        [{ stream: "s", sequence: 0 }, "sequence: must be at least 1"],
        [{ stream: "s", sequence: 2n ** 64n - 1n }, "sequence: must be below"],
      ] as const) {
        const refused = { code: "INVALID_ARGUMENT", message: expect.stringContaining(message) };
        await expect(lab.call("Enqueue", { topic: "orders", key: "k", ...change })).rejects.toMatchObject(refused);
      }
      await lab.restart({});
      await expect(lab.enqueue("k", "s", 1)).rejects.toThrow("sequence: is not used with the topic's order: arrival");
      expect((await lab.call("ListQueues", {})).sources).toMatchObject([{ backlogBytes: "0", keptBytes: "0" }]);
    });

    it("fails with INBOX_FULL without retrying, and accepts again when there is room", async () => {
      const lab = await open({ topic: { inbox: { backlog_entries: 1 } } });
      lab.respond = () => 500;
      await lab.enqueue("first");
      await lab.settle({ dead: 1 });
      await expect(lab.enqueue("second")).rejects.toMatchObject({
        ...{ code: "RESOURCE_EXHAUSTED", reason: "INBOX_FULL", retryAfterMs: 30_000, outcomeUnknown: false },
        message: expect.stringContaining("inbox.backlog_entries (1)"),
      });
      const metrics = await (await fetch(`http://${lab.sidecar().ops}/metrics`)).text();
      expect(metrics).toContain('error_type="INBOX_FULL"} 1\n');
      expect((await lab.enqueue("first")).kind).toBe("duplicate");
      await lab.call("Discard", ORDERS);
      expect((await lab.enqueue("second")).kind).toBe("accepted");
    });

    it("is served as JSON, like the operator calls", async () => {
      const lab = await open({ topic: { order: "next" } });
      const post = async (rpc: string, request: object) => {
        const body = JSON.stringify({ namespace: lab.namespace, ...request });
        const init = { method: "POST", headers: { "content-type": "application/json" }, body };
        const response = await fetch(`http://${lab.sidecar().web}/onceward.v1.InboxService/${rpc}`, init);
        return { status: response.status, ...((await response.json()) as object) };
      };
      lab.respond = () => 500;
      const event = { topic: "orders", stream: "s", body: btoa("{}"), content_type: "application/json" };
      expect(await post("Enqueue", { ...event, key: "e1", sequence: 1 })).toMatchObject({ outcome: "ACCEPTED" });
      expect(await post("Enqueue", { ...event, key: "e3", sequence: "3" })).toMatchObject({ outcome: "ACCEPTED" });
      await lab.settle({ dead: 1, parked: 1 });
      expect(await post("ListQueues", {})).toMatchObject({ queues: [{ ...ORDERS, dead: "1", parked: "1" }] });
      expect(await post("ListDeliveries", { ...ORDERS, state: "DEAD" })).toMatchObject({ deliveries: [{ key: "e1" }] });
      expect(await post("GetEvent", { source: "orders", key: "e1" })).toMatchObject({ body: btoa("{}") });
      const gaps = [{ stream: "s", dead: ["1"], missing: [{ from: "2", to: "2" }] }];
      expect(await post("ListGaps", ORDERS)).toMatchObject({ gaps });
      expect(await post("Redrive", { ...ORDERS, dryRun: true })).toEqual({ status: 200, count: 1 });
      expect(await post("Replay", { ...ORDERS, dryRun: true, run: "r" })).toEqual({ status: 200, count: 2 });
      expect(await post("Discard", ORDERS)).toEqual({ status: 200, count: 1 });
      expect(await post("Enqueue", { topic: "none", key: "k" })).toMatchObject({ status: 400 });
      expect(await lab.client().health({ service: "onceward.v1.InboxService" })).toBe("serving");
    });
  });
}
