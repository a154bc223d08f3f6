import { expect, it } from "vitest";
import { SOON } from "../support/redis-lab.ts";
import { sendAs } from "../support/webhook-senders.ts";
import {
  addressOf,
  describeShop,
  eventOf,
  LONG_TEXT,
  namespace,
  queuesOf,
  RETRY_MS,
  SOURCES,
  targetOf,
  WEBHOOK,
  WHO,
  withShop,
} from "./shop.ts";
import type { Opened } from "./stored.cases.ts";

/** Another build reads and continues what `storeShop` wrote. The last case moves the store's clock by hours. */
export function shopCases(on: () => Opened): void {
  it("returns the same history, audit log, indexes, deliveries and events", async () => {
    const { serving, shop = expect.unreachable() } = on();
    const read = await describeShop(serving);
    expect(read).toMatchObject(shop);
    const deliveries = [{ key: "parked" }, { key: "dead", isDead: true }, { key: "retrying" }, { key: "waiting" }];
    const listed = { deliveries: expect.arrayContaining(deliveries.map((one) => expect.objectContaining(one))) };
    expect(read).toMatchObject({
      records: { history: { record: { history: [{ error: "timeout" }, {}, {}] } } },
      audit: { entries: [WHO, WHO] },
      blocked: { streams: expect.arrayContaining([expect.objectContaining({ stream: "account" })]) },
      isListed: true,
      sources: Object.fromEntries(SOURCES.map((source) => [source, listed])),
    });
  });

  it("replays a compressed result and a compact tombstone", () =>
    withShop(on().serving, async ({ call }) => {
      const begin = (key: string, json = "100") =>
        call("IdempotencyService/Begin", { address: addressOf(key), fingerprint: { json } });
      expect(await begin("compressed")).toMatchObject({ outcome: "REPLAY", record: { result: { body: LONG_TEXT } } });
      expect(await begin("compact")).toMatchObject({ outcome: "REPLAY", record: { owner: "", state: "SUCCEEDED" } });
      expect(await begin("compact", "200")).toMatchObject({ outcome: "MISMATCH" });
    }));

  it("delivers each unfinished event once, signed and in order, and does not repeat a delivered one", async () => {
    const { serving } = on();
    await serving.pass(RETRY_MS);
    await withShop(serving, async (shop) => {
      const { call, send, deliver, received } = shop;
      const expectQueues = (counts: object) =>
        expect.poll(() => queuesOf(shop), SOON).toMatchObject(SOURCES.map(() => counts));
      for (const source of SOURCES) for (const duplicate of ["delivered", "waiting"]) await send(source, duplicate);
      await deliver();
      await expectQueues({ waiting: "0", parked: "1", dead: "1" });
      for (const source of SOURCES) {
        await send(source, "missing");
        await call("InboxService/Redrive", { namespace, source, target: targetOf(source), ...WHO });
      }
      await expectQueues({ waiting: "0", parked: "0", dead: "0" });
      for (const source of SOURCES) {
        const ids = received.filter((one) => one.source === source).map(({ id }) => id);
        expect(ids.toSorted()).toEqual(["dead", "missing", "parked", "retrying", "waiting"]);
        expect(ids.indexOf("missing")).toBeLessThan(ids.indexOf("parked"));
      }
      const at = Math.floor(serving.nowUs() / 1e6);
      for (const { source, id, headers, body } of received) {
        expect(body === eventOf(source, id).body, `the body of ${id}`).toBe(true);
        const signed = sendAs(source === WEBHOOK ? "stripe" : "standard", { body, at, id: `${headers["webhook-id"]}` });
        expect(headers).toMatchObject(signed.headers);
        const isRepeat = Number(headers["onceward-attempt"]) > 1;
        expect(isRepeat, id).toBe(id === "retrying" || id === "dead");
      }
    });
  });
}
