/** Follows "Rotating a webhook secret" in the manual while events wait. */
import { createHmac } from "node:crypto";
import { verify as verifyGitHub } from "@octokit/webhooks-methods";
import { isValidSlackRequest } from "@slack/bolt";
import { Webhook } from "standardwebhooks";
import Stripe from "stripe";
import { expect, it } from "vitest";
import { openSnapshot } from "../../contract/snapshots.ts";
import { HMAC_SENDER, SENDER_SECRETS, type Sent, type SignedScheme, sendAs } from "../../support/webhook-senders.ts";
import { eventually, type Lab, onBothStores, openLab, QUICK, TARGET_SECRETS } from "./lab.ts";

const NEW = TARGET_SECRETS.SECOND;
const SCHEMES = Object.keys(SENDER_SECRETS) as SignedScheme[];
const mac = (algorithm: string, secret: string, text: string) => createHmac(algorithm, secret).update(text);

/** Each returns false or throws for a wrong signature. The senders without a library here are checked by hand. */
const CHECKS: Record<SignedScheme, (secret: string, body: string, headers: Sent["headers"]) => unknown> = {
  standard: (secret, body, headers) => new Webhook(secret).verify(body, headers),
  stripe: (secret, body, headers) => Stripe.webhooks.constructEvent(body, headers["stripe-signature"] ?? "", secret),
  github: async (secret, body, headers) =>
    (await verifyGitHub(secret, body, headers["x-hub-signature-256"] ?? "")) &&
    headers["x-hub-signature"] === `sha1=${mac("sha1", secret, body).digest("hex")}`,
  slack: (signingSecret, body, { "x-slack-signature": signature = "", "x-slack-request-timestamp": time }) =>
    isValidSlackRequest({
      ...{ signingSecret, body },
      headers: { "x-slack-signature": signature, "x-slack-request-timestamp": Number(time) },
    }),
  shopify: (secret, body, headers) =>
    [headers["x-shopify-hmac-sha256"], headers["shopify-hmac-sha256"]].every(
      (signature) => signature === mac("sha256", secret, body).digest("base64"),
    ),
  paddle(secret, body, headers) {
    const [time = "", ...signatures] = (headers["paddle-signature"] ?? "").split(";");
    return signatures.includes(`h1=${mac("sha256", secret, `${time.slice(3)}:${body}`).digest("hex")}`);
  },
  hmac: (secret, body, headers) =>
    headers["x-signature"] === mac("sha256", secret, `${headers["x-timestamp"]}.${body}`).digest("hex"),
};

function signed(scheme: SignedScheme, id: string, secrets: readonly string[], padding = 0): Sent {
  const body = JSON.stringify({ id, event_id: id, padding: "x".repeat(padding) });
  const sent = sendAs(scheme, { body, id, at: Math.floor(Date.now() / 1000) }, ...secrets);
  const second = {
    ...(scheme === "github" && { "x-hub-signature": `sha1=${mac("sha1", secrets[0] ?? "", body).digest("hex")}` }),
    ...(scheme === "shopify" && { "shopify-hmac-sha256": sent.headers["x-shopify-hmac-sha256"] ?? "" }),
  };
  return { ...sent, headers: { ...sent.headers, ...second } };
}

/** Makes the upstream accept only this secret of each scheme. Returns the accepted events as `<scheme> <id>`. */
function expectSecret({ upstream }: Lab, secretOf: (scheme: SignedScheme) => string): string[] {
  const accepted: string[] = [];
  upstream.respond = async ({ url = "", body, headers, id }) => {
    const scheme = url.slice(1) as SignedScheme;
    const check = async () => CHECKS[scheme](secretOf(scheme), body.toString(), headers as Sent["headers"]);
    if (!(await check().catch(() => false))) return 401;
    accepted.push(`${scheme} ${id}`);
    return 200;
  };
  return accepted;
}

