/** Erases through the API, then reads everything that the store holds. */
import { describe, expect, it, onTestFinished } from "vitest";
import { copy, embedded, POLL, readySidecar, redis, type Sidecar } from "../copy/lab.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { WHO } from "../support/operator.ts";
import { clusterStore, embeddedStore, type Store, shardedStore, withNoise } from "./dumps.ts";

const PLACES = ["body", "large", "metadata", "reference", "error", "failure", "checkpoint", "event", "tail", "header"];
const RECORDS = [{ key: "small" }, { key: "large", stream: "s" }, { key: "failed" }, { key: "unknown" }];
const EVENT = { operation: "orders", key: "e1" };

async function secretsIn({ dump }: Store): Promise<string[]> {
  const values = await dump();
  return PLACES.filter((place) => values.some((value) => value.includes(`secret-${place}`)));
}

async function fill({ call, client }: Sidecar): Promise<void> {
  const [small, large, failed, unknown] = RECORDS;
  const start = async (address: object | undefined, leaseMs = 0) => {
    const begin = async () => (await call("IdempotencyService/Begin", { address, leaseMs })).attempt?.fencingToken;
    let fencingToken = await begin();
    while (fencingToken === undefined) fencingToken = await begin(); // during the backoff
    return { address, fencingToken };
  };
  const complete = async (address: object | undefined, end: object) =>
    call("IdempotencyService/Complete", { ...(await start(address)), kind: "SUCCEEDED", ...end });
  await complete(small, { kind: "RETRYABLE", error: "secret-error", retryAfterMs: 1 });
  const fields = { metadata: { email: "secret-metadata" }, reference: "secret-reference" };
  await complete(small, { result: { body: "secret-body", ...fields } });
  await complete(large, { result: { bodyBase64: withNoise(5000, "secret-large").toString("base64") } });
  await complete(failed, { kind: "FAILED", error: "secret-failure" });
  const attempt = await start(unknown);
  await call("IdempotencyService/Checkpoint", { ...attempt, name: "half", data: "secret-checkpoint" });
  await call("IdempotencyService/Renew", { ...attempt, endLease: true });
  const body = withNoise(600_000, "secret-event", "secret-tail");
  await client.enqueue("orders", EVENT.key, body, { contentType: "text/secret-header" });
  const open = async () => (await call("InboxService/GetEvent", { source: "orders", key: "e1" })).event?.openDeliveries;
  await expect.poll(open, POLL).toBe(0);
}

async function eraseAll({ call }: Sidecar): Promise<void> {
  const erase = async (address: object | undefined) => (await call("AdminService/Erase", { address, ...WHO })).outcome;
  const unknown = RECORDS.at(-1);
  expect(await erase(unknown)).toBe("UNFINISHED");
  await call("AdminService/Resolve", { address: unknown, resolution: "SUCCEEDED", ...WHO });
  for (const address of [...RECORDS, EVENT]) expect(await erase(address)).toBe("ERASED");
}

async function expectDuplicates({ call }: Sidecar, again: () => Promise<unknown>): Promise<void> {
  for (const address of RECORDS) expect((await call("IdempotencyService/Begin", { address })).outcome).toBe("REPLAY");
  await again();
  const { event } = await call("InboxService/GetEvent", { source: "orders", key: "e1" });
  expect(event).toMatchObject({ erased: true, openDeliveries: 0 });
}

describe("after Erase", { timeout: 180_000 }, () => {
  it.each([
    { name: "the embedded store", open: embeddedStore, tombstones: "full" },
    { name: "the embedded store with compact tombstones", open: embeddedStore, tombstones: "compact", copies: true },
    { name: "Redis", open: () => shardedStore(0), tombstones: "full" },
    {
      name: "sharded Redis with compact tombstones",
      open: () => shardedStore(1, 2),
      tombstones: "compact",
      copies: true,
    },
    { name: "Redis Cluster", open: clusterStore, tombstones: "full" },
  ])("$name holds none of the data, and nothing runs again", async ({ open, copies, tombstones }) => {
    const [store, receiver] = [await open(), await openReceiver({ onTestFinished })];
    const bodies: Buffer[] = [];
    receiver.respond = async ({ body }) => bodies.push(body) && 200;
    const config = {
      topics: [{ name: "orders", namespace: "default", targets: ["a"] }],
      targets: { a: { url: `http://${receiver.address}/a`, sign: "none" } },
    };
    const env = { ONCEWARD_TOMBSTONES: tombstones };
    const using = async (url: string, work: (sidecar: Sidecar) => Promise<void>) => {
      const sidecar = await readySidecar(url, env, config);
      await work(sidecar);
      await sidecar.stop();
    };
    const retry = (sidecar: Sidecar) =>
      expectDuplicates(sidecar, async () => {
        expect(await sidecar.client.enqueue("orders", "e1", bodies[0] ?? "")).toMatchObject({ kind: "duplicate" });
      });
    await using(store.url, fill);
    expect(await secretsIn(store)).toEqual(PLACES);
    await using(store.url, (sidecar) => eraseAll(sidecar).then(() => retry(sidecar)));
    expect(await secretsIn(store)).toEqual([]);
    if (copies) {
      const other = store.url.startsWith("embedded:") ? (await redis()).url() : embedded();
      expect(await copy(store.url, other, "--finish")).toMatchObject({ outcome: "FINISHED", events: 1 });
      await using(other, retry);
    }
    expect(bodies).toHaveLength(1);
  });
});
