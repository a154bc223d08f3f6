import { describe, expect, it, onTestFinished, vi } from "vitest";
import { BeginLimit } from "../../../clients/typescript/src/begin-limit.ts";
import { NotRun, openOnceward } from "../../../clients/typescript/src/index.ts";
import { run } from "../../../clients/typescript/src/run.ts";
import { gated } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";

const POLL = { timeout: 60_000 };

async function stalledSidecar() {
  const { store, gate } = gated((await openReference()).store, "beginMany");
  const served = await serveStore(store);
  const client = openOnceward({ address: served.address, timeoutMs: 600_000 });
  onTestFinished(async () => {
    gate.open();
    await client.close();
    await served.stop();
  });
  return { client, gate };
}

describe("a client during an overload", { timeout: 120_000 }, () => {
  it("rejects new calls unsent, and finishes those that it has accepted", async () => {
    const { client, gate } = await stalledSidecar();
    const ran: string[] = [];
    const rejected = new Map<string, unknown>();
    const calls: Promise<unknown>[] = [];
    await vi.waitUntil(() => {
      for (let n = 0; n < 500; n++) {
        const key = `key-${calls.length}`;
        calls.push(client.once("pay", key, () => ran.push(key)).catch((error) => rejected.set(key, error)));
      }
      return rejected.size > 0;
    }, POLL);
    gate.open();
    await Promise.all(calls);
    expect(ran.length).toBeGreaterThanOrEqual(500);
    expect(ran.length + rejected.size).toBe(calls.length);
    for (const [key, error] of rejected) {
      expect(error).toBeInstanceOf(NotRun);
      expect(error).toMatchObject({ outcome: "noAnswer", retryAfterMs: 1000, cause: { reason: "CLIENT_OVERLOADED" } });
      expect((await client.get({ operation: "pay", key })).kind).toBe("notFound");
    }
    expect(await client.once("pay", "later", () => "done")).toBe("done");
  });

  it("still sends Renew and Complete when it has too many pending calls", async () => {
    const { client } = await stalledSidecar();
    for (let n = 0; n < 50_000; n++) client.begin({ key: `key-${n}` }).catch(() => {});
    await expect(client.begin({ key: "new" })).rejects.toMatchObject({ reason: "CLIENT_OVERLOADED" });
    expect((await client.renew({ key: "running" }, { token: 1n })).kind).toBe("notFound");
    expect((await client.complete({ key: "running" }, { kind: "retryable", token: 1n })).kind).toBe("notFound");
  });

  it("accepts a burst right after a slow one", () => {
    const limit = new BeginLimit(5000);
    for (let burst = 0; burst < 2; burst++) {
      for (let n = 0; n < 1000; n++) expect(limit.enter()).toBeUndefined();
      for (let n = 0; n < 1000; n++) {
        limit.responded(3000, 5000);
        limit.leave();
      }
    }
  });

  it.each([0, 2000])("rejects sooner only if the backlog grows (%i more calls)", (more) => {
    const now = vi.spyOn(performance, "now").mockReturnValue(1000);
    onTestFinished(() => now.mockRestore());
    const limit = new BeginLimit(5000);
    for (let n = 0; n < 2000; n++) limit.enter();
    limit.responded(200, 5000);
    for (let n = 0; n < more; n++) limit.enter();
    now.mockReturnValue(2100);
    limit.responded(600, 5000);
    expect(limit.enter() !== undefined).toBe(more > 0);
  });

  it.each([
    { unanswered: 10_000, shares: [0.24], rejects: false },
    { unanswered: 499, shares: [0.9], rejects: false },
    { unanswered: 500, shares: [0.26], rejects: true },
    { unanswered: 500, shares: [0.26, 0.02], rejects: false },
  ])("with $unanswered Begins and responses after $shares of the timeout, rejects: $rejects", (given) => {
    const now = vi.spyOn(performance, "now").mockReturnValue(1);
    onTestFinished(() => now.mockRestore());
    const limit = new BeginLimit(5000);
    for (let n = 0; n < given.unanswered; n++) limit.enter();
    for (const share of given.shares) limit.responded(share * 5000, 5000);
    expect(limit.enter() !== undefined).toBe(given.rejects);
  });
});

describe("a client whose event loop is saturated", { timeout: 120_000 }, () => {
  it.each([
    { load: "a backlog that grows over long turns", turnMs: 400, turns: [1000, 1000, 1000, 1000], rejects: true },
    { load: "a backlog that outgrows a burst", turnMs: 125, turns: [4000, 4000, 4000], rejects: true },
    { load: "a burst in one turn", turnMs: 2000, turns: [30_000, 10, 10], rejects: false },
    { load: "a burst over a few turns", turnMs: 300, turns: [2500, 2500, 2500, 2500], rejects: false },
    { load: "a short outage of the sidecar", turnMs: 125, turns: Array(24).fill(200), rejects: false },
  ])("with $load and no response, rejects: $rejects", ({ turnMs, turns, rejects }) => {
    let now = 1;
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
    const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
    onTestFinished(() => {
      vi.useRealTimers();
      clock.mockRestore();
    });
    const limit = new BeginLimit(5000);
    for (const calls of turns) {
      expect(Array.from({ length: calls }, () => limit.enter()).filter(Boolean)).toEqual([]);
      now += turnMs;
      vi.advanceTimersToNextTimer();
    }
    expect(limit.check() !== undefined).toBe(rejects);
    for (const calls of turns) for (let n = 0; n < calls; n++) limit.leave();
    vi.advanceTimersToNextTimer();
    expect(vi.getTimerCount()).toBe(0);
  });

  it("renews every running effect, but only some of those that wait for their Complete", async () => {
    const { client, gate } = await stalledSidecar();
    gate.open();
    const recovered = Promise.withResolvers<void>();
    const renewed: string[] = [];
    let completing = 0;
    const slow: typeof client = {
      ...client,
      complete(...given) {
        completing++;
        return recovered.promise.then(() => client.complete(...given));
      },
      renew({ key }) {
        renewed.push(key);
        return recovered.promise.then(() => ({ kind: "unknown" }));
      },
    };
    const start = (key: string, effect: () => Promise<unknown>) =>
      run(slow, { key }, { leaseMs: 600 }, () => effect().then(() => undefined));
    const ended = Array.from({ length: 200 }, (_, n) => start(`ended-${n}`, async () => {}));
    await vi.waitUntil(() => completing === 200, POLL);
    const running = start("running", () => recovered.promise);
    await vi.waitUntil(() => renewed.includes("running"), POLL);
    expect(renewed).toHaveLength(65);
    ended.push(run({ ...slow }, { key: "other-client" }, { leaseMs: 600 }, () => undefined));
    await vi.waitUntil(() => renewed.includes("other-client"), POLL);
    recovered.resolve();
    for (const { completion } of await Promise.all([...ended, running])) expect(completion?.kind).toBe("stored");
  });
});
