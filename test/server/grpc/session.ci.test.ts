import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { beginCommand, LEASE } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { refusalIn } from "../../support/grpc.ts";
import { gated } from "../../support/interposed.ts";
import { protos } from "../../support/protos.ts";
import { openReference } from "../../support/reference-store.ts";
import { openSession } from "../../support/session.ts";
import { serveStore } from "../../support/sidecar.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

let wire: Wire;
beforeEach(async () => {
  wire = await openWire();
});
afterEach(() => wire.stop());

const LONG_WAIT = { timeout: 20_000 };

// A Session is a bidirectional gRPC stream that carries many calls, each with a correlation id.
describe("a session", () => {
  it("serves each non-batch call", async () => {
    const session = openSession(wire.client);
    const address = fresh();
    const { begin } = await session.call({ begin: { address } });
    expect(begin).toMatchObject({ outcome: "STARTED", attempt: { number: 1 } });
    const held = { address, fencingToken: begin?.attempt?.fencingToken ?? "" };
    expect((await session.call({ renew: held })).renew).toEqual({ outcome: "RENEWED", leaseMs: String(LEASE) });
    const checkpoint = { ...held, name: "charged", step: 1 };
    expect((await session.call({ checkpoint })).checkpoint?.outcome).toBe("SAVED");
    expect((await session.call({ get: { address } })).get).toMatchObject({
      found: true,
      record: { state: "IN_PROGRESS" },
    });
    expect((await session.call({ release: held })).release).toEqual({ outcome: "RELEASED" });
    const again = (await session.call({ begin: { address } })).begin;
    const complete = { address, fencingToken: again?.attempt?.fencingToken ?? "", kind: "SUCCEEDED" } as const;
    expect((await session.call({ complete })).complete?.outcome).toBe("STORED");
    expect((await session.call({ begin: { address } })).begin?.outcome).toBe("REPLAY");
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
  });

  it("serves batches with a response per item", async () => {
    const session = openSession(wire.client);
    const [one, other] = [fresh(), fresh()];
    const begins = { items: [{ address: one }, { address: fresh(), leaseMs: 1 }, { address: other }] };
    const begun = (await session.call({ beginBatch: begins })).beginBatch?.items ?? [];
    expect(begun.map(({ response }) => response?.outcome)).toEqual(["STARTED", undefined, "STARTED"]);
    expect(begun[1]?.error?.message).toContain("lease_ms");
    const items = [one, other].map((address, n) => {
      const fencingToken = begun[n * 2]?.response?.attempt?.fencingToken ?? "";
      return { address, fencingToken, kind: "SUCCEEDED" } as const;
    });
    const { completeBatch } = await session.call({ completeBatch: { items } });
    expect(completeBatch?.items.map(({ response }) => response?.outcome)).toEqual(["STORED", "STORED"]);
    const { error } = await session.call({ beginBatch: { items: [] } });
    expect(error?.message).toContain("must hold 1 to 500 items");
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
  });

  it("returns a detailed error for an invalid call and stays open", async () => {
    const session = openSession(wire.client);
    const { error } = await session.call({ begin: { address: { key: "" }, leaseMs: 1 } });
    const refusal = refusalIn(error ?? { code: 0, message: "", details: [] });
    expect(refusal).toMatchObject({ code: "INVALID_ARGUMENT", errorInfo: { domain: "onceward" } });
    expect(refusal.badRequest?.fieldViolations).toHaveLength(2);
    expect((await session.call({ begin: { address: fresh() } })).begin?.outcome).toBe("STARTED");
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
  });

  it("echoes each correlation id, including the maximum uint64 and an id that is used twice", async () => {
    const session = openSession(wire.client);
    const ids = ["18446744073709551615", "0", "7", "7"];
    for (const correlationId of ids) session.stream.write({ correlationId, get: { address: fresh() } });
    await session.halfClose();
    expect(session.answers.map(({ correlationId }) => correlationId).sort()).toEqual([...ids].sort());
  });

  it("responds in completion order, not arrival order", async () => {
    const { at, token } = await wire.begun();
    const session = openSession(wire.client);
    const waiting = session.call({ begin: { address: at, waitMs: 30_000 } });
    expect((await session.call({ begin: { address: fresh() } })).begin?.outcome).toBe("STARTED");
    await session.call({ complete: { address: at, fencingToken: token, kind: "SUCCEEDED" } });
    expect((await waiting).begin?.outcome).toBe("REPLAY");
    expect(session.answers.map(({ correlationId }) => correlationId)).toEqual(["2", "3", "1"]);
    await session.halfClose();
  });

  it("responds exactly once to each of thousands of concurrent calls", async () => {
    const session = openSession(wire.client);
    const calls = 5000;
    const answers = await Promise.all(
      Array.from({ length: calls }, () => session.call({ begin: { address: fresh() } })),
    );
    expect(new Set(answers.map(({ begin }) => begin?.outcome))).toEqual(new Set(["STARTED"]));
    expect(new Set(answers.map(({ begin }) => begin?.attempt?.attemptId)).size).toBe(calls);
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
    expect(session.answers).toHaveLength(calls);
  });

  it("stops reading while the client reads no responses, and resumes when it does", async () => {
    const { at, token } = await wire.begun();
    const result = { body: Buffer.alloc(256 * 1024, 1) };
    await wire.client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result });
    const session = openSession(wire.client);
    const calls = 400;
    const handled = () => [...wire.deps.counters.calls()].find(({ call }) => call === "Get")?.count ?? 0;
    session.stream.pause();
    for (let id = 1; id <= calls; id++) session.stream.write({ correlationId: id, get: { address: at } });
    let before = -1;
    await eventually(
      () => {
        const hasStalled = handled() > 0 && handled() === before;
        before = handled();
        if (!hasStalled) throw new Error("calls are still being handled");
      },
      { ...LONG_WAIT, interval: 300 },
    );
    expect(handled()).toBeLessThan(calls);
    session.stream.resume();
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
    expect(session.answers).toHaveLength(calls);
  });

  it("responds to all received calls before it ends after a half-close", async () => {
    const { store, gate } = gated((await openReference()).store);
    const served = await serveStore(store);
    const session = openSession(served.client);
    const calls = Array.from({ length: 20 }, () => session.call({ begin: { address: fresh() } }));
    const ended = session.halfClose();
    await eventually(() => gate.held === 20, LONG_WAIT);
    gate.open();
    const answers = await Promise.all(calls);
    expect(answers.map(({ begin }) => begin?.outcome)).toEqual(Array(20).fill("STARTED"));
    expect(await ended).toMatchObject({ code: "OK" });
    await served.stop();
  });

  it("uses the stream's trace context for its calls", async () => {
    const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    const session = openSession(wire.client, { metadata: { traceparent } });
    const address = fresh();
    await session.call({ begin: { address } });
    expect((await session.call({ get: { address } })).get?.record?.traceparent).toBe(traceparent);
    await session.halfClose();
  });
});

