import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { writeFileSync } from "node:fs";
import type { ClientRequest } from "node:http";
import { join } from "node:path";
import { Webhook } from "standardwebhooks";
import Stripe from "stripe";
import { expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { OncewardError } from "../../../src/base/errors.ts";
import { epochMs } from "../../../src/base/units.ts";
import { verifyDelivery } from "../../../src/proxy/webhooks/verify.ts";
import { authority } from "../../support/certificates.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, KeyedSender, SENDER_SECRETS, type Sent, sendAs } from "../../support/webhook-senders.ts";
import {
  event,
  eventually,
  type Lab,
  onBothStores,
  openLab,
  openReceiver,
  PATH,
  QUICK,
  TARGET_SECRETS,
} from "./lab.ts";

const DAY_S = 86_400;
const LARGE = JSON.stringify({ id: "evt_large", text: "x".repeat(700_000) });
const yesterday = () => Math.floor(Date.now() / 1000) - DAY_S;

/** A paused sidecar whose clock is a day behind. Restarting it without these options moves it to the present. */
const YESTERDAY = {
  isPaused: true,
  override: () => ({ clock: { ...systemClock, now: () => epochMs(Date.now() - DAY_S * 1000) } }),
};

function onlyRequest({ received }: Lab["upstream"]): Sent {
  const [request, ...others] = received;
  if (request === undefined || others.length > 0) throw new Error(`${received.length} requests`);
  return { body: request.body, headers: request.headers as Sent["headers"] };
}

onBothStores("a delivery a day after the sender signed it", (store) => {
  it.for(['{"id":"evt_1"}', LARGE])("passes Stripe's library (%#)", async (body, context) => {
    const settings = { webhook: { scheme: "stripe" } };
    const lab = await openLab(context, store(), { ...settings, ...YESTERDAY });
    const sent = sendAs("stripe", { body, at: yesterday() });
    const verify = ({ body, headers }: Sent) =>
      Stripe.webhooks.constructEvent(body, headers["stripe-signature"] ?? "", SENDER_SECRETS.stripe);
    expect(() => verify(sent)).toThrow(/Timestamp outside the tolerance/);
    await lab.accept(sent);
    await lab.restart(settings);
    await lab.settled();
    expect(verify(onlyRequest(lab.upstream)).id).toMatch(/^evt_/);
  });

  it("passes the Standard Webhooks library, as the sender's and with each of a target's secrets", async (context) => {
    const audit = await openReceiver(context);
    const settings = {
      webhook: { scheme: "standard", targets: ["upstream", "audit"] },
      targets: { audit: { url: audit.url, secrets: ["env:FIRST", "env:SECOND"] } },
    };
    const lab = await openLab(context, store(), { ...settings, ...YESTERDAY });
    const sent = sendAs("standard", { body: LARGE, id: "msg_1", at: yesterday() });
    const verify = (secret: string, { body, headers }: Sent) => new Webhook(secret).verify(body, headers);
    expect(() => verify(SENDER_SECRETS.standard, sent)).toThrow(/too old/);
    await lab.accept(sent);
    await lab.restart(settings);
    await lab.settled();
    expect(verify(SENDER_SECRETS.standard, onlyRequest(lab.upstream))).toHaveProperty("id", "evt_large");
    expect(onlyRequest(lab.upstream).headers["webhook-id"]).toBe("msg_1");
    for (const secret of Object.values(TARGET_SECRETS)) expect(verify(secret, onlyRequest(audit))).toHaveProperty("id");
    expect(() => verify(SENDER_SECRETS.standard, onlyRequest(audit))).toThrow(/No matching signature/);
  });

  it.for(["github", "shopify", "slack", "paddle", "hmac"] as const)("is valid for %s", async (scheme, context) => {
    const settings = { webhook: { scheme, ...(scheme === "hmac" && HMAC_SENDER) } };
    const lab = await openLab(context, store(), { ...settings, ...YESTERDAY });
    await lab.accept(sendAs(scheme, { body: '{"id":"a","event_id":"a"}', id: "a", at: yesterday() }));
    await lab.restart(settings);
    await lab.settled();
    const [webhook] = lab.deps.settings.webhooks;
    expect(webhook && verifyDelivery(webhook, onlyRequest(lab.upstream), systemClock.now()).kind).toBe("genuine");
  });

  it.for([
    [["env:stripe", "env:SECOND"], TARGET_SECRETS.SECOND],
    [["env:FIRST", "env:stripe"], TARGET_SECRETS.FIRST],
  ] as const)("uses the secret that matched, or else the first of %o", async ([secrets, expected], context) => {
    const webhook = { scheme: "stripe", secrets: ["env:stripe", "env:SECOND"] };
    const lab = await openLab(context, store(), { webhook, ...YESTERDAY });
    await lab.accept(sendAs("stripe", { body: '{"id":"a"}', at: yesterday() }, TARGET_SECRETS.SECOND));
    await lab.restart({ webhook: { ...webhook, secrets } });
    await lab.settled();
    const { body, headers } = onlyRequest(lab.upstream);
    expect(Stripe.webhooks.constructEvent(body, headers["stripe-signature"] ?? "", expected).id).toBe("a");
  });

  it("keeps Svix's header names, and a timestamp in milliseconds", async (context) => {
    const { body, headers } = sendAs("standard", { body: "{}", id: "a", at: yesterday() });
    const renamed = Object.entries(headers).map(([name, value]) => [name.replace("webhook", "svix"), value]);
    const cases = [
      [{ scheme: "standard" }, { body, headers: Object.fromEntries(renamed) }, "svix-timestamp", 10],
      [
        { scheme: "hmac", ...HMAC_SENDER },
        sendAs("hmac", { body: '{"id":"a"}', at: yesterday() * 1000 }),
        "x-timestamp",
        13,
      ],
    ] as const;
    for (const [webhook, sent, name, digits] of cases) {
      const lab = await openLab(context, store(), { webhook, ...YESTERDAY });
      await lab.accept(sent);
      await lab.restart({ webhook });
      await lab.settled();
      const [request, [settings]] = [onlyRequest(lab.upstream), lab.deps.settings.webhooks];
      expect(request.headers[name]).toHaveLength(digits);
      expect(settings && verifyDelivery(settings, request, systemClock.now()).kind).toBe("genuine");
    }
  });

  it("keeps a public-key signature unchanged", async (context) => {
    const [sender, lab] = [new KeyedSender(), await openLab(context, store())];
    writeFileSync(join(lab.folder, "key"), sender.publicKey);
    await lab.restart({ webhook: { scheme: "standard", secrets: [`file:${lab.folder}/key`, "env:FIRST"] } });
    const sent = sender.send({ body: "{}", id: "a", at: yesterday() + DAY_S - 100 });
    await lab.accept(sent);
    await lab.settled();
    expect(onlyRequest(lab.upstream).headers).toMatchObject(sent.headers);
  });
});

onBothStores("a url target", (store) => {
  it("gets no query, host or credentials of the sender, and its signature only with sign: sender", async (context) => {
    const [none, sender] = [await openReceiver(context), await openReceiver(context)];
    const targets = { none: { url: `${none.url}?own=1`, sign: "none" }, sender: { url: sender.url, sign: "sender" } };
    const lab = await openLab(context, store(), { webhook: { targets: ["none", "sender"] }, targets });
    const credentials = { authorization: "Basic a2V5", cookie: "a=1" };
    await lab.post(event("a", {}, { ...credentials, "x-hub-signature": "sha1=00" }), `${PATH}?token=1`);
    await lab.settled();
    expect(none.received).toMatchObject([
      { url: "/in?own=1", headers: { host: none.address, "x-github-delivery": "a" } },
    ]);
    const sensitive = (receiver: typeof none) =>
      Object.keys(onlyRequest(receiver).headers).filter((name) => /signature|authorization|cookie/.test(name));
    expect([sensitive(none), sensitive(sender).sort()]).toEqual([[], ["x-hub-signature", "x-hub-signature-256"]]);
    expect(onlyRequest(none).headers["webhook-id"]).toMatch(/^msg_[\w-]{32}$/);
    expect(lab.upstream.received).toEqual([]);
  });

  it("is reached by https only if its certificate is trusted", async (context) => {
    const ca = authority("test CA");
    const audit = await openReceiver(context, ca.issue("localhost"));
    const [webhook, target] = [{ targets: ["audit"] }, { ...QUICK, url: audit.url, sign: "none" }];
    const lab = await openLab(context, store(), { webhook, targets: { audit: target } });
    await lab.accept(event("a"));
    const cause = expect.stringMatching(/^cannot connect to the target: unable to verify.* this target's ca$/);
    await eventually(() => expect(lab.logged).toContainEqual(expect.objectContaining({ target: "audit", cause })));
    writeFileSync(join(lab.folder, "ca.pem"), ca.certificate);
    await lab.reload({ webhook, targets: { audit: { ...target, ca: join(lab.folder, "ca.pem") } } });
    await lab.settled();
    expect(audit.attempts()).toEqual(["a@1"]);
  });

  it("may respond before it has read a large body, or with a body that never ends", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, timeout: "3s" } } });
    const attempts: unknown[] = [];
    lab.upstream.server.removeAllListeners("request").on("request", (request, response) => {
      if (attempts.push(request.headers["onceward-attempt"]) === 1) response.writeHead(413).end();
      else response.writeHead(200).write("more");
    });
    await lab.accept(sendNow("github", "x".repeat(8_000_000), "a"));
    await lab.settled();
    expect(attempts).toEqual(["1", "2"]);
  });

  it("gets the whole body although it acknowledges before reading it", async (context) => {
    const lab = await openLab(context, store());
    const lengths: number[] = [];
    lab.upstream.server.removeAllListeners("request").on("request", async (request, response) => {
      const parts = request.toArray();
      response.end();
      lengths.push(Buffer.concat(await parts).length);
    });
    await lab.accept(sendNow("github", "x".repeat(8_000_000), "a"));
    await eventually(() => expect(lengths).toEqual([8_000_000]));
    await lab.settled();
  });

  it("gets the event again if it acknowledged early and the store then failed", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true, targets: { upstream: QUICK } });
    const whole: unknown[] = [];
    const acknowledged = Promise.withResolvers<void>();
    const onResponse = (message: unknown) => {
      const { request } = message as { request: ClientRequest };
      if (lab.upstream.address.endsWith(`:${request.socket?.remotePort}`)) setImmediate(acknowledged.resolve);
    };
    subscribe("http.client.response.finish", onResponse);
    context.onTestFinished(() => void unsubscribe("http.client.response.finish", onResponse));
    lab.upstream.server.removeAllListeners("request").on("request", (request, response) => {
      request.resume().on("end", () => whole.push(request.headers["onceward-attempt"]));
      response.end();
    });
    await lab.accept(sendNow("github", LARGE, "a"));
    const inbox = await lab.inbox();
    const read = inbox.chunk.bind(inbox);
    let reads = 0;
    inbox.chunk = async (source, head, index) => {
      // The first read of the last chunk verifies the payload, and the second sends it.
      if (index !== 2 || ++reads !== 2) return read(source, head, index);
      await acknowledged.promise;
      throw new OncewardError("STORE_UNAVAILABLE", "the store is down");
    };
    await lab.dispatch();
    await lab.settled();
    await eventually(() => expect(whole).toEqual(["2"]));
  });
});

