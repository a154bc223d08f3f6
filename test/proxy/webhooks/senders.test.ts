import { gzipSync } from "node:zlib";
import { isValidSlackRequest } from "@slack/bolt";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { MISMATCH } from "../../../src/service/idempotency/mistakes.ts";
import { onceward } from "../../cli/process.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { deliverAll, openWebhookLab, sendNow, type WebhookLab } from "../../support/webhook-lab.ts";
import { KeyedSender, SENDER_SECRETS, type Sent, sendAs } from "../../support/webhook-senders.ts";
import { DEEP, FORM, fromGitHub, fromStandard, fromStripe, gitHubTarget, issueAt } from "./libraries.ts";

const FIRST = "attempt 1";
const ORDERED = { stream: "json:/order", sequence: "json:/n", order: "newer" };
const POLAR = {
  A: `whsec_${"a".repeat(42)}A`,
  B: `whsec_${"b".repeat(43)}`,
  C: `polar_whs_${"c".repeat(43)}`,
  D: "chosen by the merchant",
};
const nowS = () => Math.floor(Date.now() / 1000);
const withHeaders = (sent: Sent, headers: Sent["headers"]) => ({ ...sent, headers: { ...sent.headers, ...headers } });

let lab: WebhookLab;
beforeAll(async () => {
  lab = await openWebhookLab(
    [
      { path: "/stripe", scheme: "stripe" },
      { path: "/newer", scheme: "stripe", ...ORDERED, wait: "30s" },
      { path: "/next", scheme: "stripe", ...ORDERED, order: "next", wait: "30s" },
      {
        path: "/github",
        scheme: "github",
        stream: "json:/issue/id",
        sequence: "json:/issue/updated_at",
        events: ["issues"],
      },
      { path: "/shopify", scheme: "shopify", ...ORDERED, events: ["orders/updated"] },
      ...["slack", "paddle", "standard"].map((scheme) => ({
        path: `/${scheme}`,
        scheme,
        ...ORDERED,
        events: "updated",
      })),
      { path: "/polar", scheme: "standard", secrets: Object.keys(POLAR).map((name) => `env:${name}`) },
    ],
    { env: POLAR },
  );
});
afterAll(() => lab.stop());

it("services that share a Redis and a path each receive every event once", async () => {
  const redis = await RedisServer.start();
  onTestFinished(() => redis.remove());
  const [one, two] = [fromStripe({ id: "evt_1", order: 1, n: 1 }), fromStripe({ id: "evt_2", order: 1, n: 2 })];
  for (const http_namespace of ["default", "billing", "shipping"]) {
    const settings = { store: redis.url(), http_namespace };
    const service = await openWebhookLab([{ path: "/hooks", scheme: "stripe", ...ORDERED }], { settings });
    onTestFinished(() => service.stop());
    expect(await deliverAll(service, "/hooks", one, two, one, two)).toEqual([FIRST, FIRST, 200, 200]);
  }
});