describe("a session that is cancelled or reaches its deadline", () => {
  it("cancels its waiting calls, but keeps the attempts that it started", async () => {
    const { at } = await wire.begun();
    const session = openSession(wire.client);
    const mine = fresh();
    expect((await session.call({ begin: { address: mine, attemptId: "mine" } })).begin?.outcome).toBe("STARTED");
    const waiting = [1, 2, 3].map(() => session.call({ begin: { address: at, waitMs: 30_000 } }));
    const broken = Promise.allSettled(waiting);
    await eventually(() => wire.deps.waiting.waiting === 3, LONG_WAIT);
    session.cancel();
    expect((await session.ended).code).toBe("CANCELLED");
    expect((await broken).map(({ status }) => status)).toEqual(Array(3).fill("rejected"));
    await eventually(() => wire.deps.waiting.waiting === 0, LONG_WAIT);
    await eventually(() => wire.deps.admission.inFlight === 0, LONG_WAIT);
    expect((await wire.client.begin({ address: mine })).outcome).toBe("IN_PROGRESS");
    expect((await wire.client.begin({ address: mine, attemptId: "mine" })).attempt?.resumed).toBe(true);
  });

  it("responds to its waiting calls before its deadline expires", async () => {
    const { at } = await wire.begun();
    const session = openSession(wire.client, { deadlineMs: 4000 });
    const { begin } = await session.call({ begin: { address: at, waitMs: 30_000 } });
    expect(begin?.outcome).toBe("IN_PROGRESS");
    expect((await session.ended).code).toBe("DEADLINE_EXCEEDED");
  });

  it("lets calls that have already reached the store take effect", async () => {
    const reference = await openReference();
    const { store, gate } = gated(reference.store, "begin");
    const served = await serveStore(store);
    const session = openSession(served.client);
    const address = fresh();
    session.call({ begin: { address, attemptId: "mine" } }).catch(() => {});
    await eventually(() => gate.held === 1, LONG_WAIT);
    session.cancel();
    await session.ended;
    gate.open();
    await eventually(() => served.deps.admission.inFlight === 0, LONG_WAIT);
    expect((await reference.store.begin(address, beginCommand({ attemptId: "mine" }))).kind).toBe("started");
    expect(await reference.store.begin(address, beginCommand())).toMatchObject({ kind: "in_progress" });
    await served.stop();
  });
});

