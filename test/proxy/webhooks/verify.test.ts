import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { epochMs } from "../../../src/base/units.ts";
import { readWebhooks } from "../../../src/config/webhooks.ts";
import { eventIdOf } from "../../../src/proxy/webhooks/event-id.ts";
import { readPayload } from "../../../src/proxy/webhooks/payload.ts";
import type { Delivery } from "../../../src/proxy/webhooks/schemes.ts";
import { verifyDelivery } from "../../../src/proxy/webhooks/verify.ts";
import {
  HMAC_SENDER,
  KeyedSender,
  SENDER_SECRETS,
  SIGNED_SCHEMES,
  type SignedScheme,
  sendAs,
} from "../../support/webhook-senders.ts";

const AT = 1_798_000_000;
const TIMED: readonly SignedScheme[] = ["standard", "stripe", "slack", "paddle", "hmac"];
/** A payload whose bytes another writer of JSON would change. */
const BODY = '{ "id":"evt_1", "event_id":"evt_1", "total": 10.00, "name":"Käse \\u00e9" }\n';

function hookOf(scheme: SignedScheme, secrets: readonly string[] = [SENDER_SECRETS[scheme]], endpointId = "") {
  const environment = Object.fromEntries(secrets.map((secret, n) => [`SECRET_${n}`, secret]));
  const entry = {
    path: "/hooks",
    scheme,
    secrets: Object.keys(environment).map((name) => `env:${name}`),
    ...(scheme === "hmac" && HMAC_SENDER),
  };
  const problems: string[] = [];
  const [webhook] = readWebhooks([entry], environment, problems);
  if (webhook === undefined || problems.length > 0) throw new Error(problems.join("\n"));
  return { ...webhook, endpoint_id: endpointId };
}

function check(hook: ReturnType<typeof hookOf>, delivery: Delivery, secondsLater = 0) {
  return verifyDelivery(hook, delivery, epochMs((AT + secondsLater) * 1000)).kind;
}

describe.each(SIGNED_SCHEMES)("a delivery signed as by %s", (scheme) => {
  const event = { body: BODY, id: "evt_1", at: AT };
  const sent = sendAs(scheme, event);
  const other = SENDER_SECRETS[scheme].replace(/.{4}$/, "AAAA");

  it("is taken with the sender's secret, and with no other", () => {
    expect(check(hookOf(scheme), sent)).toBe("genuine");
    expect(check(hookOf(scheme, [other]), sent)).toBe("wrong_signature");
  });

  it("is taken while the secret changes, on either side", () => {
    expect(check(hookOf(scheme, [other, SENDER_SECRETS[scheme]]), sent)).toBe("genuine");
    expect(check(hookOf(scheme, [other]), sendAs(scheme, event, other))).toBe("genuine");
  });

  it("is refused when one byte of the body is another", () => {
    const body = Buffer.from(sent.body);
    body[10] = (body[10] ?? 0) ^ 1;
    expect(check(hookOf(scheme), { ...sent, body })).toBe("wrong_signature");
    expect(check(hookOf(scheme), { ...sent, body: Buffer.from(JSON.stringify(JSON.parse(BODY))) })).toBe(
      "wrong_signature",
    );
  });

  it("is refused without each of the headers that make the signature", () => {
    const signed = Object.keys(sent.headers).filter(
      (name) => !/^content-type$|^x-github-delivery$|^x-shopify-w/.test(name),
    );
    expect(signed).not.toEqual([]);
    for (const name of signed)
      expect(check(hookOf(scheme), { ...sent, headers: { ...sent.headers, [name]: "" } })).toBe("unsigned");
  });

  it("is refused when its signature is cut, or is none", () => {
    const name = Object.keys(sent.headers).find((one) => /sig|hmac/.test(one)) ?? "";
    const cut = sent.headers[name]?.slice(0, -4) ?? "";
    expect(check(hookOf(scheme), { ...sent, headers: { ...sent.headers, [name]: cut } })).not.toBe("genuine");
    expect(check(hookOf(scheme), { ...sent, headers: { ...sent.headers, [name]: "!" } })).toBe("malformed");
  });

  it("has the id by which its sender knows the event", () => {
    const verified = verifyDelivery(hookOf(scheme), sent, epochMs(AT * 1000));
    const signedId = verified.kind === "genuine" ? verified.id : undefined;
    expect(signedId ?? eventIdOf(hookOf(scheme).sender, sent, readPayload(sent.body))).toBe("evt_1");
  });
});