/** One path per scheme. In `secrets`, "old" stands for the scheme's own secret. */
function settings(namespace: string, secrets: readonly string[], upstream: object = {}) {
  const webhooks = SCHEMES.map((scheme) => ({
    ...{ path: `/${scheme}`, scheme, namespace, targets: ["upstream"], ...(scheme === "hmac" && HMAC_SENDER) },
    secrets: secrets.map((name) => `env:${name === "old" ? scheme : name}`),
  }));
  return {
    file: { webhooks },
    targets: { upstream: { ...QUICK, backoff_cap: "300ms", max_attempts: 0, ...upstream } },
  };
}

const each = (...ids: string[]) => SCHEMES.flatMap((scheme) => ids.map((id) => `${scheme} ${id}`)).sort();
const expectAccepted = (accepted: string[], expected: string[]) =>
  eventually(() => expect(accepted.toSorted()).toEqual(expected));

onBothStores("rotating a secret", (store) => {
  it("delivers the waiting events of every scheme with the new secret", async (context) => {
    const lab = await openLab(context, store());
    const send = async (id: string, secret?: string, padding = 0) => {
      for (const scheme of SCHEMES) {
        const sent = signed(scheme, id, [secret ?? SENDER_SECRETS[scheme]], padding);
        expect(await lab.post(sent, `/${scheme}`)).toMatchObject({ status: 200 });
      }
    };
    lab.upstream.respond = () => 503;
    await lab.reload(settings(lab.namespace, ["old"]));
    await send("before");
    await lab.reload(settings(lab.namespace, ["old", "SECOND"]));
    await send("during", NEW);
    const accepted = expectSecret(lab, () => NEW);
    await expectAccepted(accepted, each("during"));
    await send("large", undefined, 300_000);
    await lab.reload(settings(lab.namespace, ["SECOND", "FIRST"]));
    await expectAccepted(accepted, each("before", "during", "large"));
  });

  it.for(["stripe", "paddle", "standard"] as const)("keeps both signatures of %s", async (scheme, context) => {
    const lab = await openLab(context, store());
    await lab.reload(settings(lab.namespace, ["FIRST", "old", "SECOND"]));
    await lab.post(signed(scheme, "a", [SENDER_SECRETS[scheme], NEW]), `/${scheme}`);
    const { body, headers } = await eventually(() => lab.upstream.received[0] ?? expect.unreachable());
    const passes = async (secret: string) => CHECKS[scheme](secret, body.toString(), headers as Sent["headers"]);
    const secrets = [SENDER_SECRETS[scheme], NEW, TARGET_SECRETS.FIRST];
    const results = await Promise.all(secrets.map((secret) => passes(secret).then(Boolean, () => false)));
    expect(results).toEqual([true, true, false]);
  });

  it("re-signs an hmac without a timestamp, also if its template has the body twice", async (context) => {
    const form = {
      scheme: "hmac",
      signature: "header:x-mac",
      algorithm: "sha512",
      signed: "{body}é{body}",
      id: "body",
    };
    const lab = await openLab(context, store(), { webhook: form, isPaused: true });
    const body = "x".repeat(300_000);
    const headersOf = (secret: string) => ({ "x-mac": mac("sha512", secret, `${body}é${body}`).digest("hex") });
    await lab.accept({ body: Buffer.from(body), headers: headersOf(SENDER_SECRETS.hmac) });
    await lab.restart({ webhook: { ...form, secrets: ["env:SECOND", "env:FIRST"] } });
    await lab.settled();
    expect(lab.upstream.received).toMatchObject([{ headers: headersOf(NEW) }]);
  });
});

// For each scheme, 0.1.0 has queued the event "old" with the old secret, and "new" with the new one.
it.for(["embedded", "redis"] as const)("covers the events that 0.1.0 queued on the %s store", async (kind, context) => {
  const { openStore } = await openSnapshot(context, { version: "0.1.0-295178a", name: "inbox", kind });
  const lab = await openLab(context, undefined, { ...settings("shop", ["old", "SECOND"]), openStore, isPaused: true });
  const accepted = expectSecret(lab, () => NEW);
  await lab.dispatch();
  await expectAccepted(accepted, each("new"));
  await lab.reload(settings("shop", ["SECOND"]));
  await expectAccepted(accepted, each("new", "old"));
});
