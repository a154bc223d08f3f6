/** Follows the safe procedures of docs/reference/deployment.md with their printed commands, and counts the effects. */
import { once } from "node:events";
import { mkdtempSync, renameSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { loadSettings } from "../../src/config/load.ts";
import { volatileStore } from "../../src/service/deployment/local.ts";
import { paste } from "../cli/process.ts";
import { folder } from "../copy/lab.ts";
import { linesOf, page } from "../docs/followed.ts";
import { untilReady } from "../support/ready.ts";
import { redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { killAll, startProcess } from "../support/sidecar.ts";
import { settingsFile, topicWith } from "./fleet.ts";

vi.setConfig({ testTimeout: 240_000 });
const lab = redisLab();
afterEach(killAll);

const namespace = "payments";
const PASSED = { code: 0, stderr: "" };
const failedWith = (words: string) => ({ code: 1, stdout: expect.stringContaining(words) });
const redis = async () => (await lab.server({ args: AOF_ALWAYS })).url();

async function start(store: string, env: Record<string, string> = {}) {
  const sidecar = await startProcess({ ONCEWARD_STORE: store, ...env });
  await untilReady(sidecar.ready.ops);
  const address = sidecar.ready.listen;
  const client = openOnceward({ address, namespace, timeoutMs: 60_000 });
  onTestFinished(client.close);
  return {
    client,
    check: () => paste("onceward info --check", address),
    enqueue: (key: string, more = {}) =>
      client.call("InboxService/Enqueue", { namespace, topic: "orders", key, body: key, ...more }),
    queues: async () => (await client.call("InboxService/ListQueues", { namespace })).queues,
    /** Runs a block of the page, and returns its output. */
    async follow(block: string, newStore = "") {
      const printed = linesOf(page("docs/reference/deployment.md"), block).join(" && ");
      const script = printed.replace("127.0.0.1:7600", address).replace("embedded:/mnt/volume/onceward", newStore);
      const { code, stdout, stderr } = await paste(script, address, folder());
      if (code !== 0) throw new Error(`${script}: ${stdout}${stderr}`);
      return stdout + stderr;
    },
    stop() {
      sidecar.signal("SIGTERM");
      return sidecar.exited;
    },
  };
}

/** Targets that do not deduplicate, so that `received` shows every repeated delivery. */
async function openTargets(topic = {}) {
  const received: string[] = [];
  const server = createServer(async (request, response) => {
    received.push(`${request.url?.slice(1)} ${await text(request)}`);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const target = (name: string) => [
    name,
    { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}` },
  ];
  const settings = (...names: string[]) =>
    settingsFile(topicWith(Object.fromEntries(names.map(target)), { namespace, ...topic }));
  return { received, settings };
}

/** A directory on a disk, or Redis where the temporary folder is volatile too. */
async function persistentStore(): Promise<string> {
  const store = `embedded:${folder()}`;
  const findings = volatileStore(loadSettings({ ONCEWARD_STORE: store }, JSON.parse).settings);
  return findings.length === 0 ? store : redis();
}

it("moves a volatile store with its results, held keys and waiting events", async () => {
  const directory = mkdtempSync("/dev/shm/onceward-");
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const { received, settings } = await openTargets();
  const charge = vi.fn(() => "receipt");
  const held = { address: { namespace, key: "held" }, lapsePolicy: "HOLD", leaseMs: 100 } as const;
  // Only a temporary folder may hold a new store there.
  const before = await start(`embedded:${directory}`, { ...settings("audit"), TMPDIR: "/dev/shm" });
  await before.client.once("charge", "paid", charge);
  await before.client.call("IdempotencyService/Begin", held);
  await before.enqueue("delivered");
  expect(await before.check()).toMatchObject(failedWith("#the-store-is-volatile"));

  await expect.poll(before.queues).toMatchObject([{ waiting: "0" }]);
  await before.follow("pause");
  await before.enqueue("waiting"); // stands for a backlog from before the pause
  const store = await persistentStore();
  await before.follow("volatile", store);
  await before.stop();
  rmSync(directory, { recursive: true });
  const after = await start(store, settings("audit"));
  await expect.poll(() => after.follow("restored")).toContain("DATA_LOST");

  expect(await after.client.once("charge", "paid", charge)).toBe("receipt");
  expect(await after.client.call("IdempotencyService/Begin", held)).toMatchObject({ outcome: "UNRESOLVED" });
  for (const key of ["delivered", "waiting"]) await after.enqueue(key);
  await expect.poll(after.queues).toMatchObject([{ waiting: "0" }]);
  expect(received).toEqual(["audit delivered", "audit waiting"]);
  expect(charge).toHaveBeenCalledOnce();
});

it("changes the lease nodes, and then grants each lease once, with a higher token", async () => {
  const [store, ...urls] = await Promise.all([redis(), redis(), redis(), redis()]);
  const nodes = { ONCEWARD_LEASE_NODES: urls.join() };
  const [right, wrong] = await Promise.all([start(store, nodes), start(store)]);
  const acquire = ({ client }: typeof right, resource: string) =>
    client.call("LeaseService/Acquire", { namespace, resource, ttlMs: 300_000 });
  const charge = vi.fn(() => "receipt");
  await expect
    .poll(() => right.client.call("AdminService/GetServerInfo", {}))
    .toMatchObject({ leases: { serving: true } });
  const holders = [];
  for (const [resource, sidecar] of Object.entries({ "account/1": right, "account/2": wrong })) {
    holders.push({ resource, sidecar, ...(await acquire(sidecar, resource)) });
    await sidecar.client.once("charge", resource, charge);
  }
  await expect.poll(wrong.check).toMatchObject(failedWith("#lease-settings-differ"));

  for (const { resource, sidecar, leaseId, fencingToken } of holders) {
    expect((await sidecar.follow("leases")).match(/account\/\d/g)).toEqual([resource]);
    await sidecar.client.call("LeaseService/Release", { namespace, resource, leaseId, fencingToken });
    expect(await sidecar.follow("leases")).not.toContain("account/");
  }
  await wrong.stop();
  const corrected = await start(store, nodes);
  for (const { check } of [corrected, right]) await expect.poll(check).toMatchObject(PASSED);

  for (const { resource, fencingToken } of holders) {
    expect(BigInt((await acquire(corrected, resource)).fencingToken)).toBeGreaterThan(BigInt(fencingToken));
    expect(await acquire(right, resource)).toMatchObject({ outcome: "BUSY" });
    await corrected.client.once("charge", resource, charge);
  }
  expect(charge).toHaveBeenCalledTimes(holders.length);
});

it.each(["no order", "order: next"])("aligns the targets, and sends each missed event once, with %s", async (kind) => {
  const isOrdered = kind !== "no order";
  const { received, settings } = await openTargets(isOrdered ? { order: "next" } : {});
  const store = await redis();
  const file = settings("mail", "legacy");
  const [right, wrong] = await Promise.all([start(store, settings("mail", "audit")), start(store, file)]);
  const send = ({ enqueue }: typeof right, sequence: number) =>
    enqueue(`e${sequence}`, isOrdered ? { stream: "order-17", sequence } : {});
  const unfinished = async () => (await wrong.queues()).filter(({ waiting }) => waiting !== "0");
  for (const [index, sidecar] of [wrong, wrong, right, right].entries()) await send(sidecar, index + 1);
  await expect.poll(right.check).toMatchObject(failedWith("#targets-differ"));

  await expect.poll(() => wrong.follow("drain")).toMatch(/legacy +0 +0 +0\b/);
  expect(received).not.toContain("audit e1");
  renameSync(settings("mail", "audit").ONCEWARD_CONFIG, file.ONCEWARD_CONFIG);
  await expect.poll(async () => (await right.check()).stdout).not.toContain("SETTINGS_DIFFER");
  await send(wrong, 5);
  await right.follow("replay");

  const expected = ["legacy e1", "legacy e2", ...[1, 2, 3, 4, 5].flatMap((n) => [`audit e${n}`, `mail e${n}`])];
  await expect.poll(() => received).toEqual(expect.arrayContaining(expected));
  await expect.poll(unfinished).toEqual([]);
  for (const { check } of [right, wrong]) await expect.poll(check).toMatchObject(PASSED);
  expect(received.toSorted()).toEqual(expected.toSorted());
});
