/** An operator who follows alerts and errors, and runs each command as it is printed. */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import express from "express";
import { afterAll, beforeAll, expect, it } from "vitest";
import { idempotencyErrors, idempotencyKey } from "../../clients/typescript/src/express.ts";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { IN_NAMESPACE } from "../../monitoring/source/expressions.ts";
import { RULES } from "../../monitoring/source/rules.ts";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { follow, labels, onceward, paste } from "../cli/process.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { startPrometheus } from "../support/prometheus.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, startReadyProcess } from "../support/sidecar.ts";

const RULE_FILE = fileURLToPath(new URL("../../monitoring/prometheus-rules.yaml", import.meta.url));
const POLL = { timeout: 90_000, interval: 250 };
const SLOW = { timeout: 180_000 };

class ProviderTimeout extends Error {}

const started = new AsyncDisposableStack();
const folder = started.adopt(freshFolder(), (one) => one.remove()).path;
let sidecar: { readonly listen: string; readonly ops: string; readonly http: string };
let client: Onceward;
let service: string;
let runs = 0;

beforeAll(async () => {
  const app = express();
  const server = started.adopt(app.listen(0, "127.0.0.1"), (one) => void one.close());
  await once(server, "listening");
  service = `127.0.0.1:${(server.address() as AddressInfo).port}`; // it listens on TCP
  const redis = started.adopt(await RedisServer.start(), (one) => one.remove());
  const config = {
    topics: [{ name: "orders", namespace: "payments", targets: ["audit"] }],
    targets: { audit: { url: `http://${service}/events`, sign: "none" } },
  };
  writeFileSync(join(folder, "onceward.yaml"), JSON.stringify(config));
  started.defer(killAll);
  ({ ready: sidecar } = await startReadyProcess({
    ONCEWARD_STORE: redis.url(),
    ONCEWARD_CONFIG: join(folder, "onceward.yaml"),
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_UPSTREAM: service,
    ONCEWARD_HTTP_NAMESPACE: "guarded",
  }));
  client = started.adopt(openOnceward({ address: sidecar.listen }), (one) => one.close());
  const middleware = idempotencyKey(client, () => "user-42", { namespace: "payments" });
  app.post("/charges", middleware, () => {
    runs += 1;
    throw new ProviderTimeout("the card 4242 timed out");
  });
  app.post("/refunds", (_, response) => void response.sendStatus(503));
  app.use(idempotencyErrors);
}, SLOW.timeout);
afterAll(() => started.disposeAsync());

function post(url: string, key: string): Promise<Response> {
  return fetch(`http://${url}`, { method: "POST", headers: { "Idempotency-Key": key, Authorization: "Bearer user" } });
}

const run = (text: string, words: string) => follow(text, words, sidecar.listen, folder);
const type = (...args: readonly string[]) => onceward([...args, "--address", sidecar.listen]);

interface Alerts {
  readonly alerts: readonly { labels: { alertname: string }; annotations: { description: string } }[];
}

