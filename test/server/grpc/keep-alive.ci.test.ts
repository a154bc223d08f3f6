import { getEventListeners } from "node:events";
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { SECOND } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { refusalIn } from "../../support/grpc.ts";
import { breakable, type Switch, unavailable } from "../../support/interposed.ts";
import { openKeepAlive } from "../../support/keep-alive.ts";
import { protos } from "../../support/protos.ts";
import { openReference, type ReferenceHarness } from "../../support/reference-store.ts";
import { type Served, serveStore } from "../../support/sidecar.ts";

const LONG_WAIT = { timeout: 20_000, interval: 5 };
const RESOURCE = "nightly";
/** After this many messages without a renewal, the sidecar is assumed to have stopped reading. */
const IDLE_SENDS = 2000;
const SENDS_MAX = 100_000;

let harness: ReferenceHarness;
let served: Served;
let broken: Switch;
beforeEach(async () => {
  harness = await openReference();
  const faulty = breakable(harness.store);
  broken = faulty.broken;
  served = await serveStore(faulty.store);
});
afterEach(() => served.stop());

/** Acquires a lease and opens a KeepAlive for it. `told` collects the stream's responses. */
async function acquireAndKeepAlive(ttlMs: number, more: { everyMs?: number } = {}) {
  const { leaseId, fencingToken } = await served.client.acquire({ resource: RESOURCE, ttlMs });
  const lease = { resource: RESOURCE, leaseId, fencingToken };
  return { lease, ...openKeepAlive(served.client, { ...lease, ttlMs, ...more }) };
}