describe("an event with several subscriptions", () => {
  const versions = (event: object) =>
    ["2024-06-20", "2025-09-30.clover"].map((api_version) => fromStripe({ ...event, api_version }));

  it.each(["/stripe", "/newer", "/next"])("is delivered once per Stripe API version at %s", async (path) => {
    for (const n of [1, 2]) {
      const copies = versions({ id: `evt_${n}`, order: "versions", n });
      expect(await deliverAll(lab, path, ...copies, ...copies)).toEqual([FIRST, FIRST, 200, 200]);
      expect(await deliverAll(lab, `${path}?version=other`, ...copies)).toEqual([200, 200]);
    }
    expect(lab.logged.map(({ msg }) => msg)).not.toContain(MISMATCH);
  });

  it.each(["/newer", "/next"])("is delivered once per version when all copies race at %s", async (path) => {
    const copies = versions({ id: "evt_race", order: "race", n: 1 });
    const before = lab.received.length;
    const responses = await Promise.all([...copies, ...copies, ...copies].map((sent) => lab.deliver(path, sent)));
    expect(responses.map(({ status }) => status)).toEqual(Array(6).fill(200));
    expect(
      lab.received
        .slice(before)
        .map(({ body }) => String(body))
        .sort(),
    ).toEqual(copies.map(({ body }) => String(body)));
  });

  it("is redelivered only for the first subscription after its id is forgotten", async () => {
    const copies = versions({ id: "evt_forgotten" });
    await deliverAll(lab, "/stripe", ...copies);
    const forget = ["forget", "evt_forgotten", "--operation", "/stripe", "--reason", "test", "--address", lab.listen];
    expect(await onceward(forget)).toMatchObject({ code: 0 });
    expect(await deliverAll(lab, "/stripe", ...copies.toReversed())).toEqual([200, FIRST]);
  });

  it.each([
    ["integration", FIRST],
    ["repository", 200],
  ] as const)("from a second GitHub %s gives %s", async (type, second) => {
    const copies = ["1", "2"].map((id) => fromGitHub(type, {}, gitHubTarget(type, id)));
    expect(await deliverAll(lab, "/github", ...copies, ...copies)).toEqual([FIRST, second, 200, 200]);
  });

  it("is delivered once per Slack app, and Bolt accepts it", async () => {
    const copies = ["A1", "A2"].map((api_app_id) => sendNow("slack", { event_id: "Ev1", api_app_id }));
    expect(await deliverAll(lab, "/slack", ...copies, ...copies)).toEqual([FIRST, FIRST, 200, 200]);
    const last = lab.received.at(-1);
    const headers = {
      "x-slack-signature": String(last?.headers["x-slack-signature"]),
      "x-slack-request-timestamp": Number(last?.headers["x-slack-request-timestamp"]),
    };
    expect(isValidSlackRequest({ signingSecret: SENDER_SECRETS.slack, body: String(last?.body), headers })).toBe(true);
  });
});

describe("the events setting", () => {
  it("delivers swapped GitHub comments, and drops and logs a stale issue update", async () => {
    const comment = (second: number) =>
      fromGitHub(`comment-${second}`, issueAt(1, second), { "x-github-event": "issue_comment" });
    const update = (second: number) => fromGitHub(`update-${second}`, issueAt(1, second));
    expect(await deliverAll(lab, "/github", update(5), update(4))).toEqual([FIRST, 200]);
    expect(await deliverAll(lab, "/github", comment(3), comment(2), comment(2))).toEqual([FIRST, FIRST, 200]);
    expect(lab.logged.filter(({ id }) => id === "update-4")).toMatchObject([
      { level: 30, webhook: "/github", msg: expect.stringContaining("dropped") },
    ]);
  });

  const senders: Record<string, (id: string, type: string, event: object) => Sent> = {
    shopify: (id, type, event) => withHeaders(sendNow("shopify", event, id), { "x-shopify-topic": `orders/${type}` }),
    slack: (event_id, type, event) => sendNow("slack", { ...event, event_id, event: { type } }),
    paddle: (event_id, event_type, event) => sendNow("paddle", { ...event, event_id, event_type }),
    standard: (id, type, event) => fromStandard(id, { ...event, type }),
  };
  it.each(Object.entries(senders))("orders only the listed types of %s", async (scheme, send) => {
    const event = (type: string, n?: number) => send(`${type}-${n}`, type, { order: 7, n });
    const events = [event("updated", 5), event("updated", 2), event("paid", 2), event("delete"), event("updated")];
    expect(await deliverAll(lab, `/${scheme}`, ...events)).toEqual([FIRST, 200, FIRST, FIRST, 422]);
  });
});

