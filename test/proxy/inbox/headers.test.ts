import { expect, it } from "vitest";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import { openLab, openReceiver } from "./lab.ts";

const CREDENTIALS = {
  ...{ "x-api-key": "1", "cf-access-client-secret": "1", "x-original-uri": "/hook?token=q", authorization: "1" },
  ...{ "x-github-token": "1", "x-shopify-access-token": "1", referer: "/hook?token=q" },
};
const UNKNOWN = { "x-gateway-proof": "1", "x-forwarded-for": "192.0.2.1" };
const COMMON = [
  ...["content-language", "content-length", "content-type", "host", "user-agent"],
  ...["onceward-attempt", "onceward-fencing-token"],
];

it.concurrent.for([
  ["github", { "x-github-event": "push" }],
  ["shopify", { "x-shopify-topic": "orders/paid", "shopify-shop-domain": "shop.example" }],
  ["slack", { "x-slack-retry-num": "1" }],
  ["stripe", {}],
  ["paddle", {}],
  ["standard", {}],
  ["hmac", { "x-event-key": "a" }],
] as const)("a url target gets only the headers of %s, and upstream gets all", async ([scheme, own], context) => {
  const audit = await openReceiver(context);
  const hmac = scheme === "hmac" && { ...HMAC_SENDER, id: "header:x-event-key" };
  const webhook = { scheme, targets: ["upstream", "audit"], ...hmac };
  const lab = await openLab(context, undefined, { webhook, targets: { audit: { url: audit.url, sign: "sender" } } });
  const { body, headers } = sendNow(scheme, { id: "a", event_id: "a" }, "a");
  await lab.accept({ body, headers: { ...headers, ...own, ...CREDENTIALS, ...UNKNOWN, "content-language": "en" } });
  await lab.settled();
  const received = audit.received[0]?.headers ?? {};
  const expected = [...new Set([...COMMON, ...Object.keys({ ...headers, ...own })])].sort();
  if (hmac) expect(Object.keys(received)).toEqual(expect.arrayContaining(expected));
  else expect(Object.keys(received).sort()).toEqual(expected);
  expect(Object.keys(CREDENTIALS).filter((name) => name in received)).toEqual([]);
  expect(received).toMatchObject({ host: audit.address, "user-agent": "node" });
  expect(lab.upstream.received).toMatchObject([{ headers: { ...CREDENTIALS, ...UNKNOWN } }]);
});
