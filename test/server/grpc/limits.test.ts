import { afterEach, describe, expect, it } from "vitest";
import { freshNamespace } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { refusalIn, refusalOf } from "../../support/grpc.ts";
import { breakable, gated, unavailable } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { openSession } from "../../support/session.ts";
import { type Served, serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

const LONG_WAIT = { timeout: 20_000 };

let served: Served;
afterEach(() => served.stop());

/** Starts a sidecar that admits 8 calls, one reserved for running attempts, and blocks 7 Begins in the store. */
async function startAtLimit() {
  const { store, gate } = gated((await openReference()).store, "begin", "get");
  served = await serveStore(store, { env: { ONCEWARD_IN_FLIGHT: "8" } });
  const calls = Array.from({ length: 7 }, () => served.client.begin({ address: fresh() }));
  await eventually(() => gate.held === 7, LONG_WAIT);
  return { gate, calls };
}

describe("at the limit of calls in flight", () => {
  it("Begin, Get and GetStats are rejected with RetryInfo, and running calls are unaffected", async () => {
    const { gate, calls } = await startAtLimit();
    const address = fresh();
    for (const call of [served.client.begin({ address }), served.client.get({ address }), served.client.getStats({})]) {
      const refusal = await refusalOf(call);
      expect(refusal).toMatchObject({
        code: "RESOURCE_EXHAUSTED",
        message: expect.stringContaining("7 of 8 permits are in use, with 1 reserved"),
        errorInfo: { reason: "OVERLOADED", domain: "onceward" },
        retryInfo: { retryDelay: { seconds: "0", nanos: 100_000_000 } },
      });
    }
    gate.open();
    const outcomes = (await Promise.all(calls)).map(({ outcome }) => outcome);
    expect(outcomes).toEqual(Array(7).fill("STARTED"));
    expect(await served.client.get({ address })).toEqual({ found: false, record: null });
    expect((await served.client.begin({ address })).outcome).toBe("STARTED");
  });

  it("Complete, Renew, Checkpoint and Release are served from the capacity reserved for them", async () => {
    const { gate, calls } = await startAtLimit();
    const held = { address: fresh(), fencingToken: 1 };
    expect((await served.client.complete({ ...held, kind: "SUCCEEDED" })).outcome).toBe("NOT_FOUND");
    expect((await served.client.renew(held)).outcome).toBe("NOT_FOUND");
    expect((await served.client.checkpoint({ ...held, name: "half" })).outcome).toBe("NOT_FOUND");
    expect((await served.client.release(held)).outcome).toBe("NOT_FOUND");
    const { items } = await served.client.completeBatch({ items: [{ ...held, kind: "FAILED" }] });
    expect(items[0]?.response?.outcome).toBe("NOT_FOUND");
    gate.open();
    await Promise.all(calls);
  });

  it("a Begin on a Session stream is rejected, and the stream stays open", async () => {
    const { gate, calls } = await startAtLimit();
    const session = openSession(served.client);
    const { error } = await session.call({ begin: { address: fresh() } });
    expect(refusalIn(error ?? { code: 0, message: "", details: [] })).toMatchObject({
      code: "RESOURCE_EXHAUSTED",
      errorInfo: { reason: "OVERLOADED" },
    });
    const held = { address: fresh(), fencingToken: 1 };
    expect((await session.call({ release: held })).release?.outcome).toBe("NOT_FOUND");
    gate.open();
    await Promise.all(calls);
    expect((await session.call({ begin: { address: fresh() } })).begin?.outcome).toBe("STARTED");
    await session.halfClose();
  });

  it("a Session message without a call gets INVALID_ARGUMENT and no RetryInfo", async () => {
    const { gate, calls } = await startAtLimit();
    const session = openSession(served.client);
    const { error } = await session.call({});
    expect(refusalIn(error ?? { code: 0, message: "", details: [] })).toMatchObject({
      code: "INVALID_ARGUMENT",
      message: "call: is required",
      details: ["ErrorInfo", "BadRequest"],
    });
    gate.open();
    await Promise.all(calls);
    await session.halfClose();
  });

  it("an invalid call no longer counts as in flight once it is rejected", async () => {
    served = await serveStore((await openReference()).store, { env: { ONCEWARD_IN_FLIGHT: "8" } });
    for (let count = 0; count < 20; count++) await refusalOf(served.client.begin({}));
    expect(served.deps.admission.inFlight).toBe(0);
  });

  it("a call past its deadline still counts as in flight until the store responds", async () => {
    const { store, gate } = gated((await openReference()).store, "begin");
    served = await serveStore(store, { env: { ONCEWARD_IN_FLIGHT: "8" } });
    const refusal = await refusalOf(served.client.begin({ address: fresh() }, { deadlineMs: 500 }));
    expect(refusal.code).toBe("DEADLINE_EXCEEDED");
    expect(served.deps.admission.inFlight).toBe(gate.held);
    gate.open();
    await eventually(() => served.deps.admission.inFlight === 0, LONG_WAIT);
  });
});

describe("while the store is unavailable", () => {
  it("a call fails with UNAVAILABLE, the shard name and a retry delay", async () => {
    const { store, broken } = breakable((await openReference()).store);
    served = await serveStore(store);
    broken.fault = unavailable();
    const address = fresh();
    const held = { address, fencingToken: 7 };
    const { client } = served;
    const calls = [
      client.begin({ address }),
      client.get({ address }),
      client.complete({ ...held, kind: "SUCCEEDED" }),
      client.renew(held),
      client.checkpoint({ ...held, name: "half" }),
      client.release(held),
      client.resolve({ address, resolution: "RETRY" }),
      client.forget({ address }),
      client.listRecords({}),
    ];
    for (const call of calls) {
      const refusal = await refusalOf(call);
      expect(refusal).toMatchObject({
        code: "UNAVAILABLE",
        errorInfo: { reason: "STORE_UNAVAILABLE", domain: "onceward", metadata: { shard: "main" } },
      });
      expect(refusal.retryInfo?.retryDelay).not.toBeNull();
      expect(refusal.message).not.toContain(address.key);
    }
    broken.fault = undefined;
    expect((await client.begin({ address })).outcome).toBe("STARTED");
  });

  it("Begin in a fail-open namespace returns STARTED with `unguarded` (not deduplicated) and no token", async () => {
    const namespace = freshNamespace();
    const { store, broken } = breakable((await openReference()).store);
    served = await serveStore(store, { namespaces: { [namespace]: { fail_open: true, lapse_policy: "take_over" } } });
    const { client } = served;
    broken.fault = unavailable();
    const address = fresh({ namespace });
    expect(await client.begin({ address, attemptId: "mine" })).toMatchObject({
      outcome: "STARTED",
      record: null,
      attempt: { unguarded: true, fencingToken: "0", attemptId: "mine", leaseMs: "0", resumed: false, takeover: false },
    });
    const unguarded = { address, fencingToken: 0 };
    expect((await client.complete({ ...unguarded, kind: "SUCCEEDED" })).outcome).toBe("NOT_FOUND");
    expect((await client.renew(unguarded)).outcome).toBe("NOT_FOUND");
    expect((await client.checkpoint({ ...unguarded, name: "half" })).outcome).toBe("NOT_FOUND");
    expect((await client.release(unguarded)).outcome).toBe("NOT_FOUND");
    expect((await refusalOf(client.begin({ address, lapsePolicy: "HOLD" }))).code).toBe("UNAVAILABLE");
    const ordered = { address: { ...address, stream: "s" }, ordering: { sequence: 1, mode: "MONOTONIC" } } as const;
    expect((await refusalOf(client.begin(ordered))).code).toBe("UNAVAILABLE");
    // The stored record may be ordered even though this Begin has no ordering.
    expect((await refusalOf(client.begin({ address: ordered.address }))).code).toBe("UNAVAILABLE");
    broken.fault = undefined;
    expect(await client.get({ address })).toEqual({ found: false, record: null });
    expect((await client.begin({ address })).attempt).toMatchObject({ unguarded: false, number: 1 });
  });
});

describe("an unexpected error", () => {
  it("is returned as INTERNAL with only a request id, and logged in full under that id", async () => {
    const logged: Record<string, unknown>[] = [];
    const note = (given: unknown) => void logged.push(given as Record<string, unknown>);
    const { store, broken } = breakable((await openReference()).store);
    served = await serveStore(store, { logger: { debug: note, info: note, warn: note, error: note } });
    broken.fault = Object.assign(new Error("hunter2 in the driver's words")) as never;
    const refusal = await refusalOf(served.client.begin({ address: fresh() }));
    expect(refusal).toMatchObject({ code: "INTERNAL", errorInfo: { reason: "INTERNAL", domain: "onceward" } });
    expect(JSON.stringify(refusal)).not.toContain("hunter2");
    const requestId = refusal.errorInfo?.metadata.request_id;
    expect(requestId).toMatch(/^[\w-]{22}$/);
    expect(refusal.message).toContain(requestId);
    expect(logged).toMatchObject([{ requestId, reason: "INTERNAL" }]);
    expect(String(logged[0]?.err)).toContain("hunter2");
  });
});
