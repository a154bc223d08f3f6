import { createHmac } from "node:crypto";
import { LinearWebhookClient } from "@linear/sdk/webhooks";
import Razorpay from "razorpay";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { epochMs } from "../../../src/base/units.ts";
import { readWebhooks } from "../../../src/config/webhooks.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { verifyDelivery } from "../../../src/proxy/webhooks/verify.ts";
import { page } from "../../docs/followed.ts";
import { deliverAll, openWebhookLab, type WebhookLab } from "../../support/webhook-lab.ts";
import { SENDER_SECRETS, type Sent } from "../../support/webhook-senders.ts";

const SECRET = SENDER_SECRETS.hmac;
const [FIRST, UNRECORDED] = ["attempt 1", "attempt unrecorded"];
const [, yaml = ""] = /### Recipes[\s\S]*?```yaml\n([\s\S]*?)```/.exec(page("docs/reference/senders.md")) ?? [];
const { webhooks } = parseYaml(yaml) as { webhooks: { path: string; id: string }[] };
const RECIPES = webhooks.map((recipe) => ({ ...recipe, secrets: "env:HMAC" }));

const mac = (text: string, encoding: "hex" | "base64" = "hex", algorithm = "sha256") =>
  createHmac(algorithm, SECRET).update(text).digest(encoding);

const SENDERS: Record<string, (body: string, id: string, nowMs: number) => Sent["headers"]> = {
  "/hooks/linear": (body, id) => ({ "linear-signature": mac(body), "linear-delivery": id }),
  "/hooks/jira": (body, id) => ({ "x-hub-signature": `sha256=${mac(body)}`, "x-atlassian-webhook-identifier": id }),
  "/hooks/woocommerce": (body) => ({ "x-wc-webhook-signature": mac(body, "base64") }),
  "/hooks/razorpay": (body, id) => ({ "x-razorpay-signature": mac(body), "x-razorpay-event-id": id }),
  "/hooks/meta": (body) => ({ "x-hub-signature-256": `sha256=${mac(body)}` }),
  "/hooks/zoom": (body, _, nowMs) => {
    const seconds = String(Math.floor(nowMs / 1000));
    return { "x-zm-request-timestamp": seconds, "x-zm-signature": `v0=${mac(`v0:${seconds}:${body}`)}` };
  },
  "/hooks/square": (body) => ({
    "x-square-hmacsha256-signature": mac(`https://example.com/hooks/square${body}`, "base64"),
  }),
  "/hooks/hubspot": (body, _, nowMs) => ({
    "x-hubspot-request-timestamp": String(nowMs),
    "x-hubspot-signature-v3": mac(`POSThttps://example.com/hooks/hubspot${body}${nowMs}`, "base64"),
  }),
};

function send(path: string, id: string | undefined, nowMs = Date.now()): Sent {
  const body = JSON.stringify({ event_id: id, webhookTimestamp: nowMs, text: "Käse {timestamp} $&" });
  return { headers: SENDERS[path]?.(body, id ?? "", nowMs) ?? {}, body: Buffer.from(body) };
}

let lab: WebhookLab;
beforeAll(async () => {
  const custom = { scheme: "hmac", signature: "header:X-Sig", prefix: "HMAC ", signed: "{body}\n", id: "json:/0/id" };
  lab = await openWebhookLab([
    ...RECIPES,
    ...["sha1", "sha512"].map((algorithm) => ({ ...custom, path: `/${algorithm}`, algorithm })),
  ]);
});
afterAll(() => lab.stop());

