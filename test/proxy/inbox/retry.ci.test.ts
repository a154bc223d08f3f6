import { once } from "node:events";
import { expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { hasExpiry } from "../../../src/domain/record.ts";
import { acceptEvent } from "../../../src/service/inbox/accept.ts";
import { forgetCommand } from "../../support/commands.ts";
import {
  callsOf,
  event,
  eventually,
  type Lab,
  onBothStores,
  openLab,
  openReceiver,
  PATH,
  QUICK,
  resolve,
} from "./lab.ts";

const ids = (count: number) => Array.from({ length: count }, (_, n) => `e${n}`);

/** The delay that the last failed attempt left in the record, ms. */
function backoffOf(lab: Lab, id: string): Promise<number> {
  return eventually(async () => {
    const found = await lab.deps.store.get(lab.address(id));
    if (found.kind !== "found" || found.record.state !== "retryable") throw new Error("no failed attempt yet");
    return found.record.retryAt - found.record.updatedAt;
  });
}

onBothStores("a failed delivery", (store) => {
  it("is retried after any status but 2xx, a reset or a timeout, and follows no redirect", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, timeout: "3s" } } });
    lab.upstream.respond = ({ headers }, response) => {
      const attempt = Number(headers["onceward-attempt"]);
      if (attempt === 1) return 500;
      if (attempt === 2) return 400;
      if (attempt === 3) response.writeHead(307, { location: "/elsewhere" }).end();
      if (attempt === 4) response.destroy();
      return attempt > 5 ? 204 : undefined;
    };
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1", "a@2", "a@3", "a@4", "a@5", "a@6"]);
    expect(new Set(lab.upstream.received.map(({ url }) => url))).toEqual(new Set([PATH]));
    const lastError = expect.stringMatching(/^no response from the target: timed out after 3s; /);
    expect(await lab.deps.store.get(lab.address("a"))).toMatchObject({ record: { state: "succeeded", lastError } });
    expect(lab.metrics().deliveries).toMatchObject({ failed: 5, delivered: 1 });
  });

  it("waits for the longer of its backoff and Retry-After, up to the cap", async (context) => {
    const targets = { upstream: { backoff_base: "20m", backoff_cap: "1h" } };
    const lab = await openLab(context, store(), { targets, override: () => ({ random: () => 0.25 }) });
    lab.upstream.respond = ({ id }, response) => void response.writeHead(429, { "retry-after": id }).end();
    await lab.accept(event("1"), event("600"), event("99999"), event("soon"));
    const delays = await Promise.all(["1", "600", "99999", "soon"].map((id) => backoffOf(lab, id)));
    expect(delays).toEqual([300_000, 600_000, 3_600_000, 300_000]);
    expect(lab.upstream.received).toHaveLength(4);
  });

  it("is retried while new events are still waiting", async (context) => {
    const lab = await openLab(context, store(), {
      isPaused: true,
      targets: { upstream: { ...QUICK, concurrency: 1 } },
    });
    lab.upstream.respond = () => (lab.upstream.received.length === 1 ? 500 : sleep(10).then(() => 200));
    await lab.accept(...ids(12).map((id) => event(id)));
    await lab.dispatch();
    await lab.settled();
    expect(lab.upstream.attempts().slice(0, 6)).toEqual(["e0@1", "e1@1", "e2@1", "e3@1", "e0@2", "e4@1"]);
  });

  it("uses no attempt while the target cannot be reached", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, max_attempts: 1 } } });
    const { server, address } = lab.upstream;
    // The port stays reserved, and a TLS handshake with it cannot succeed.
    const secure = { ...QUICK, max_attempts: 1, sign: "none", url: `https://${address}/` };
    await lab.restart({ webhook: { targets: ["t"] }, targets: { t: secure } });
    await lab.accept(event("a"));
    await eventually(() => expect(lab.metrics("t").deliveries.unreachable).toBeGreaterThan(3));
    const connected = once(server, "request");
    await lab.reload({ webhook: { targets: ["t"] }, targets: { t: { ...secure, url: `http://${address}/` } } });
    await connected;
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("is aborted when its lease is lost, and delivered again", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, timeout: "1h" } } });
    lab.upstream.respond = async (_, response) => {
      if (lab.upstream.received.length > 1) return 200;
      await Promise.all([once(response, "close"), lab.deps.store.forget(lab.address("a"), forgetCommand())]);
      return undefined;
    };
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.ids()).toEqual(["a", "a"]);
  });

  it("becomes a dead letter, which follows resolve", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, max_attempts: 2 } } });
    lab.upstream.respond = () => 500;
    await lab.accept(event("retried"), event("failed"), event("left"));
    await lab.settled({ dead: 3 });
    expect(lab.upstream.received.splice(0)).toHaveLength(6);
    expect(lab.logged).toContainEqual(expect.objectContaining({ id: "left", cause: "the target returned 500" }));
    lab.upstream.respond = () => 200;
    await resolve(lab, lab.address("retried"), "retry");
    await resolve(lab, lab.address("failed"), "failed");
    await lab.settled({ dead: 1 });
    expect(lab.upstream.attempts()).toEqual(["retried@2"]);
    await eventually(() => expect(lab.metrics().entries).toEqual({ waiting: 0, parked: 0, dead: 1 }));
    expect(lab.metrics().deliveries.dead).toBe(3);
  });

  it("stays a dead letter whose record is about to expire by an earlier release's date", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, max_attempts: 1 } } });
    const { store: records } = lab.deps;
    const [begin, get] = [records.begin.bind(records), records.get.bind(records)];
    const unresolved = durationMs(59 * 60_000);
    records.begin = (at, command) => begin(at, { ...command, retention: { ...command.retention, unresolved } });
    lab.upstream.respond = () => 500;
    await lab.accept(event("a"));
    await eventually(async () => {
      const found = await get(lab.address("a"));
      expect(found.kind === "found" && [found.record.state, hasExpiry(found.record)]).toEqual(["dead_lettered", false]);
    });
    await lab.settled({ dead: 1 });
    expect([lab.upstream.attempts(), lab.metrics().deliveries.expired]).toEqual([["a@1"], 0]);
  });

  it("is discarded with an error when its dead letter is about to expire by unfinished_retention", async (context) => {
    const env = { ONCEWARD_UNFINISHED_RETENTION: "30d" };
    const lab = await openLab(context, store(), { env, targets: { upstream: { ...QUICK, max_attempts: 1 } } });
    const get = lab.deps.store.get.bind(lab.deps.store);
    // The recheck sees each record as it will be 59 minutes before it expires.
    lab.deps.store.get = async (at) => {
      const found = await get(at);
      return found.kind === "found" ? { ...found, now: epochMs(found.record.expiresAt - 59 * 60_000) } : found;
    };
    lab.upstream.respond = () => 500;
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.logged).toContainEqual(
      expect.objectContaining({ level: 50, id: "a", msg: expect.stringMatching(/^discarded a dead letter/) }),
    );
    expect(lab.metrics().deliveries).toMatchObject({ dead: 1, expired: 1 });
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });
});