describe("a KeepAlive stream", () => {
  it("renews the lease on every message, and reuses the last TTL if a message sets none", async () => {
    const { told, send, halfClose } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    send();
    await eventually(() => told.length === 2, LONG_WAIT);
    send({ ttlMs: 120 * SECOND });
    await eventually(() => told.length === 3, LONG_WAIT);
    expect(Number(told[2]?.validityMs)).toBeGreaterThan(90 * SECOND);
    send();
    await eventually(() => told.length === 4, LONG_WAIT);
    expect(Number(told[3]?.validityMs)).toBeGreaterThan(90 * SECOND);
    expect(await halfClose()).toMatchObject({ code: "OK" });
  });

  it("reports LOST and ends when the lease is force-released", async () => {
    const { told, send, ended } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    await served.client.forceRelease({ resource: RESOURCE, reason: "stuck" });
    send();
    expect(await ended).toMatchObject({ code: "OK" });
    expect(told.at(-1)).toMatchObject({ outcome: "LOST", reason: expect.stringMatching(/revoked/) });
    expect(told.filter(({ outcome }) => outcome === "LOST")).toHaveLength(1);
  });

  it("reports LOST for a wrong lease id", async () => {
    const { lease } = await acquireAndKeepAlive(60 * SECOND);
    const { told, ended } = openKeepAlive(served.client, { ...lease, leaseId: "another" });
    await ended;
    expect(told).toMatchObject([{ outcome: "LOST" }]);
  });

  it("reports LOST if no renewal succeeds within the caller's validity_ms, without waiting for the TTL", async () => {
    const { leaseId, fencingToken } = await served.client.acquire({ resource: RESOURCE, ttlMs: 300 * SECOND });
    broken.fault = unavailable();
    const { told, ended } = openKeepAlive(served.client, {
      resource: RESOURCE,
      leaseId,
      fencingToken,
      validityMs: 100,
    });
    await ended;
    expect(told).toMatchObject([{ outcome: "LOST", reason: expect.stringMatching(/no renewal succeeded/) }]);
  });

  it("reports LOST when the holder sends no message within every_ms", async () => {
    const { told, ended } = await acquireAndKeepAlive(600, { everyMs: 100 });
    await ended;
    expect(told.at(-1)).toMatchObject({ outcome: "LOST", reason: "no message from the holder for 100 ms" });
  });

  it.each(["halfClose", "cancel"] as const)("stops renewing after %s, but does not release the lease", async (way) => {
    const kept = await acquireAndKeepAlive(400);
    await eventually(() => kept.told.length >= 1, LONG_WAIT);
    // Each open KeepAlive listens for the shutdown.
    const listeners = () => getEventListeners(served.deps.stopping, "abort").length;
    const before = listeners();
    void kept[way]();
    await kept.ended;
    await expect.poll(listeners).toBe(before - 1);
    expect((await served.client.inspect({ resource: RESOURCE })).held).toBe(true);
    await harness.advance(400);
    await sleep(400);
    expect((await served.client.inspect({ resource: RESOURCE })).held).toBe(false);
  });

  it("reports every invalid field of the first message, and ends", async () => {
    const { ended, told } = openKeepAlive(served.client, {
      namespace: "A",
      ttlMs: 1,
      everyMs: 300_001,
      validityMs: 300_001,
    });
    const { code, metadata } = await ended;
    const [bytes] = metadata.get("grpc-status-details-bin");
    const refusal = refusalIn(protos().google.rpc.Status.deserialize(bytes as Buffer));
    expect(code).toBe("INVALID_ARGUMENT");
    expect(refusal.badRequest?.fieldViolations.map(({ field }) => field).sort()).toEqual([
      ...["every_ms", "fencing_token", "lease_id", "namespace", "resource", "ttl_ms", "validity_ms"],
    ]);
    expect(told).toEqual([]);
  });

  it("ignores a valid message that follows an invalid one", async () => {
    const { leaseId, fencingToken } = await served.client.acquire({ resource: RESOURCE, ttlMs: 600 });
    const { send, ended, told } = openKeepAlive(served.client, {});
    send({ resource: RESOURCE, leaseId, fencingToken, ttlMs: 60 * SECOND });
    expect(await ended).toMatchObject({ code: "INVALID_ARGUMENT" });
    await sleep(200);
    expect(told).toEqual([]);
    const { lease } = await served.client.inspect({ resource: RESOURCE });
    expect(Number(lease?.ttlMs)).toBeLessThanOrEqual(600);
  });

  it("counts each outcome that it reports in the call statistics", async () => {
    const { told, send, ended } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    await served.client.forceRelease({ resource: RESOURCE, reason: "stuck" });
    send();
    await ended;
    const counted = [...served.deps.counters.calls()].filter(({ call }) => call === "LeaseKeepAlive");
    expect(counted.map(({ outcome, count }) => [outcome, count])).toEqual([
      ["renewed", 1],
      ["lost", 1],
    ]);
  });

  it("rejects an invalid TTL in a later message, and ends", async () => {
    const { told, send, ended } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    send({ ttlMs: 1 });
    expect(await ended).toMatchObject({ code: "INVALID_ARGUMENT" });
  });

  it("stops reading while the client reads no responses, and resumes when it does", async () => {
    const { stream, told, send, cancel } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    stream.pause();
    const renewed = () => [...served.deps.counters.calls()].find(({ outcome }) => outcome === "renewed")?.count ?? 0;
    // Send one message at a time until the sidecar stops reading, because unread responses fill the connection.
    for (let [sent, before, idle] = [0, 0, 0]; idle < IDLE_SENDS && sent < SENDS_MAX; sent++) {
      send();
      await setImmediate();
      idle = renewed() === before ? idle + 1 : 0;
      before = renewed();
    }
    const renewalsAtStall = renewed();
    await sleep(100);
    expect(renewed() - renewalsAtStall).toBeLessThan(2);
    stream.resume();
    await eventually(() => renewed() > renewalsAtStall + 1 && told.length > 1, LONG_WAIT);
    expect(told.every(({ outcome }) => outcome === "RENEWED")).toBe(true);
    expect(Number(told.at(-1)?.validityMs)).toBeGreaterThan(30 * SECOND);
    cancel();
  });

  it("ends with UNAVAILABLE when the sidecar shuts down", async () => {
    const { told, ended } = await acquireAndKeepAlive(60 * SECOND);
    await eventually(() => told.length === 1, LONG_WAIT);
    await served.stop(10_000);
    expect(await ended).toMatchObject({ code: "UNAVAILABLE", message: expect.stringMatching(/stopping/) });
  });
});
