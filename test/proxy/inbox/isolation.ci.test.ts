/** One failure must not delay other deliveries. Long pauses and timeouts make a delay endless. */
import { expect, it, type TestContext } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { inboxSlot } from "../../../src/store/redis/inbox/keys.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";
import { openLab as openTopic } from "../../service/inbox/lab.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { event, eventually, onBothStores, openLab, PATH, QUICK } from "./lab.ts";

const FOREVER = { breaker_pause: "1h", breaker_pause_max: "1h", timeout: "1h" };
const ids = (count: number) => Array.from({ length: count }, (_, n) => `e${n}`);

onBothStores("the queues of one target", (store) => {
  async function openPaths(context: TestContext) {
    const lab = await openLab(context, store(), { isPaused: true });
    const common = { scheme: "github", secrets: "env:github", namespace: lab.namespace, targets: ["upstream"] };
    const file = { webhooks: [PATH, "/second", "/healthy"].map((path) => ({ ...common, path })) };
    await lab.restart({ targets: { upstream: FOREVER }, file });
    const postAll = (path: string, count: number) => Promise.all(ids(count).map((id) => lab.post(event(id), path)));
    const requestsTo = (path: string) => lab.upstream.received.filter(({ url }) => url === path).length;
    return { lab, postAll, requestsTo };
  }

  it.for([500, 410])("have a breaker each, which status %i opens", async (status, context) => {
    const { lab, postAll, requestsTo } = await openPaths(context);
    lab.upstream.respond = ({ url }) => (url === PATH ? status : 200);
    await postAll(PATH, 30);
    await eventually(() => expect(lab.metrics().isBreakerOpen).toBe(true));
    await postAll("/healthy", 3);
    await eventually(() => expect(requestsTo("/healthy")).toBe(3));
    expect(lab.deps.inbox.healthOf({ ...lab.queue(), source: "/healthy" })?.breaker.isOpen).toBe(false);
    expect(requestsTo(PATH)).toBeLessThan(30);
  });

  it("keep a slot for a healthy path while two handlers hang", async (context) => {
    const { lab, postAll, requestsTo } = await openPaths(context);
    lab.upstream.respond = ({ url }) => (url === "/healthy" ? 200 : undefined);
    await postAll(PATH, 20);
    await eventually(() => expect(requestsTo(PATH)).toBe(12));
    await postAll("/second", 20);
    await eventually(() => expect(requestsTo("/second")).toBe(3));
    await postAll("/healthy", 5);
    await eventually(() => expect([PATH, "/second", "/healthy"].map(requestsTo)).toEqual([12, 3, 5]));
  });

  it("stop connecting to a target that is down, even for a single event", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true });
    // The port stays reserved, and a TLS handshake with it cannot succeed.
    const t = { ...QUICK, ...FOREVER, breaker_failures: 5, sign: "none", url: `https://${lab.upstream.address}/` };
    await lab.restart({ webhook: { targets: ["t"] }, targets: { t } });
    await lab.accept(event("a"));
    await eventually(() => expect(lab.metrics("t").isBreakerOpen).toBe(true));
    await sleep(200);
    expect(lab.metrics("t").deliveries.unreachable).toBe(5);
  });
});

it("gives a slot back at once if the record's shard is down", async (context) => {
  const servers = await Promise.all([RedisServer.start(), RedisServer.start()]);
  context.onTestFinished(async () => void (await Promise.all(servers.map((server) => server.remove()))));
  const store = servers.map((server, n) => `s${n}=${server.url()}`).join();
  const lab = await openLab(context, store, { isPaused: true, targets: { upstream: { concurrency: 1 } } });
  await Promise.all(ids(100).map((id) => lab.accept(event(id))));
  const inboxIsOnFirst = shardTable(["s0", "s1"]).slotsOf("s0").includes(inboxSlot(lab.namespace));
  await servers[inboxIsOnFirst ? 1 : 0].kill();
  const reads = await Promise.allSettled(ids(100).map((id) => lab.deps.store.get(lab.address(id))));
  const healthy = ids(100).filter((_, n) => reads[n]?.status === "fulfilled");
  expect(healthy.length).toBeLessThan(85);
  await lab.dispatch();
  // Retrying each Begin for 5 s in the only slot would take longer than `eventually` waits.
  await eventually(() => expect(lab.upstream.ids().sort()).toEqual(healthy.sort()));
}, 90_000);

it("a tenant's burst in eight streams does not delay another tenant", async () => {
  const lab = await openTopic({ target: FOREVER });
  const burst = Promise.withResolvers<void>();
  lab.respond = ({ body }) => (String(body) === "other" ? 200 : burst.promise.then(() => 200));
  await Promise.all(ids(100).map((id, n) => lab.enqueue(id, `tenant-7/${n % 8}`)));
  await lab.enqueue("other", "tenant-8/0");
  await eventually(() => expect([lab.bodies(), lab.receiver.received.length]).toEqual([["other"], 9]));
  burst.resolve();
  await lab.settle();
});
