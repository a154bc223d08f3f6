import { describe, expect, it } from "vitest";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import { HOOK, type OpenLab } from "./lab.ts";

export function webhookCases(open: OpenLab): void {
  describe("operator calls on a webhook path", () => {
    it("find the record of each of two subscriptions", async () => {
      const lab = await open({ webhook: { scheme: "stripe", targets: ["upstream", "a"] } });
      lab.respond = () => 500;
      const event = (version: string) => ({ id: "evt_1", api_version: version });
      for (const [index, version] of ["2024", "2025"].entries()) {
        expect(await lab.post(sendNow("stripe", event(version)))).toBe(200);
        await lab.settle({ dead: 2 * (index + 1) });
      }
      const listed = async (queue: object) => {
        const { deliveries } = await lab.call("ListDeliveries", { ...queue, key: "evt_1" });
        return deliveries.map(({ key, subscription, attempts, address }) => [
          key,
          subscription,
          attempts,
          address?.key,
        ]);
      };
      const second = ["evt_1", "2025", 2, "evt_1 2025"];
      expect(await listed(HOOK)).toEqual([["evt_1", "2024", 2, "evt_1"], second]);
      expect(await listed({ ...HOOK, target: "a" })).toEqual([["evt_1", "2024", 2, "evt_1 2024"], second]);
      lab.respond = () => 200;
      expect((await lab.call("Discard", { ...HOOK, key: "evt_1 2024" })).count).toBe(1);
      expect((await lab.call("Redrive", { ...HOOK, key: "evt_1" })).count).toBe(1);
      expect((await lab.call("Redrive", { ...HOOK, target: "a" })).count).toBe(2);
      await lab.settle();
      expect(lab.bodies("hook")).toEqual([JSON.stringify(event("2025"))]);
      expect(lab.bodies("a")).toHaveLength(2);
      const states = async (key: string) =>
        (await lab.call("GetEvent", { source: "/hook", key })).targets.map(({ record }) => record?.state);
      expect(await states("evt_1 2024")).toEqual(["SUCCEEDED", "FAILED"]);
      expect(await states("evt_1 2025")).toEqual(["SUCCEEDED", "SUCCEEDED"]);
      expect((await lab.call("Replay", HOOK)).count).toBe(0);
    });

    it("treat an event whose type is not in `events` as unordered", async () => {
      const order = { stream: "json:/order", sequence: "json:/n", order: "next", events: ["paid"] };
      const lab = await open({ webhook: { scheme: "stripe", ...order } });
      lab.respond = () => 500;
      await lab.post(sendNow("stripe", { id: "ordered", type: "paid", order: "o", n: 2 }));
      await lab.post(sendNow("stripe", { id: "other", type: "viewed", order: "o", n: 5 }));
      await lab.settle({ dead: 1, parked: 1 });
      const gaps = [{ stream: "o", recordStream: "/hook o", missing: [{ from: "1", to: "1" }], dead: [] }];
      expect((await lab.call("ListGaps", HOOK)).gaps).toMatchObject(gaps);
      expect((await lab.call("Redrive", { ...HOOK, stream: "o" })).count).toBe(0);
      lab.respond = () => 200;
      expect((await lab.call("Redrive", { ...HOOK, key: "other" })).count).toBe(1);
      await lab.settle({ parked: 1 });
      expect(lab.bodies("hook")).toEqual([expect.stringContaining("viewed")]);
    });

    it("tell equal deliveries apart under `id: none`, and show no credentials", async () => {
      const webhook = { scheme: "hmac", ...HMAC_SENDER, signature: "header:X-Proof", id: "none" };
      const lab = await open({ webhook });
      lab.respond = () => 500;
      const {
        body,
        headers: { "x-signature": proof = "", ...signed },
      } = sendNow("hmac", { a: 1 });
      const names = ["authorization", "proxy-authorization", "cookie", "x-api-key", "x-gitlab-token", "x-original-uri"];
      const credentials = Object.fromEntries(names.map((name) => [name, "hidden"]));
      const sent = { body, headers: { ...signed, ...credentials, "x-proof": proof, "x-event": "paid" } };
      expect([await lab.post(sent, "?code=hidden"), await lab.post(sent)]).toEqual([200, 200]);
      await lab.settle({ dead: 2 });
      const [first, second] = (await lab.call("ListDeliveries", HOOK)).deliveries;
      expect(first?.key).not.toBe(second?.key);
      const shown = await lab.call("GetEvent", { source: "/hook", key: first?.key });
      expect(shown.body).toBe('{"a":1}');
      expect(shown.event?.headers).toContainEqual({ name: "x-event", value: "paid" });
      expect(JSON.stringify(shown)).not.toMatch(new RegExp(`hidden|${proof}`));
      lab.respond = () => 200;
      expect((await lab.call("Redrive", { ...HOOK, key: second?.key })).count).toBe(1);
      await lab.settle({ dead: 1 });
      expect(lab.bodies("hook")).toHaveLength(1);
    });
  });
}