describe("a body", () => {
  const gzipped = (text: string) =>
    withHeaders(sendAs("stripe", { body: gzipSync(text), at: nowS() }), { "content-encoding": "gzip" });

  it.each([
    ["with a byte order mark", 1, (id: string) => fromStripe(`\ufeff{"id":${id}}`)],
    ["that is deeply nested", 2, (id: string) => fromStripe(`{"id":${id},"data":${DEEP}}`)],
    ["that is compressed", 3, (id: string) => gzipped(`{"id":${id}}`)],
  ])("%s is deduplicated by every digit of its id and forwarded unchanged", async (_, n, send) => {
    const [one, other] = [send(`${n}00000000000000000001`), send(`${n}00000000000000000002`)];
    expect(await deliverAll(lab, "/stripe", one, one, other)).toEqual([FIRST, 200, FIRST]);
    expect(lab.received.at(-1)?.body.equals(other.body)).toBe(true);
  });

  it("that decompresses to more than body_max is rejected", async () => {
    expect(await deliverAll(lab, "/stripe", gzipped(" ".repeat(11_000_000)))).toEqual([413]);
  });

  it("in GitHub's form encoding is ordered", async () => {
    const events = [5, 4].map((second) => fromGitHub(`form-${second}`, issueAt(2, second), FORM));
    expect(await deliverAll(lab, "/github", ...events)).toEqual([FIRST, 200]);
  });

  it("that cannot be parsed is forwarded with one warning, and a Slack command with none", async () => {
    const [broken, command] = [fromStripe("{"), withHeaders(sendNow("slack", "command=%2Fdeploy"), FORM)];
    const before = lab.logged.length;
    expect(await deliverAll(lab, "/stripe", broken, broken)).toEqual(Array(2).fill("attempt unrecorded"));
    expect(await deliverAll(lab, "/slack", command)).toEqual(["attempt unrecorded"]);
    expect(lab.logged.slice(before)).toMatchObject([{ level: 40, webhook: "/stripe" }]);
  });

  it("that is large and of an unordered type is deduplicated without being parsed", async () => {
    const push = fromGitHub("push", "not JSON ".repeat(1_200_000), { "x-github-event": "push" });
    const before = lab.logged.length;
    expect(await deliverAll(lab, "/github", push, push)).toEqual([FIRST, 200]);
    expect(lab.logged.slice(before)).toEqual([]);
  });

  it("from GitHub may have 20 MB unless body_max is set", async () => {
    expect(await deliverAll(lab, "/github", fromGitHub("large", { text: "x".repeat(20_000_000) }))).toEqual([FIRST]);
    const limited = await openWebhookLab([{ path: "/github", scheme: "github" }], {
      settings: { http: { body_max: "1KiB" } },
    });
    onTestFinished(() => limited.stop());
    expect(await deliverAll(limited, "/github", fromGitHub("large", { text: "x".repeat(2000) }))).toEqual([413]);
  });
});

describe("signature checks", () => {
  it.each(["", "!", "AAAA"])("return 401 for the Shopify HMAC %j", async (hmac) => {
    const response = await lab.deliver(
      "/shopify",
      withHeaders(sendNow("shopify", {}, "1"), { "x-shopify-hmac-sha256": hmac }),
    );
    expect([response.status, await response.json()]).toMatchObject([401, { status: 401 }]);
  });

  it("return an empty 200 for Slack's certificate check, and do not forward it", async () => {
    const form = (text: string) => ({ headers: FORM, body: Buffer.from(text) });
    const check = form("ssl_check=1&token=x");
    expect(await (await lab.deliver("/slack", check)).text()).toBe("");
    expect(await deliverAll(lab, "/slack", check, form("command=x"))).toEqual([200, 400]);
    expect(await deliverAll(lab, "/stripe", check)).toEqual([400]);
  });

  it.each(Object.entries(POLAR))("accept Polar's secret %s, whose whole text is the key", async (id, secret) => {
    // Polar's SDK passes the base64 of the text to the Standard Webhooks library.
    const [wrong, right] = [fromStandard(id, {}, btoa(`${secret}x`)), fromStandard(id, {}, btoa(secret))];
    expect(await deliverAll(lab, "/polar", wrong, right, right)).toEqual([403, FIRST, 200]);
  });

  it("name endpoint_id when a v2a signature needs it", async () => {
    const response = await lab.deliver(
      "/standard",
      new KeyedSender().send({ body: "{}", id: "1", at: nowS() }, "ep_1"),
    );
    expect(await response.json()).toMatchObject({ status: 400, detail: expect.stringContaining("set endpoint_id") });
  });
});