onBothStores("the limits of a target", (store) => {
  it("keep its requests within concurrency", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { concurrency: 3 } } });
    const gate = Promise.withResolvers<number>();
    lab.upstream.respond = () => gate.promise;
    await lab.accept(...ids(10).map((id) => event(id)));
    await eventually(() => expect(lab.metrics().entries.waiting).toBe(10));
    await eventually(() => expect(lab.upstream.ids().sort()).toEqual(ids(3)));
    gate.resolve(200);
    await lab.settled();
    expect(lab.upstream.attempts().sort()).toEqual(ids(10).map((id) => `${id}@1`));
  });

  it("keep its requests within rate", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true, targets: { upstream: { rate: "10/s" } } });
    await lab.accept(...ids(22).map((id) => event(id)));
    const began = monotonicMs();
    await lab.dispatch();
    await lab.settled();
    // A lower bound holds on a machine of any speed.
    expect(monotonicMs() - began).toBeGreaterThan(1900);
    expect(lab.upstream.received).toHaveLength(22);
  });

  it.for([{ rate: "20/s" }, { concurrency: 1 }, { rate: "20/s", concurrency: 1 }])(
    "are shared fairly by its sources: %o",
    async (upstream, context) => {
      const lab = await openLab(context, store(), { isPaused: true });
      const common = { scheme: "github", secrets: "env:github", namespace: lab.namespace, targets: ["upstream"] };
      const paths = [PATH, "/second"];
      const file = { webhooks: paths.map((path) => ({ ...common, path })) };
      await lab.restart({ isPaused: true, targets: { upstream }, file });
      for (const path of paths) await Promise.all(ids(30).map((id) => lab.post(event(id), path)));
      await lab.dispatch();
      await eventually(() => expect(lab.upstream.received.length).toBeGreaterThanOrEqual(30));
      const first = lab.upstream.received.slice(0, 30);
      for (const path of paths) expect(first.filter(({ url }) => url === path).length).toBeGreaterThan(7);
    },
  );

  it("leave no source waiting behind an idle one", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true });
    const common = { scheme: "github", secrets: "env:github", namespace: lab.namespace, targets: ["upstream"] };
    const file = { webhooks: ["/idle", PATH].map((path) => ({ ...common, path })) };
    await lab.restart({ targets: { upstream: { rate: "100/s", concurrency: 1 } }, file });
    await lab.accept(event("a"), event("b"));
    await lab.settled();
    const steps = callsOf(await lab.inbox(), "step");
    const began = monotonicMs();
    await sleep(1000);
    expect(steps.length / (monotonicMs() - began)).toBeLessThan(0.05);
  });

  it("do not open the breaker for one poison event or for client errors", async (context) => {
    const targets = { upstream: { ...QUICK, breaker_failures: 2, max_attempts: 4, breaker_pause: "30s" } };
    const lab = await openLab(context, store(), { targets });
    lab.upstream.respond = ({ id }) => (id === "poison" ? 500 : 422);
    await lab.accept(event("poison"), event("a"), event("b"));
    await lab.settled({ dead: 3 });
    expect(lab.messages().filter((message) => message.includes("breaker"))).toEqual([]);
  });

  it("close the breaker with a new event although the old ones keep failing", async (context) => {
    const breaker = { breaker_failures: 2, breaker_pause: "10ms", breaker_pause_max: "50ms", max_attempts: 0 };
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, ...breaker } } });
    lab.upstream.respond = ({ id }) => (id === "good" ? 200 : 500);
    await lab.accept(event("a"), event("b"));
    await eventually(() => expect(lab.deps.inbox.healthOf(lab.queue())?.breaker.isOpen).toBe(true));
    await lab.accept(event("good"));
    await eventually(() => expect(lab.messages()).toContain("the circuit breaker closed"));
  });

  it("send a failing target only probes, and do not delay a healthy one", async (context) => {
    // With FULL_SIZE=1: 10,000 events and the default pauses for a minute. Otherwise the times are 20 times shorter.
    const [count, scale] = process.env.FULL_SIZE ? [10_000, 1] : [500, 20];
    const ms = (full: number) => `${full / scale}ms`;
    const healthy = await openReceiver(context);
    const upstream = { backoff_base: ms(5000), breaker_pause: ms(1000), breaker_pause_max: ms(30_000) };
    const targets = { upstream, healthy: { url: healthy.url, sign: "none" } };
    const lab = await openLab(context, store(), {
      isPaused: true,
      webhook: { targets: ["upstream", "healthy"] },
      targets,
    });
    const [source] = lab.deps.inbox.sources;
    if (source === undefined) throw new Error("the lab has no source");
    const common = { sequence: undefined, digest: "", request: { method: "POST", query: "", headers: [] } };
    const incoming = ids(count).map((id) => ({ ...common, details: { key: id }, body: Buffer.from(`{"id":"${id}"}`) }));
    for (let at = 0; at < count; at += 100) {
      await Promise.all(incoming.slice(at, at + 100).map((one) => acceptEvent(lab.deps, source, one)));
    }
    lab.upstream.respond = () => 503;
    await lab.dispatch();
    const outage = sleep(60_000 / scale).then(() => lab.upstream.received.length);
    await eventually(() => expect(healthy.received.length).toBe(count));
    expect(await outage).toBeLessThan(100);
    expect([lab.metrics().isBreakerOpen, lab.metrics("healthy").isBreakerOpen]).toEqual([true, false]);
    lab.upstream.respond = () => 200;
    await lab.settled();
    expect(new Set(lab.upstream.ids()).size).toBe(count);
    expect(lab.metrics().isBreakerOpen).toBe(false);
  }, 240_000);
});