it("leads from the unknown-outcome alert and an Idempotency-Key to the cause and the resolution", SLOW, async () => {
  const [url, key] = [`${service}/charges?token=secret`, "pay-17"];
  expect((await post(url, key)).status).toBe(500);
  const prometheus = started.adopt(await startPrometheus([sidecar.ops], RULE_FILE), (one) => one.stop());
  const alert = await eventually(async () => {
    const { alerts } = (await prometheus.get("/api/v1/alerts")) as Alerts; // pending ones are rendered too
    return alerts.find((one) => one.labels.alertname === "OncewardUnknownRecords")?.annotations.description ?? false;
  }, POLL);
  expect(await run(alert, "list --state")).toMatchObject({ code: 0, stdout: expect.stringContaining(`:${key} `) });
  const { stdout } = await run(alert.replace("find KEY", `find ${key}`), "find");
  expect(labels(stdout).cause).toMatch(/^POST \/charges: status 500, ProviderTimeout, saved/);
  expect(stdout).not.toMatch(/secret|4242 timed/);

  // The same record is reached from the commands that lack its namespace and scope.
  expect((await run((await type("list", "--state", "unknown")).stderr, "list")).stdout).toContain(`:${key} `);
  for (const args of [["find"], ["get"], ["resolve", "--retry", "--reason", "no charge"]]) {
    const missed = await type(...args, key);
    expect(labels((await run(missed.stdout, "find")).stdout).key).toBe(labels(stdout).key);
  }

  writeFileSync(join(folder, "result.json"), '{"id":17}');
  expect(await run(stdout, "resolve --succeeded")).toMatchObject({ code: 0 });
  expect([await (await post(url, key)).json(), runs]).toEqual([{ id: 17 }, 1]);
  expect((await run(alert, "list --state")).stdout).toBe("");
  const address = { namespace: "payments", operation: "POST", stream: "", key: labels(stdout).key ?? "" };
  const finished = await type("get", address.key, "-n", "payments", "-o", "POST");
  expect(labels(finished.stdout)).toMatchObject({ state: "SUCCEEDED", "downstream key": downstreamKeyOf(address) });
});

it("leads from the guard's alert to a retry, which is not given the cause as its checkpoint", SLOW, async () => {
  expect((await post(`${sidecar.http}/refunds?token=secret`, "-it's")).status).toBe(503);
  const alert = RULES.find(({ name }) => name === "OncewardHttpOutcomeUnknown")?.remedy ?? "";
  const { stdout } = await run(alert.replace("KEY --all-namespaces", "--all-namespaces -- -it\\'s"), "find");
  const { cause, namespace, operation, key = "" } = labels(stdout);
  expect(cause).toMatch(/^POST \/refunds: the upstream returned 503, saved/);
  expect(await run(stdout, "resolve --retry")).toMatchObject({ code: 0 });
  const address = { namespace, operation, key };
  const { outcome, attempt } = await client.call("IdempotencyService/Begin", { address });
  expect([outcome, attempt?.checkpoint]).toEqual(["STARTED", undefined]);
  expect((await client.call("IdempotencyService/Get", { address })).record?.checkpoint?.name).toContain("/refunds");
});

it("stores a result that a client can replay with the example of resolve --help", SLOW, async () => {
  const address = { operation: "charge", key: "payment-17" };
  const { attempt } = await client.call("IdempotencyService/Begin", { address, lapsePolicy: "HOLD" });
  await client.call("IdempotencyService/Renew", { address, fencingToken: attempt?.fencingToken, endLease: true });
  const example = /\$ (onceward resolve payment-17 .*)/.exec((await onceward(["resolve", "--help"])).stdout)?.[1] ?? "";
  expect(await paste(`TOKEN=${attempt?.fencingToken}; ${example}`, sidecar.listen)).toMatchObject({ code: 0 });
  expect(await client.once("charge", "payment-17", () => "ran again")).toEqual({ id: "r-17" });
});

const commands = RULES.flatMap(({ remedy }) => remedy.match(/(?<=`)onceward [^`]*/g) ?? []);

it.for([...new Set(commands)])("runs an alert's command: %s", SLOW, async (command) => {
  const line = command.replace(IN_NAMESPACE, "--namespace payments").replace("KEY", "order-1");
  await client.once("charge", "order-1", () => "paid", { namespace: "payments" });
  const { code, stdout, stderr } = await run(line, "\\w+");
  expect(code, stdout + stderr).toBe(0);
  if (line.startsWith("onceward inbox")) expect((await run(stderr, "inbox status")).stdout).toMatch(/orders +audit/);
  else expect(stderr).not.toContain("namespace default");
});

it("names the namespace of the inbox if a command finds no queue", SLOW, async () => {
  const { code, stderr } = await type("inbox", "list", "--state", "dead");
  expect([code, (await run(stderr, "inbox status")).stdout]).toEqual([2, expect.stringMatching(/orders +audit/)]);
});