describe("a session during shutdown", () => {
  it("responds to its waiting calls, then ends with SHUTTING_DOWN", async () => {
    const { at } = await wire.begun();
    const session = openSession(wire.client);
    await session.call({ get: { address: at } });
    const waiting = session.call({ begin: { address: at, waitMs: 30_000 } });
    await eventually(() => wire.deps.waiting.waiting === 1, LONG_WAIT);
    const stopped = wire.stop(60_000);
    expect((await waiting).begin?.outcome).toBe("IN_PROGRESS");
    const { code, metadata } = await session.ended;
    expect(code).toBe("UNAVAILABLE");
    const [details] = metadata.get("grpc-status-details-bin");
    const { errorInfo, retryInfo } = refusalIn(protos().google.rpc.Status.deserialize(details as Buffer));
    expect(errorInfo).toMatchObject({ reason: "SHUTTING_DOWN", domain: "onceward" });
    expect(retryInfo).toBeDefined();
    await stopped;
  });

  it("does not delay the shutdown when idle", async () => {
    const sessions = [openSession(wire.client), openSession(wire.client)];
    for (const session of sessions) await session.call({ get: { address: fresh() } });
    await wire.stop(60_000);
    expect((await Promise.all(sessions.map(({ ended }) => ended))).map(({ code }) => code)).toEqual([
      "UNAVAILABLE",
      "UNAVAILABLE",
    ]);
  });

  it("does not execute calls that arrive after the shutdown began", async () => {
    const reference = await openReference();
    const { store, gate } = gated(reference.store, "begin");
    const served = await serveStore(store);
    const session = openSession(served.client);
    const first = session.call({ begin: { address: fresh() } });
    await eventually(() => gate.held === 1, LONG_WAIT);
    served.deps.stop();
    const late = fresh();
    const refused = session.call({ complete: { address: late, fencingToken: Date.now() * 1000, kind: "SUCCEEDED" } });
    const outcome = expect(refused).rejects.toThrow("UNAVAILABLE");
    // After a round trip on the same connection, all earlier messages have arrived.
    await served.client.get({ address: fresh() });
    gate.open();
    expect((await first).begin?.outcome).toBe("STARTED");
    await outcome;
    await served.stop();
    expect(reference.store.recordAt(late)).toBeUndefined();
  });
});