describe("the recipes in the manual", () => {
  it("cover exactly the tested senders", () => {
    expect(RECIPES.map(({ path }) => path).sort()).toEqual(Object.keys(SENDERS).sort());
  });

  it.each(RECIPES)("verify $path and deduplicate by $id", async ({ path, id }) => {
    const [one, other] = [send(path, "1"), send(path, "2")];
    const expected = id === "none" ? [UNRECORDED, UNRECORDED, UNRECORDED] : [FIRST, 200, FIRST];
    expect(await deliverAll(lab, path, one, one, other)).toEqual(expected);
    expect(await deliverAll(lab, path, { ...one, body: other.body }, { ...one, headers: {} })).toEqual([403, 400]);
  });

  it.each([
    [
      "/hooks/linear",
      "linear-signature",
      (body: string, given: string) => new LinearWebhookClient(SECRET).verify(Buffer.from(body), given),
    ],
    [
      "/hooks/razorpay",
      "x-razorpay-signature",
      (body: string, given: string) => Razorpay.validateWebhookSignature(body, given, SECRET),
    ],
  ])("deliver to %s what the sender's SDK accepts", async (path, header, verify) => {
    expect(await deliverAll(lab, path, send(path, "sdk"))).toEqual([FIRST]);
    const last = lab.received.at(-1);
    expect(verify(String(last?.body), String(last?.headers[header]))).toBe(true);
  });

  // Checked with square 46.0.0 and computed by @hubspot/api-client 14.0.1, which together are 118 MB to install.
  it.each([
    ["/hooks/square", { "x-square-hmacsha256-signature": "2ezxMcg7D0pCgbJKo6OI8v/6z5NErQdiiZrZMp+1fd0=" }],
    [
      "/hooks/hubspot",
      {
        "x-hubspot-signature-v3": "Xl6DVlMCeHqqblOGq20LDgpnqf7IIpLBFmw/+K2KyQo=",
        "x-hubspot-request-timestamp": "1798000000000",
      },
    ],
  ])("accept at %s a signature recorded with the sender's SDK", (path, headers) => {
    const webhook = readWebhooks(RECIPES, { HMAC: SECRET }, []).find((one) => one.path === path);
    const delivery = { headers, body: Buffer.from('{"event_id":"evt_1"}') };
    expect(webhook && verifyDelivery(webhook, delivery, epochMs(1_798_000_000_000)).kind).toBe("genuine");
  });
});

it("the Jira recipe accepts the example signature that Atlassian publishes", () => {
  const webhooks = readWebhooks(RECIPES, { HMAC: "It's a Secret to Everybody" }, []);
  const webhook = webhooks.find(({ path }) => path === "/hooks/jira");
  const headers = { "x-hub-signature": "sha256=a4771c39fbe90f317c7824e83ddef3caae9cb3d976c214ace1f2937e133263c9" };
  const delivery = { headers, body: Buffer.from("Hello World!") };
  expect(webhook && verifyDelivery(webhook, delivery, epochMs(0)).kind).toBe("genuine");
});

describe("the hmac scheme", () => {
  it.each(["/hooks/zoom", "/hooks/hubspot"])("applies the tolerance to the timestamp of %s", async (path) => {
    await deliverAll(lab, path, ...[-600_000, 600_000].map((offset) => send(path, "3", Date.now() + offset)));
    expect(await lab.counts(path)).toMatchObject({ too_old: 1, too_new: 1 });
  });

  it("forwards a payload without the JSON id every time, and rejects a missing id header", async () => {
    const handshake = send("/hooks/square", undefined);
    expect(await deliverAll(lab, "/hooks/square", handshake, handshake)).toEqual([UNRECORDED, UNRECORDED]);
    expect(await deliverAll(lab, "/hooks/jira", send("/hooks/jira", undefined))).toEqual([400]);
  });

  it.each(["sha1", "sha512"])("supports %s, significant whitespace and an array payload", async (algorithm) => {
    const body = '[{"id":1}]';
    const signed = (by: string) => ({
      headers: { "x-sig": `HMAC ${mac(`${body}\n`, "hex", by)}` },
      body: Buffer.from(body),
    });
    expect(await deliverAll(lab, `/${algorithm}`, ...["sha256", algorithm, algorithm].map(signed))).toEqual([
      403,
      FIRST,
      200,
    ]);
  });
});
