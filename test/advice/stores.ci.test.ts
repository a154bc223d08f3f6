import { describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { schemaScript } from "../../src/store/postgres/schema.ts";
import { labels } from "../cli/process.ts";
import { INNER, OUTER } from "../contract/billing.ts";
import { backupFile, copy, embedded, folder, POLL, readySidecar, redis, runCopy, runEffects } from "../copy/lab.ts";
import { keySettings } from "../encryption/keys.ts";
import { MINUTE } from "../support/commands.ts";
import { lapseAll } from "../support/end-lease.ts";
import { PostgresServer, ROLE } from "../support/postgres-server.ts";
import { untilReady } from "../support/ready.ts";
import { killAll, startProcess } from "../support/sidecar.ts";
import { hasTool } from "../support/tools.ts";
import { operatorAt } from "./lab.ts";

const STORES = (["embedded", "redis", "postgres"] as const).filter((name) => name !== "postgres" || hasTool(name));

async function newStore(name: (typeof STORES)[number]): Promise<string> {
  if (name === "embedded") return embedded();
  if (name === "redis") return (await redis()).url();
  const server = await PostgresServer.start();
  onTestFinished(() => server.remove());
  await server.sql(schemaScript(ROLE));
  return server.url();
}

describe("the link to a parent", { timeout: 180_000 }, () => {
  it.each(STORES)("survives kill -9, a backup and a copy of an encrypted %s store, but not erasure", async (name) => {
    const url = await newStore(name);
    onTestFinished(killAll);
    const keys = keySettings(folder());
    const killed = await startProcess({ ONCEWARD_STORE: url, ...keys });
    await untilReady(killed.ready.ops);
    const client = openOnceward({ address: killed.ready.listen, timeoutMs: POLL.timeout });
    await client.call("IdempotencyService/Begin", { address: INNER, parent: OUTER }).finally(client.close);
    killed.signal("SIGKILL");
    await killed.exited;

    const openLinked = async (store: string) => {
      const sidecar = await readySidecar(store, keys);
      const list = (parentKey: string) =>
        sidecar.call("AdminService/ListRecords", { namespace: INNER.namespace, parentKey });
      expect(await list(OUTER.key)).toMatchObject({ records: [{ address: INNER, parent: OUTER }], nextPageToken: "" });
      expect((await list("in_")).records).toEqual([]);
      return sidecar;
    };
    await (await openLinked(url)).stop();
    const [file, restored] = [backupFile(), embedded()];
    await copy(url, file);
    await copy(file, restored);
    await openLinked(restored);
    const target = await newStore(name);
    await copy(url, target, "--finish");
    const { call } = await openLinked(target);

    await lapseAll({ call }, INNER.namespace);
    await call("AdminService/Resolve", { address: INNER, resolution: "FAILED", reason: "erasure" });
    expect(await call("AdminService/Erase", { address: INNER, reason: "erasure" })).toMatchObject({
      outcome: "ERASED",
    });
    expect(JSON.stringify(await call("IdempotencyService/Get", { address: INNER }))).not.toContain(OUTER.stream);
  });

  it.each([
    ["has no key", { key: "" }],
    ["is too long", { key: "k".repeat(600) }],
    ["is in another namespace", { namespace: "other" }],
  ])("is ignored if the parent %s", async (_, parts) => {
    const { call } = await readySidecar(embedded());
    const begun = await call("IdempotencyService/Begin", { address: INNER, parent: { ...OUTER, ...parts } });
    const { record } = await call("IdempotencyService/Get", { address: INNER });
    expect([begun.outcome, record?.state, record?.parent]).toEqual(["STARTED", "IN_PROGRESS", undefined]);
  });
});

it("a live copy says what is not copied yet, and counts the later changes", async () => {
  const server = await redis();
  const sides = [server.url(), server.url(1)];
  const sidecar = await readySidecar(server.url());
  await runEffects(sidecar, 8);
  expect(labels((await runCopy(sides)).stdout)["not copied yet"]).toContain("the inbox");
  await runEffects(sidecar, 23, "later");
  expect(labels((await runCopy([...sides, "--finish"])).stdout)).toMatchObject({ records: "8", "later changes": "23" });
});

it("a search by parent hides checkpoint data, as find does", async () => {
  const { call } = await readySidecar(embedded());
  const { attempt } = await call("IdempotencyService/Begin", { address: INNER, parent: OUTER });
  const data = Buffer.from("card").toString("base64");
  const checkpoint = { fencingToken: attempt?.fencingToken, name: "charged", step: 1, data };
  await call("IdempotencyService/Checkpoint", { address: INNER, ...checkpoint });
  const list = (parentKey: string) => call("AdminService/ListRecords", { namespace: INNER.namespace, parentKey });
  expect(await list("")).toMatchObject({ records: [{ checkpoint: { data } }] });
  expect(await list(OUTER.key)).toMatchObject({ records: [{ checkpoint: { data: "" } }] });
});

it.each(STORES)(
  "find lists ten inner calls among 15,000 unfinished records of the %s store",
  async (name) => {
    const { call, address } = await readySidecar(await newStore(name));
    const outer = { operation: "pay", key: "invoice-17" };
    await call("IdempotencyService/Begin", { address: outer, leaseMs: 10 * MINUTE });
    for (let part = 0; part < 10; part++) {
      for (const batch of [0, 1, 2]) {
        const keys = Array.from({ length: 500 }, (_, n) => `other-${part}-${batch}-${n}`);
        await call("IdempotencyService/BeginBatch", { items: keys.map((key) => ({ address: { key } })) });
      }
      await call("IdempotencyService/Begin", {
        address: { operation: `part-${part}`, key: `k${part}` },
        parent: outer,
      });
    }
    const { stdout } = await operatorAt(address).type("onceward find invoice-17");
    expect(new Set(stdout.match(/part-\d/g)).size).toBe(10);
    expect(stdout).not.toContain("stopped early");
  },
  180_000,
);

it("a search for three parents lists the inner call of each, and of no other", async () => {
  const { call } = await readySidecar(embedded());
  for (const key of ["a", "b", "c", "other"]) {
    await call("IdempotencyService/Begin", { address: { key: `inner-${key}` }, parent: { key } });
  }
  const { records } = await call("AdminService/ListRecords", { parentKey: "a", moreParentKeys: ["b", "c"] });
  expect(records.map(({ address }) => address?.key).sort()).toEqual(["inner-a", "inner-b", "inner-c"]);
});

it.each([
  [{ moreParentKeys: ["a"] }, "requires parent_key"],
  [{ parentKey: "a", moreParentKeys: Array(1001).fill("b") }, "at most 1000 keys"],
  [{ parentKey: "a", moreParentKeys: [""] }, "1 to 512 bytes"],
  [{ parentKey: "a", moreParentKeys: ["é".repeat(257)] }, "1 to 512 bytes"],
])("an invalid more_parent_keys is rejected: %#", async (request, problem) => {
  const { call } = await readySidecar(embedded());
  await expect(call("AdminService/ListRecords", request)).rejects.toThrow(problem);
});
