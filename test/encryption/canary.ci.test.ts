/** Sends a known text through every encrypted path, and searches the store and its backup for it. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { backupFile, copy, embedded, folder, POLL, readySidecar, type Sidecar } from "../copy/lab.ts";
import { embeddedStore, postgresStore, shardedStore, withNoise } from "../erase/dumps.ts";
import { openReceiver, post } from "../proxy/inbox/lab.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { WHO } from "../support/operator.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { keySettings } from "./keys.ts";

const LARGE = withNoise(5000, "secret-large");
const EVENT = withNoise(600_000, "secret-event", "secret-tail");
const QUEUED = sendNow("standard", { card: "secret-webhook" }, "queued");
const DIRECT = sendNow("standard", { card: "forwarded" }, "direct");
const TEXTS = "body large metadata reference type batch resolved checkpoint guarded location event tail webhook header";
const sha256 = (body: Uint8Array | string) => createHash("sha256").update(body).digest();
const SECRETS: Readonly<Record<string, Buffer | string>> = {
  ...Object.fromEntries([...TEXTS.split(" "), "query", "accepted", "rejected"].map((one) => [one, `secret-${one}`])),
  "a result's digest": sha256(LARGE),
  "an unsent result's digest": sha256("unsent"),
  "an event's digest": sha256(EVENT).toString("hex"),
  "a queued webhook's digest": sha256(QUEUED.body).toString("hex"),
  "a forwarded webhook's digest": sha256(DIRECT.body).toString("hex"),
};

function secretsIn(values: readonly Buffer[]): string[] {
  return Object.keys(SECRETS).filter((name) => values.some((value) => value.includes(SECRETS[name] ?? "")));
}

async function fill({ call, client, http }: Sidecar): Promise<void> {
  const start = async (key: string) => {
    const { attempt } = await call("IdempotencyService/Begin", { address: { key } });
    return { address: { key }, fencingToken: attempt?.fencingToken };
  };
  const ended = async (key: string, result: object) => ({ ...(await start(key)), kind: "SUCCEEDED" as const, result });
  const fields = { metadata: { email: "secret-metadata" }, reference: "secret-reference", contentType: "secret-type" };
  await call("IdempotencyService/Complete", await ended("small", { body: "secret-body", ...fields }));
  await call("IdempotencyService/Complete", await ended("large", { bodyBase64: LARGE.toString("base64") }));
  const unsent = { bodySize: 6, bodySha256: sha256("unsent").toString("hex") };
  await call("IdempotencyService/Complete", await ended("unsent", unsent));
  await call("IdempotencyService/CompleteBatch", { items: [await ended("batch", { body: "secret-batch" })] });
  await call("IdempotencyService/Checkpoint", { ...(await start("half")), name: "half", data: "secret-checkpoint" });
  await call("IdempotencyService/Renew", { ...(await start("resolved")), endLease: true });
  const resolution = { resolution: "SUCCEEDED", result: { body: "secret-resolved" }, ...WHO } as const;
  await call("AdminService/Resolve", { address: { key: "resolved" }, ...resolution });
  expect(await pay(http)).toBe("secret-guarded");
  await client.enqueue("orders", "e1", EVENT);
  const headers = { ...QUEUED.headers, "x-name": "secret-header" };
  expect((await post(http, { ...QUEUED, headers }, "/queued?secret-query")).status).toBe(200);
  expect((await post(http, DIRECT, "/direct")).status).toBe(200);
  for (const event of [
    { source: "orders", key: "e1" },
    { source: "/queued", key: "queued" },
  ]) {
    await expect.poll(async () => (await call("InboxService/GetEvent", event)).event?.openDeliveries, POLL).toBe(0);
  }
}

async function pay(http: string): Promise<string> {
  const headers = { "idempotency-key": "payment-17", authorization: "Bearer alice" };
  return (await post(http, { headers, body: Buffer.from("amount=1") }, "/pay")).text;
}

async function expectReadable({ call, client, http }: Sidecar): Promise<void> {
  const { record } = await call("IdempotencyService/Begin", { address: { key: "small" } });
  expect(record?.result).toMatchObject({ body: "secret-body", metadata: { email: "secret-metadata" } });
  const half = await call("IdempotencyService/Get", { address: { key: "half" } });
  expect(half.record?.checkpoint?.data).toBe("secret-checkpoint");
  expect(await pay(http)).toBe("secret-guarded");
  expect((await call("InboxService/GetEvent", { source: "/queued", key: "queued" })).body).toBe(String(QUEUED.body));
  await expect(client.enqueue("orders", "e1", "another")).rejects.toMatchObject({ reason: "MISMATCH" });
  expect((await client.enqueue("orders", "e1", EVENT)).kind).toBe("duplicate");
}

describe("the payloads in a store and its backup", { timeout: 180_000 }, () => {
  it.each([
    { name: "are plain without the settings", open: () => shardedStore(0), encrypts: false },
    { name: "are hidden if it is embedded", open: embeddedStore, encrypts: true },
    { name: "are hidden on sharded Redis", open: () => shardedStore(1, 2), encrypts: true },
    { name: "are hidden on PostgreSQL", open: postgresStore, encrypts: true },
  ])("$name; a sidecar reads them from a restored backup", async ({ open, encrypts }) => {
    const [store, receiver] = [await open(), await openReceiver({ onTestFinished })];
    receiver.respond = ({ url, headers }, response) => {
      if (url === "/pay") response.writeHead(201, { location: "/secret-location" }).end("secret-guarded");
      else if (url === "/in" && headers["onceward-attempt"] === "1") response.writeHead(500).end("secret-rejected");
      else response.end("secret-accepted");
      return undefined;
    };
    const webhook = { scheme: "standard", secrets: "env:standard" };
    const config = {
      topics: [{ name: "orders", namespace: "default", targets: ["a"] }],
      targets: { a: { url: receiver.url, sign: "none", backoff_base: "10ms" } },
      webhooks: [
        { ...webhook, path: "/queued", targets: ["upstream"] },
        { ...webhook, path: "/direct" },
      ],
    };
    const proxy = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: receiver.address };
    const env = { ...SENDER_SECRETS, ...proxy, ...(encrypts && keySettings(folder())) };
    const sidecar = await readySidecar(store.url, env, config);
    await fill(sidecar);
    await sidecar.stop();
    const [file, restored] = [backupFile(), embedded()];
    await copy(store.url, file);
    const expected = encrypts ? [] : Object.keys(SECRETS);
    expect(secretsIn(await store.dump())).toEqual(expected);
    expect(secretsIn([readFileSync(file.slice("file:".length))])).toEqual(expected);
    await copy(file, restored);
    await expectReadable(await readySidecar(restored, env, config));
    const received = receiver.received.map(({ url, body }) => `${url} ${sha256(body).toString("hex")}`);
    const sent = { "/pay": "amount=1", "/queued?secret-query": QUEUED.body, "/direct": DIRECT.body, "/in": EVENT };
    const once = Object.entries(sent).map(([url, body]) => `${url} ${sha256(body).toString("hex")}`);
    // The target rejected the event's first attempt.
    expect(received.sort()).toEqual([...once, once.at(-1)].sort());
  });
});