onBothStores("a corrupt payload", (store) => {
  it.for([0, 2])("is never sent if chunk %i is damaged, and becomes a dead letter", async (damaged, context) => {
    const targets = { upstream: { ...QUICK, max_attempts: 2 } };
    const lab = await openLab(context, store(), { isPaused: true, targets });
    await lab.accept(sendNow("github", LARGE, "large"), event("good"));
    const inbox = await lab.inbox();
    const read = inbox.chunk.bind(inbox);
    inbox.chunk = async (source, head, index) => {
      const chunk = await read(source, head, index);
      const isDamaged = head.details.key === "large" && index === damaged;
      return chunk && isDamaged ? Buffer.concat([chunk.subarray(0, -1), Buffer.from("!")]) : chunk;
    };
    await lab.dispatch();
    await lab.settled({ dead: 1 });
    expect(lab.upstream.ids()).toEqual(["good"]);
    expect(lab.metrics().deliveries.corrupt).toBe(2);
    const lastError = expect.stringMatching(/is corrupt: its checksum does not match$/);
    expect(await lab.deps.store.get(lab.address("large"))).toMatchObject({ record: { lastError } });
  });

  it("becomes a dead letter if its head cannot be read", async (context) => {
    const lab = await openLab(context, store());
    const inbox = await lab.inbox();
    const step = inbox.step.bind(inbox);
    inbox.step = async (queue, request) => {
      const outcome = await step(queue, request);
      return { ...outcome, claims: outcome.claims.map((claim) => ({ ...claim, head: undefined })) };
    };
    await lab.accept(event("a"));
    await lab.settled({ dead: 1 });
    expect(lab.messages()).toContain("a stored event is corrupt and became a dead letter");
    expect(lab.upstream.received).toEqual([]);
  });
});
