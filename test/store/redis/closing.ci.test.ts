import { expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { within } from "../../../src/base/wait.ts";
import { TOKEN_BYTES, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { HAS_ENDED } from "../../../src/store/redis/shards/last-writes.ts";
import { clusterShards } from "../../support/cluster-harness.ts";
import { address, beginCommand } from "../../support/commands.ts";
import { untilReady } from "../../support/ready.ts";
import { ACCEPTS_LAG, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { startCluster } from "./cluster/lab.ts";

const lab = redisLab();

it.each([
  { queued: "its first write", replicas: 0, before: 0 },
  { queued: "a write", replicas: 0, before: 1 },
  { queued: "a write behind a WAIT", replicas: 1, before: 1 },
])("records a clean end after $queued that was still queued, and rejects later ones", async ({ replicas, before }) => {
  const { master } = await lab.replicated(replicas);
  const store = await lab.open(main(master), replicas > 0 ? { durability: { kind: "replicas", replicas } } : {});
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  const begin = () => store.begin(address(), beginCommand());
  const sent = Array.from({ length: before }, begin);
  await new Promise((resolve) => setImmediate(resolve));
  const queued = begin();
  const closed = store.close();
  for (const outcome of await Promise.all([...sent, queued])) expect(outcome.kind).toBe("started");
  await expect(begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await closed;
  const lastWrites = await lab.client(master).getBuffer(TOKENS_KEY);
  expect(lastWrites?.at(-TOKEN_BYTES)).toBe(HAS_ENDED[0]);
});

const STORES = {
  async "one Redis"() {
    const server = await lab.server();
    return { open: () => lab.open(main(server)), masters: [server] };
  },
  async Sentinel() {
    const sentinel = await lab.sentinel();
    return { open: () => lab.open(main(sentinel), ACCEPTS_LAG), masters: [await sentinel.master()] };
  },
  async "a cluster"() {
    const cluster = await startCluster();
    return { open: () => lab.open(clusterShards(cluster.url())), masters: cluster.nodes };
  },
};

it.for(Object.entries(STORES))("records a loss on %s if it is closed before it has reconnected", async ([, start]) => {
  const { open, masters } = await start();
  const first = await open();
  await untilReady(first);
  await first.begin(address(), beginCommand());
  const clients = masters.map((master) => lab.client(master));
  await Promise.all(clients.map((client) => client.ping()));
  await Promise.all(
    clients.map((client) => client.pipeline().flushall().call("client", "KILL", "TYPE", "normal").exec()),
  );
  await first.close();
  const second = await open();
  await expect.poll(() => second.status().shards.map(({ state }) => state), SOON).not.toContain("unavailable");
  expect(second.status()).toMatchObject({ serving: false, reason: expect.stringContaining("accept the loss") });
});

it("records a loss that no call has found, on an unbroken connection", async () => {
  const server = await lab.server();
  const first = await lab.open(main(server));
  await first.begin(address(), beginCommand());
  await lab.client(server).flushall();
  await first.close();
  expect((await lab.open(main(server))).status().reason).toContain("all its data is gone");
});

it.for(["down", "frozen"])("closes long before the command timeout while Redis is %s", async (how) => {
  const server = await lab.server();
  const proxy = await lab.proxy(server);
  const store = await lab.open(main(how === "down" ? server : proxy), { commandTimeout: durationMs(600_000) });
  await untilReady(store);
  await store.begin(address(), beginCommand());
  if (how === "down") await server.kill();
  else server.hold();
  proxy.cut();
  await expect.poll(() => store.status().serving, SOON).toBe(false);
  expect(
    await within(
      store.close().then(() => "closed"),
      SOON.timeout,
    ),
  ).toBe("closed");
});