describe.each(TIMED)("the time that %s signs", (scheme) => {
  const sent = sendAs(scheme, { body: BODY, id: "evt_1", at: AT });

  it("may lie five minutes from now, either way", () => {
    expect([300, -300].map((later) => check(hookOf(scheme), sent, later))).toEqual(["genuine", "genuine"]);
    expect([301, -301].map((later) => check(hookOf(scheme), sent, later))).toEqual(["too_old", "too_new"]);
  });

  it.each([`+${AT}`, `0${AT}`, `${AT}.0`, `${AT}abc`, "1.798e9", "-1", "0x6b2b"])("is not taken as %s", (text) => {
    const headers = Object.fromEntries(
      Object.entries(sent.headers).map(([name, value]) => [name, value.replace(String(AT), text)]),
    );
    expect(check(hookOf(scheme), { ...sent, headers })).toBe("malformed");
  });
});

describe("Standard Webhooks with a public key", () => {
  const sender = new KeyedSender();
  const event = { body: BODY, id: "msg_1", at: AT };

  it("are taken if the private one signed them", () => {
    const hook = hookOf("standard", [sender.publicKey]);
    expect(check(hook, sender.send(event))).toBe("genuine");
    expect(check(hook, new KeyedSender().send(event))).toBe("wrong_signature");
    expect(check(hook, { ...sender.send(event), body: Buffer.from("{}") })).toBe("wrong_signature");
  });

  it("are taken in the second version if they are for this endpoint", () => {
    const sent = sender.send(event, "ep_1");
    expect(check(hookOf("standard", [sender.publicKey], "ep_1"), sent)).toBe("genuine");
    expect(check(hookOf("standard", [sender.publicKey], "ep_2"), sent)).toBe("wrong_signature");
    expect(check(hookOf("standard", [sender.publicKey]), sent)).toBe("malformed");
  });

  it("are taken by either kind of secret while a sender changes from one to the other", () => {
    const [keyed, shared] = [sender.send(event), sendAs("standard", event)];
    const both = `${shared.headers["webhook-signature"]} ${keyed.headers["webhook-signature"]}`;
    const sent = { ...keyed, headers: { ...keyed.headers, "webhook-signature": both } };
    for (const secret of [sender.publicKey, SENDER_SECRETS.standard]) {
      expect(check(hookOf("standard", [secret]), sent)).toBe("genuine");
    }
  });
});

describe("the id of Standard Webhooks", () => {
  it("is the one that is signed, whatever other header stands beside it", () => {
    const { headers, body } = sendAs("standard", { body: BODY, id: "msg_1", at: AT });
    const old = Object.entries(headers).map(([name, value]) => [name.replace("webhook-", "svix-"), value]);
    const sent = { headers: { ...Object.fromEntries(old), "webhook-id": "msg_2" }, body };
    expect(verifyDelivery(hookOf("standard"), sent, epochMs(AT * 1000))).toMatchObject({
      kind: "genuine",
      id: "msg_1",
    });
  });
});

/** Values that senders publish, so that whoever verifies can try it. */
describe("the example that is published by", () => {
  const data = '{"id":"1f81eb52-5198-4599-803e-771906343485"}';
  const contact = `{"type":"contact.created","timestamp":"2022-11-03T20:26:10.344522Z","data":${data}}`;

  it("GitHub is taken", () => {
    const signature = "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17";
    const sent = { headers: { "x-hub-signature-256": signature }, body: Buffer.from("Hello, World!") };
    expect(check(hookOf("github", ["It's a Secret to Everybody"]), sent)).toBe("genuine");
  });

  it("Standard Webhooks is taken, with a shared secret and with a public key", () => {
    const shared = {
      headers: {
        "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
        "webhook-timestamp": "1614265330",
        "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
      },
      body: Buffer.from('{"test": 2432232314}'),
    };
    const keyed = {
      headers: {
        "webhook-id": "msg_2KWPBgLlAfxdpx2AI54pPJ85f4W",
        "webhook-timestamp": "1674087231",
        "webhook-signature":
          "v2a,kG9XaxZjAEpKB8KeQQb5G1Xp73YH5Rf5gxoWe7cg1kYMiyspdtZXe9w+dAwKeOurAwxfqmlOG/QR4m9s37DzAg==",
      },
      body: Buffer.from(contact),
    };
    const publicKey = "whpk_uWKK13PfwqyOgrqT0OrWKcS2uVD7e89+oUKnkoPjx7w=";
    expect(check(hookOf("standard", ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]), shared, 1614265330 - AT)).toBe(
      "genuine",
    );
    const hook = hookOf("standard", [publicKey], "ep_2fVZdC8Kx9TR4ZoCqHWt3NnLgRb");
    expect(check(hook, keyed, 1674087231 - AT)).toBe("genuine");
  });
});

describe("what GitHub delivers", () => {
  const folder = "node_modules/@octokit/webhooks-examples/api.github.com";
  it("is read with the digits of its ids", () => {
    const examples: readonly { name: string; examples: readonly object[] }[] = JSON.parse(
      readFileSync(`${folder}/index.json`, "utf8"),
    );
    expect(examples.length).toBeGreaterThan(50);
    for (const { examples: payloads } of examples) {
      for (const payload of payloads) expect(readPayload(Buffer.from(JSON.stringify(payload)))).toBeDefined();
    }
  });
});
