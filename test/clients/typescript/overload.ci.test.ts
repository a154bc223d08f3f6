import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { BEGIN_WINDOW, BeginWindow } from "../../../clients/typescript/src/begin-window.ts";
import { NotRun, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { run } from "../../../clients/typescript/src/run.ts";
import { eventually } from "../../support/eventually.ts";
import { gated } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";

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

/** Takes all slots of the client's window. */
function fill(client: Onceward): Promise<unknown> {
  return Promise.allSettled(Array.from({ length: 1000 }, (_, n) => client.begin({ key: `filler-${n}` })));
}

describe("a client with 1,000 unanswered Begins", { timeout: 120_000 }, () => {
  it("fails a call unsent once it has waited too long, on every path", async () => {
    const { client, gate } = await stalledSidecar();
    const filled = fill(client);
    const options = { timeoutMs: 50 };
    const address = { operation: "pay", key: "late" };
    const effect = vi.fn();
    const unsent = { code: "RESOURCE_EXHAUSTED", reason: "CLIENT_OVERLOADED", outcomeUnknown: false };
    const error = await client.once("pay", "late", effect, options).catch((error: unknown) => error);
    expect(error).toBeInstanceOf(NotRun);
    expect(error).toMatchObject({ outcome: "noAnswer", retryAfterMs: 1000, cause: unsent });
    expect(String(error)).toContain("overloaded");
    expect(await client.handle("pay", "late", effect, options)).toMatchObject({ action: "later", delayMs: 1000 });
    await expect(client.run(address, options, effect)).rejects.toMatchObject(unsent);
    await expect(client.begin(address, options)).rejects.toMatchObject(unsent);
    gate.open();
    await filled;
    expect(effect).not.toHaveBeenCalled();
    expect((await client.get(address)).kind).toBe("notFound");
  });

  it("captures the arguments and the async context of a waiting call", async () => {
    const { client, gate } = await stalledSidecar();
    const filled = fill(client);
    const context = new AsyncLocalStorage<string>();
    const ordering = { mode: "monotonic" as const, sequence: 1n };
    const options = { stream: "first", fingerprint: { cents: 1 }, ordering, timeoutMs: 0 };
    const bytes = Buffer.from("first");
    const address = { key: "first" };
    const calls = Promise.all([
      context.run("own", () => client.once("pay", "json", () => context.getStore(), options)),
      client.once("pay", "bytes", () => "ran", { fingerprint: bytes }),
      client.run(address, {}, () => undefined),
    ]);
    options.stream = "other";
    options.fingerprint.cents = 2;
    ordering.sequence = 2n;
    bytes.write("other");
    address.key = "other";
    gate.open();
    await filled;
    expect(await calls).toMatchObject(["own", "ran", { completion: { kind: "stored" } }]);
    const first = { stream: "first", fingerprint: { cents: 1 }, ordering: { ...ordering, sequence: 1n } };
    expect(await client.once("pay", "json", () => "again", first)).toBe("own");
    expect(await client.once("pay", "bytes", () => "again", { fingerprint: "first" })).toBe("ran");
    expect(await client.get({ key: "first" })).toMatchObject({ record: { state: "succeeded" } });
  });

  it("ends a wait on abort and on close, and does not let an invalid call wait", async () => {
    const { client } = await stalledSidecar();
    const filled = fill(client);
    const effect = vi.fn();
    const reasonsOf = (signal?: AbortSignal) =>
      Promise.all([
        client.once("pay", "a", effect, { signal }).catch((error) => error.cause.reason),
        client.begin({ key: "a" }, { signal }).catch((error) => error.reason),
      ]);
    const controller = new AbortController();
    const aborted = reasonsOf(controller.signal);
    const closed = reasonsOf();
    controller.abort();
    expect(await aborted).toEqual(["CLIENT_ABORTED", "CLIENT_ABORTED"]);
    expect(await reasonsOf(controller.signal)).toEqual(["CLIENT_ABORTED", "CLIENT_ABORTED"]);
    for (const invalid of [{ timeoutMs: -1 }, { signal: {} as AbortSignal }, { fingerprint: 0.5 }]) {
      await expect(client.once("pay", "a", effect, invalid)).rejects.toMatchObject({ outcome: "refused" });
    }
    client.close();
    expect(await closed).toEqual(["CLIENT_CLOSED", "CLIENT_CLOSED"]);
    await filled;
    expect(effect).not.toHaveBeenCalled();
  });

  it("gives the slot of an aborted Begin to the newest call, and then keeps the order", async () => {
    const { client, gate } = await stalledSidecar();
    gate.open();
    const window = Reflect.get(client, BEGIN_WINDOW) as BeginWindow;
    for (let n = 1; n < 1000; n++) window.enter();
    const controller = new AbortController();
    const aborted = client.begin({ key: "aborted" }, { signal: controller.signal }).catch((error) => error.reason);
    const started: string[] = [];
    const calls = ["a", "b", "c"].map((key) => client.once("pay", key, () => started.push(key), { timeoutMs: 60_000 }));
    controller.abort();
    await Promise.all(calls);
    expect([await aborted, started]).toEqual(["CLIENT_ABORTED", ["c", "a", "b"]]);
  });

  it("sends Renew, Complete, Release and a nested Begin immediately", async () => {
    const { client, gate } = await stalledSidecar();
    gate.open();
    const window = Reflect.get(client, BEGIN_WINDOW) as BeginWindow;
    const outer = client.once("checkout", "order-1", () => {
      for (let n = 0; n < 1000; n++) window.enter();
      return client.once("charge", "order-1", () => "charged");
    });
    expect(await outer).toBe("charged");
    expect(window.mustWait()).toBe(true);
    expect((await client.renew({ key: "running" }, { token: 1n })).kind).toBe("notFound");
    expect((await client.release({ key: "running" }, { token: 1n })).kind).toBe("notFound");
  });
});

describe("the window", () => {
  function fullWindow() {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const window = new BeginWindow(5000);
    for (let n = 0; n < 1000; n++) window.enter();
    const events: string[] = [];
    const add = (name: string, options = {}) => {
      const start = async () => {
        window.enter();
        events.push(`${name} sent after ${window.waitedMs}`);
      };
      const errorOf = (error: Error) => {
        events.push(`${name} failed`);
        return error;
      };
      window.wait(options, start, errorOf).catch(() => {});
    };
    return { window, events, add };
  }

  it("sends in order, but the newest first for one second after the oldest has failed", () => {
    const { window, events, add } = fullWindow();
    for (const name of ["a", "b"]) add(name);
    vi.advanceTimersByTime(3999);
    for (const name of ["c", "d", "e"]) add(name);
    for (const ms of [0, 1000, 1]) {
      vi.advanceTimersByTime(ms);
      window.leave();
    }
    expect(events).toEqual(["a sent after 3999", "b failed", "e sent after 1000", "c sent after 1001"]);
  });

  it.each([
    ["a", 999, "d"],
    ["a", 1000, "b"],
    ["b", 0, "a"],
  ])("sends the newest first for a second if the oldest is aborted: %s, then %i ms", (aborted, ms, next) => {
    const { window, events, add } = fullWindow();
    const controller = new AbortController();
    for (const name of ["a", "b", "c", "d"]) add(name, name === aborted ? { signal: controller.signal } : {});
    controller.abort();
    vi.advanceTimersByTime(ms);
    window.leave(); // The aborted call has started too, so that it can fail.
    window.leave();
    expect(events).toEqual([`${aborted} sent after 0`, `${next} sent after ${ms}`]);
  });

  it("sends the newest first for a fifth of the failed call's own timeout", () => {
    const { window, events, add } = fullWindow();
    add("a", { timeoutMs: 1000 });
    for (const name of ["b", "c", "d"]) add(name);
    for (const ms of [999, 1]) {
      vi.advanceTimersByTime(ms);
      window.leave();
    }
    expect(events).toEqual(["a failed", "d sent after 999", "b sent after 1000"]);
  });

  it("does not send a call whose timer is late", () => {
    const { window, events, add } = fullWindow();
    add("a");
    vi.spyOn(performance, "now").mockReturnValueOnce(performance.now() + 4000);
    window.leave();
    expect(events).toEqual(["a failed"]);
    expect(window.mustWait()).toBe(false);
  });

  it("fails the oldest of more than 50,000 waiting calls, and does not return to that backlog", () => {
    const { window, events, add } = fullWindow();
    for (let n = 0; n <= 50_000; n++) add(String(n));
    vi.advanceTimersByTime(3999);
    window.leave();
    expect(events).toEqual(["0 failed", "50000 sent after 3999"]);
  });
});

describe("a client whose Completes are slow", { timeout: 120_000 }, () => {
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
    await eventually(() => completing === 200);
    const running = start("running", () => recovered.promise);
    await eventually(() => renewed.includes("running"));
    expect(renewed).toHaveLength(65);
    ended.push(run({ ...slow }, { key: "other-client" }, { leaseMs: 600 }, () => undefined));
    await eventually(() => renewed.includes("other-client"));
    recovered.resolve();
    for (const { completion } of await Promise.all([...ended, running])) expect(completion?.kind).toBe("stored");
  });
});
