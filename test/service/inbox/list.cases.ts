import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { allPages, keys, type OpenLab, ORDERS, POLL } from "./lab.ts";

export function listCases(open: OpenLab): void {
  describe("ListQueues", () => {
    it("shows counts, limits, the breaker and kept events", async () => {
      const target = { max_attempts: 0, breaker_failures: 2, breaker_pause: "1h", breaker_pause_max: "1h" };
      const lab = await open({ topic: { targets: ["a", "b"] }, target });
      await lab.enqueue("kept");
      await lab.settle();
      lab.respond = ({ target }) => (target === "b" ? 503 : 200);
      await Promise.all(keys(3).map((key) => lab.enqueue(key)));
      const queues = [
        { ...ORDERS, waiting: "0", configured: true, breakerOpen: false },
        { ...ORDERS, target: "b", waiting: "3", configured: true, breakerOpen: true },
      ];
      await expect.poll(() => lab.call("ListQueues", {}), POLL).toMatchObject({ queues });
      const [source] = (await lab.call("ListQueues", {})).sources;
      const limits = { backlogEntriesMax: "100000", backlogBytesMax: String(256 * 1024 * 1024) };
      expect(source).toMatchObject({ backlogEntries: "3", ...limits, oldestKeptAt: expect.stringMatching(/Z$/) });
      expect([source?.backlogBytes, source?.keptBytes].map((bytes) => Math.floor(Number(bytes) / 1024))).toEqual([
        3, 1,
      ]);
      expect(await lab.call("ListQueues", { namespace: "other" })).toEqual({
        queues: [],
        sources: [],
        unlistedTopics: [],
      });
    });

    it("keeps a queue that was removed from the settings until it is discarded", async () => {
      const lab = await open();
      lab.respond = () => 500;
      await Promise.all(keys(2).map((key) => lab.enqueue(key)));
      await lab.settle({ dead: 2 });
      await lab.restart({ topic: null });
      expect((await lab.call("ListQueues", {})).queues).toMatchObject([{ ...ORDERS, dead: "2", configured: false }]);
      await expect(lab.call("Replay", ORDERS)).rejects.toThrow("source: is no inbox path or topic");
      const pages = await allPages((pageToken) => lab.call("Discard", { ...ORDERS, pageSize: 1, pageToken }));
      expect(pages.reduce((sum, { count }) => sum + count, 0)).toBe(2);
      expect((await lab.call("ListQueues", {})).queues).toEqual([]);
    });
  });

  describe("ListDeliveries", () => {
    it("lists each state with its record, in pages of any size", async () => {
      const lab = await open({ topic: { order: "next" } });
      lab.respond = () => 503;
      await Promise.all([lab.enqueue("dead"), lab.enqueue("e3", "s", 3), lab.enqueue("e2", "s", 2)]);
      await lab.enqueue("e4", "s", 4);
      await expect.poll(async () => (await lab.call("ListQueues", {})).queues[0]?.dead, POLL).toBe("1");
      const parked = () => lab.call("ListDeliveries", { ...ORDERS, state: "PARKED", key: "e2" });
      await expect.poll(parked, POLL).toMatchObject({ deliveries: [{ stream: "s", sequence: "2", attempts: 0 }] });
      for (const pageSize of [1, 2, 3, 0]) {
        const pages = await allPages((pageToken) => lab.call("ListDeliveries", { ...ORDERS, pageSize, pageToken }));
        expect(pages.flatMap(({ deliveries }) => deliveries.map(({ key }) => key))).toEqual(["dead", "e2", "e3", "e4"]);
        expect(Math.max(...pages.map(({ deliveries }) => deliveries.length))).toBe(pageSize || 4);
      }
      const waiting = await lab.call("ListDeliveries", { ...ORDERS, state: "WAITING", key: "e4" });
      expect(waiting.deliveries).toMatchObject([{ state: "WAITING" }]);
      const [dead] = (await lab.call("ListDeliveries", { ...ORDERS, state: "DEAD" })).deliveries;
      expect(dead).toMatchObject({ state: "DEAD", attempts: 2, lastError: expect.stringContaining("503") });
      expect(dead).not.toHaveProperty("sequence");
      const { record } = await lab.client().call("IdempotencyService/Get", { address: dead?.address });
      expect(record?.state).toBe("DEAD_LETTERED");
    });

    it("selects by stream, key and accept time, with the end excluded", async () => {
      const lab = await open();
      lab.respond = () => 500;
      const long = "s".repeat(256);
      for (const [key, stream] of [["one", "s"], ["two", long], ["one"]] as const) {
        await lab.enqueue(key, stream);
        await sleep(3);
      }
      await lab.settle({ dead: 3 });
      const list = async (filter: object) => {
        const pages = await allPages((pageToken) =>
          lab.call("ListDeliveries", { ...ORDERS, ...filter, pageSize: 1, pageToken }),
        );
        return pages.flatMap(({ deliveries }) => deliveries);
      };
      const names = async (filter: object) => (await list(filter)).map(({ key, stream }) => key + stream[0]).sort();
      const at = Date.parse((await list({ key: "two" }))[0]?.acceptedAt ?? "");
      expect(await list({ stream: long })).toMatchObject([{ key: "two", stream: long }]);
      expect((await list({ key: "one" })).map(({ stream }) => stream).sort()).toEqual(["", "s"]);
      expect(await names({ toMs: at })).toEqual(["ones"]);
      expect(await names({ fromMs: at, toMs: at + 1 })).toEqual(["twos"]);
      expect(await names({ key: "two", toMs: at })).toEqual([]);
    });

    it("rejects an unknown queue, a foreign page token and an empty time range", async () => {
      const lab = await open();
      for (const [change, message] of [
        [{ source: "order" }, "source: is no inbox path or topic"],
        [{ namespace: "other" }, "source: is no inbox path or topic in namespace other"],
        [{ target: "b" }, "target: must be one of the source's targets: a"],
        [{ target: "" }, "target: must not be empty"],
        [{ pageToken: "2" }, "page_token: must be next_page_token"],
        [{ pageSize: 1001 }, "page_size: must be 0 to 1000"],
        [{ fromMs: 5, toMs: 5 }, "to_ms: must be after from_ms"],
      ] as const) {
        for (const rpc of ["ListDeliveries", "ListGaps", "Redrive", "Discard", "Replay"] as const) {
          await expect(lab.call(rpc, { ...ORDERS, ...change }), rpc).rejects.toThrow(message);
        }
      }
      expect(await lab.call("ListDeliveries", ORDERS)).toEqual({ deliveries: [], nextPageToken: "" });
    });
  });

  describe("GetEvent", () => {
    it("returns the body in chunks, and each target's record", async () => {
      const lab = await open({ topic: { targets: ["a", "b"] } });
      lab.respond = ({ target }) => (target === "b" ? 500 : 200);
      const body = randomBytes(600_000);
      const { eventId } = await lab.client().enqueue("orders", "k", body, { namespace: lab.namespace, stream: "s" });
      await lab.settle({ dead: 1 });
      const get = (request: object) => lab.call("GetEvent", { source: "orders", ...request });
      for (const request of [{ eventId }, { key: "k" }, { key: "k", stream: "s" }]) {
        const { event, targets } = await get(request);
        expect(event).toMatchObject({ eventId, stream: "s", bodySize: "600000", bodyChunks: 3, openDeliveries: 1 });
        expect(targets.map(({ target, record }) => `${target} ${record?.state}`)).toEqual([
          "a SUCCEEDED",
          "b DEAD_LETTERED",
        ]);
      }
      const chunks = await Promise.all([0, 1, 2].map((chunk) => get({ eventId, chunk })));
      expect(Buffer.concat(chunks.map((one) => Buffer.from(one.bodyBase64 ?? "", "base64"))).equals(body)).toBe(true);
      await expect(get({ eventId, chunk: 3 })).rejects.toThrow("chunk: must be below 3");
      await expect(get({ eventId, key: "k" })).rejects.toThrow("but not both");
      await expect(get({ eventId: "k" })).rejects.toThrow("event_id: must be the 32 characters");
      await expect(get({ key: "k", namespace: "other" })).rejects.toThrow("source: is no inbox path or topic");
      expect(await get({ key: "k", stream: "other" })).toMatchObject({ event: undefined, nextPageToken: "" });
    });
  });
}
