import { it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { callsOf, event, eventually, onBothStores, openLab, openReceiver, PATH } from "./lab.ts";

onBothStores("many idle queues", (store) => {
  it("are not polled for a busy queue of their target, and wake for another sidecar's change", async (context) => {
    const { expect } = context;
    const target = await openReceiver(context);
    const topics = Array.from({ length: 20 }, (_, n) => ({ name: `idle-${n}`, targets: ["a"] }));
    const lab = await openLab(context, store(), {
      webhook: { targets: ["a"] },
      targets: { a: { url: target.url, sign: "none", rate: "100/s" } },
      file: { topics },
      isPaused: true,
      // This jitter puts the next poll of an empty queue far beyond the test.
      override: () => ({ random: () => 10_000 }),
    });
    const inbox = await lab.inbox();
    const steps = callsOf(inbox, "step");
    await lab.accept(event("a"), event("b"));
    await inbox.setPaused(lab.queue("a"), true);
    await lab.dispatch();
    await eventually(() => steps.length > topics.length);
    await inbox.setPaused(lab.queue("a"), false);
    await lab.settled();
    expect(target.ids().sort()).toEqual(["a", "b"]);
    expect(steps.filter(([{ source }]) => source !== PATH)).toHaveLength(topics.length);
  });

  it("cost the store one poll, one status and one trim a second", async (context) => {
    const topics = Array.from({ length: 9 }, (_, n) => ({ name: `idle-${n}`, targets: ["a"] }));
    const targets = { a: { url: (await openReceiver(context)).url, sign: "none" } };
    const options = { webhook: { targets: ["a"] }, targets, isPaused: true, override: () => ({ random: () => 0.5 }) };
    const lab = await openLab(context, store(), options);
    await lab.restart({ ...options, file: { topics: topics.map((one) => ({ ...one, namespace: lab.namespace })) } });
    const inbox = await lab.inbox();
    const steps = callsOf(inbox, "step");
    const statuses = callsOf(inbox, "sources");
    const trims = callsOf(inbox, "trim");
    const startedAt = performance.now();
    await lab.dispatch();
    await eventually(() => trims.length >= 4);
    const seconds = (performance.now() - startedAt) / 1000;
    // Each kind of call is also made at the start. A slow machine only makes fewer calls.
    context.expect(steps.length).toBeLessThanOrEqual(10 + seconds);
    context.expect(statuses.length + trims.length).toBeLessThanOrEqual(2 * (seconds + 2));
  });
});

it("an idle sidecar takes its share of another sidecar's backlog, even during a long trim", async (context) => {
  const redis = await RedisServer.start();
  context.onTestFinished(() => redis.remove());
  const target = await openReceiver(context);
  const released = Promise.withResolvers<void>();
  target.respond = () => released.promise.then(() => 200);
  const settings = (name: string) => ({
    webhook: { targets: ["a"], namespace: "shared" },
    targets: { a: { url: `${target.url}/${name}`, sign: "none", concurrency: 2, timeout: "1h" } },
    // Only the upkeep can wake the queue before the test ends.
    override: () => ({ random: () => 10_000 }),
    isPaused: true,
  });
  const idle = await openLab(context, redis.url(), settings("idle"));
  const busy = await openLab(context, redis.url(), settings("busy"));
  const inbox = Object.assign(await idle.inbox(), { trim: () => sleep(10).then(() => ({ deleted: 1, more: true })) });
  const trims = callsOf(inbox, "trim");
  await Promise.all([idle.dispatch(), busy.dispatch()]);
  await eventually(() => trims.length > 1);
  await busy.accept(..."abcdef".split("").map((id) => event(id)));
  const senders = () => target.received.map(({ url }) => url).sort();
  await eventually(() => context.expect(senders()).toEqual(["/in/busy", "/in/busy", "/in/idle", "/in/idle"]));
  released.resolve();
  await eventually(() => context.expect(target.ids().sort()).toEqual([..."abcdef"]));
});
