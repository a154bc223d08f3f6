import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { page } from "../../../docs/followed.ts";
import { blocksOf } from "../../../docs/recipes/blocks.ts";
import { SENDER_SECRETS } from "../../../support/webhook-senders.ts";
import { HOOK, type InboxLab, type OpenLab } from "../lab.ts";
import { HMAC, PATHS, send } from "./steps.ts";

const [SHOPIFY, STRIPE] = blocksOf("", page("docs/reference/inbox.md"))
  .filter(({ anchor }) => anchor === "ordering-webhooks")
  .map(({ code }) => parse(code));

const ids = (lab: InboxLab) => lab.bodies("hook").map((body) => JSON.parse(body).id);

async function deliveredKeys(lab: InboxLab, target = "upstream") {
  await lab.settle();
  return (await lab.call("ListDeliveries", { ...HOOK, target, state: "DELIVERED" })).deliveries.map(({ key }) => key);
}

export function identityCases(open: OpenLab): void {
  describe.for(PATHS)("%s", ([, path]) => {
    it("rejects the id of another shop, and delivers both once the shop is part of it", async () => {
      const lab = await open({ webhook: { ...HMAC, ...path } });
      const order = (shop: string) => send(lab, { id: 1001, shop }, { "x-shop": shop }).finally(lab.settle);
      for (const shop of ["north", "north"]) await order(shop);
      const rejected = { status: 422, text: expect.stringContaining("add a field to id") };
      for (const shop of ["south", "east"]) expect(await order(shop)).toMatchObject(rejected);
      expect(ids(lab)).toEqual([1001]);

      await lab.restart({ webhook: { ...HMAC, ...path, id: ["json:/id", "header:X-Shop"] } });
      for (const shop of ["south", "east", "south"]) await order(shop);
      expect(lab.bodies("hook").map((body) => JSON.parse(body).shop)).toEqual(["north", "south", "east"]);
    });

    it("keeps Stripe's modes and accounts apart, with the manual's settings", async () => {
      const lab = await open({ webhook: { scheme: "stripe", ...STRIPE, ...path } });
      const plan = { type: "plan.updated", data: { object: { id: "gold" } } };
      for (const event of [
        { id: "test", livemode: false, created: 9 },
        { id: "live", livemode: true, created: 8 },
        { id: "connected", livemode: true, account: "acct_1", created: 7 },
        { id: "late", livemode: true, created: 6 },
        { id: "live", livemode: true, created: 8, pending_webhooks: 2 },
      ])
        await send(lab, { ...event, ...plan }, {}, "stripe").finally(lab.settle);
      expect(ids(lab)).toEqual(["test", "live", "connected"]);
    });

    it("does not let a retried Shopify update revive a deleted product, with the manual's settings", async () => {
      const lab = await open({ webhook: { scheme: "shopify", ...SHOPIFY, ...path }, target: { max_attempts: 0 } });
      const change = (topic: string, second: number) => {
        const headers = { "x-shopify-topic": `products/${topic}`, "x-shopify-webhook-id": topic };
        return send(
          lab,
          { id: 7, topic },
          { ...headers, "x-shopify-triggered-at": `2026-07-28T15:09:0${second}.123456789Z` },
          "shopify",
        );
      };
      lab.respond = ({ body }) => (body.includes("update") && lab.accepted.length === 0 ? 503 : 200);
      await change("update", 1);
      await change("delete", 2).finally(lab.settle);
      await change("update", 1).finally(lab.settle);
      expect(lab.bodies("hook")).toEqual(['{"id":7,"topic":"delete"}']);
    });

    it("names the sequence_format that a time needs, and delivers with it", async () => {
      const webhook = { ...HMAC, ...path, stream: "json:/s", sequence: "json:/at", order: "newer" };
      const lab = await open({ webhook });
      const at = (id: string, time: number | string) => send(lab, { id, s: "s", at: time }).finally(lab.settle);
      expect(await at("local", "2026-07-29 15:09:25")).toMatchObject({
        status: 422,
        text: expect.stringContaining("sequence_format: utc"),
      });
      await lab.restart({ webhook: { ...webhook, sequence_format: "seconds" } });
      await at("whole", 1785251366);
      await at("named", "2026-07-29 15:09:24 UTC");
      await lab.restart({ webhook: { ...webhook, sequence_format: "utc" } });
      await at("local", "2026-07-29 15:09:25");
      expect(ids(lab)).toEqual(["whole", "named", "local"]);
    });
  });

  it("escapes only the parts of a list, and reads booleans in bodies of any size", async () => {
    const lab = await open({ webhook: { scheme: "github" } });
    await send(lab, {}, { "x-github-delivery": "a,b%" });
    await lab.restart({ webhook: { scheme: "github", id: ["header:X-GitHub-Delivery", "json:/x"] } });
    const pad = "x".repeat(1 << 20);
    for (const [id, payload] of [
      ["a,b", { x: "c" }],
      ["a", { x: "b,c" }],
      ["a%2Cb", { x: "c" }],
      ["a", {}],
      ["a", { x: false }],
      ["a", { pad, x: true }],
    ] as const) {
      await send(lab, payload, { "x-github-delivery": id });
    }
    expect(await deliveredKeys(lab)).toEqual(["a,b%", "a%2Cb,c", "a,b%2Cc", "a%252Cb,c", "a,", "a,false", "a,true"]);
  });

  it("forwards a named header to a url target, and keeps a copy of the token out of the key", async () => {
    const id = ["json:/id", "header:X-Shop", "json:/tenant", "header:Host"];
    const lab = await open({
      webhook: { scheme: "token", secrets: "env:GITHUB_SECRET", token: "header:X-Door", id, targets: ["a"] },
    });
    const token = SENDER_SECRETS.github;
    for (const _ of [1, 2])
      await send(lab, { id: 1, tenant: token }, { "x-door": token, "x-shop": "north", "x-other": "1" });
    expect(await deliveredKeys(lab, "a")).toEqual([expect.stringMatching(/^1,north,sha256:[0-9a-f]{64},127/)]);
    expect(lab.accepted.map(({ headers }) => [headers["x-shop"], headers["x-other"]])).toEqual([["north", undefined]]);
    expect(lab.accepted[0]?.headers.host).toBe(lab.address);
    expect(JSON.stringify(lab.logged)).not.toContain(token);
  });
}
