/** From real requests through the observation log to the report, and back into the settings file. */
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import Stripe from "stripe";
import { expect, it, onTestFinished } from "vitest";
import { parseYaml } from "../../../src/config/yaml.ts";
import { onceward } from "../../cli/process.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { openWebhookLab, type WebhookLab } from "../../support/webhook-lab.ts";

/** Runs a sidecar with these routes while `traffic` runs. Returns a function that prints the report. */
async function observe(routes: readonly object[], traffic: (lab: WebhookLab) => Promise<void>) {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const log = join(folder.path, "observed.log");
  const lab = await openWebhookLab([], { settings: { http_observations: log, http: { routes } } });
  await traffic(lab).finally(lab.stop);
  return async (...flags: string[]) => (await onceward(["report", log, ...flags])).stdout;
}

async function postTwice(lab: WebhookLab, path: string, body: string | Buffer, headers = {}): Promise<number[]> {
  const sent = { headers: { authorization: "Bearer shop", ...headers }, body: Buffer.from(body) };
  // Unlike a byte array, a Blob can be sent again after a redirect.
  const post = async () => (await lab.deliver(path, sent, { body: new Blob([sent.body]) })).status;
  return [await post(), await post()];
}

const JSON_AMOUNT = { mode: "observe", amount: "json:/amount", currency: "EUR" };

it("suggests routes that guard the observed requests and leave guarded routes alone", async () => {
  const settings = { key: "header:x-request-id", scope: "header:x-user,header:x-org", preset: "stripe" };
  const [guarded, observed] = [{ match: { path: "/charges" } }, { mode: "observe", ...settings }];
  const traffic = (expected: readonly string[]) => async (lab: WebhookLab) => {
    expect(await postTwice(lab, "/charges", "{}", { "idempotency-key": "1" })).toEqual([200, 200]);
    expect(await postTwice(lab, "/orders/1:cancel", "{}", { "x-request-id": "2", "x-user": "u" })).toEqual([200, 200]);
    expect(lab.received.map(({ url }) => url)).toEqual(expected);
  };
  const report = await observe([guarded, observed], traffic(["/charges", "/orders/1:cancel", "/orders/1:cancel"]));
  const text = await report();
  const suggested = parseYaml(text.slice(text.indexOf("# Insert"))) as object[];
  expect(JSON.parse(await report("--json")).settings.http.routes).toMatchObject([
    { match: { methods: ["POST"], path: "/orders/{id}:cancel" }, mode: "guard", ...settings, required: true },
  ]);
  expect(suggested).toMatchObject([settings]);
  await observe([guarded, ...suggested, observed], traffic(["/charges", "/orders/1:cancel"]));
});

it("sums the form amounts of Stripe's SDK", async () => {
  const report = await observe([{ mode: "observe", amount: "form:amount", currency: "form:currency" }], async (lab) => {
    lab.answer = (_, response) => void response.end("{}");
    const { hostname: host, port } = new URL(lab.url);
    const stripe = new Stripe("sk_test_dummy", { host, port, protocol: "http", telemetry: false });
    const pay = () => stripe.paymentIntents.create({ amount: 100_000, currency: "huf" }, { idempotencyKey: "1" });
    await pay().then(pay);
  });
  expect(JSON.parse(await report("--json", "--minor-units")).atStake).toEqual([{ currency: "HUF", amount: "1000.00" }]);
});

it("reads keys and amounts from encoded and deep bodies, and warns once about unreadable bodies", async () => {
  let logged: WebhookLab["logged"] = [];
  const report = await observe([{ ...JSON_AMOUNT, key: "json:/id" }], async (lab) => {
    logged = lab.logged;
    await postTwice(lab, "/pay", '\ufeff{"id":1,"amount":1}');
    await postTwice(lab, "/pay", gzipSync('{"id":2,"amount":20}'), { "content-encoding": "gzip" });
    await postTwice(lab, "/pay", `{"id":3,"amount":300.10,"data":${"[".repeat(20_000)}${"]".repeat(20_000)}}`);
    expect(await postTwice(lab, "/pay", "<amount>4000</amount>")).toEqual([200, 200]);
  });
  expect(JSON.parse(await report("--json"))).toMatchObject({
    withKey: 6,
    duplicates: 4,
    atStake: [{ amount: "321.10" }],
  });
  expect(logged.filter(({ msg }) => String(msg).includes("observed body"))).toHaveLength(1);
});

it("does not count the upstream's own replays as a second success", async () => {
  const report = await observe([JSON_AMOUNT], async (lab) => {
    for (const name of [
      "Idempotent-Replayed",
      "Idempotency-Replayed",
      "X-Idempotent-Replayed",
      "X-Idempotency-Replayed",
    ]) {
      lab.answer = (_, response) => void response.setHeader(name, String(lab.received.length % 2 === 0)).end();
      await postTwice(lab, `/${name}`, '{"amount":100}');
    }
    lab.answer = (_, response) => void response.setHeader("Idempotent-Replayed", "false").end();
    await postTwice(lab, "/pay", '{"amount":7}');
  });
  expect(JSON.parse(await report("--json"))).toMatchObject({
    duplicates: 5,
    succeededTwice: 1,
    atStake: [{ amount: "7" }],
  });
});

it.each([307, 308])("sums a duplicate that follows a %i once", async (status) => {
  const report = await observe([JSON_AMOUNT], async (lab) => {
    lab.answer = ({ url }, response) =>
      void response.writeHead(url === "/pay" ? status : 201, { location: "/pay/" }).end();
    expect(await postTwice(lab, "/pay", '{"amount":7}')).toEqual([201, 201]);
  });
  expect(JSON.parse(await report("--json"))).toMatchObject({ succeededTwice: 1, atStake: [{ amount: "7" }] });
});
