import { Webhook } from "standardwebhooks";
import { expect, it } from "vitest";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER, SENDER_SECRETS, type Sent } from "../../support/webhook-senders.ts";
import { fromStandard } from "../webhooks/libraries.ts";
import { eventually, type Lab, openLab, openReceiver, PATH, prepareSidecar } from "./lab.ts";

const library = new Webhook(SENDER_SECRETS.standard);
const env = { ONCEWARD_HTTP_UPSTREAM: "" };

function challenged(challenge: string): Sent {
  const sent = fromStandard("msg_1", {});
  return { ...sent, headers: { ...sent.headers, "webhook-challenge": challenge } };
}

async function expectVerified(lab: Lab, challenge: string): Promise<void> {
  const response = (await lab.post(challenged(challenge))).headers.get("webhook-challenge-response") ?? "";
  expect(() => library.verifyEndpointVerificationResponse(challenge, response)).not.toThrow();
}

it.concurrent.for([["upstream"], undefined].map((targets) => ({ targets })))(
  "forwards every signed challenge without a record, with the targets $targets",
  async ({ targets }, context) => {
    const lab = await openLab(context, undefined, { webhook: { scheme: "standard", targets } });
    lab.upstream.respond = ({ headers }, response) => {
      const proof = library.endpointVerificationResponse(String(headers["webhook-challenge"]));
      return void response.writeHead(204, { "webhook-challenge-response": proof }).end();
    };
    for (const challenge of ["first", "second"]) await expectVerified(lab, challenge);
    expect(await lab.post({ ...challenged("forged"), body: Buffer.from("[]") })).toMatchObject({ status: 403 });
    expect(lab.upstream.received).toHaveLength(2);
    expect([await lab.status(), (await lab.deps.store.get(lab.address("msg_1"))).kind]).toEqual([
      undefined,
      "not_found",
    ]);
  },
);

it.concurrent.for(["body", "none"])("forwards the types in handshakes under id: %s", async (id, context) => {
  const webhook = { scheme: "hmac", ...HMAC_SENDER, id, type: "json:/event", handshakes: ["check"] };
  const lab = await openLab(context, undefined, { webhook });
  lab.upstream.respond = () => 201;
  const statuses: number[] = [];
  for (const event of ["check", "check", "paid"]) statuses.push((await lab.post(sendNow("hmac", { event }))).status);
  expect(statuses).toEqual([201, 201, 200]);
});

it.concurrent("needs no upstream for url targets, and then responds to handshakes itself", async (context) => {
  const audit = await openReceiver(context);
  const path = (scheme: string) => ({ path: `/${scheme}`, scheme, secrets: `env:${scheme}`, targets: ["audit"] });
  const webhooks = [{ ...path("standard"), path: PATH }, path("slack")];
  const targets = { audit: { url: audit.url, sign: "none" } };
  const lab = await openLab(context, undefined, { env, file: { webhooks }, targets });
  await expectVerified(lab, "first");
  const check = sendNow("slack", { type: "url_verification", challenge: "abc" });
  expect(await lab.post(check, "/slack")).toMatchObject({ status: 200, text: "abc" });
  const missing = { status: 404, text: expect.stringContaining("#webhook-no-upstream") };
  expect(await lab.post(sendNow("slack", { type: "shortcut" }), "/slack")).toMatchObject(missing);
  expect(await lab.post(challenged("a"), "/other")).toMatchObject(missing);

  lab.write({ file: { webhooks: [{ ...webhooks[0], targets: ["upstream"] }] } });
  await eventually(() => expect(JSON.stringify(lab.logged)).toMatch(/ONCEWARD_HTTP_UPSTREAM: is empty.*\/hooks needs/));
  await lab.accept(fromStandard("msg_2", { id: "a" }));
  await eventually(() => expect(audit.ids()).toEqual(["a"]));
});

it.concurrent.for([
  [{ webhook: { targets: undefined } }, PATH],
  [{ webhook: { targets: ["audit"] }, file: { http: { routes: [] } } }, "http.routes"],
] as const)("names what needs an upstream in %j", async ([settings, user], context) => {
  const targets = { audit: { url: "http://localhost/", sign: "none" } };
  const { environment } = await prepareSidecar(context, undefined, { ...settings, targets, env });
  expect(() => loadSettings(environment, parseYaml)).toThrow(`which ${user} needs`);
});
