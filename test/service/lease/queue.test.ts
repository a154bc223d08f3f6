import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { AcquireRequest } from "../../../src/api/gen/onceward/v1/AcquireRequest.ts";
import type { AcquireResponse } from "../../../src/api/gen/onceward/v1/AcquireResponse.ts";
import { uniqueId } from "../../../src/base/random.ts";
import { fencingToken } from "../../../src/base/units.ts";
import type { ServiceDeps } from "../../../src/service/context.ts";
import { acquireLease } from "../../../src/service/lease/acquire.ts";
import { forceReleaseLease } from "../../../src/service/lease/force-release.ts";
import { releaseLease } from "../../../src/service/lease/release.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { RecordLeases } from "../../../src/store/record-leases.ts";
import { SECOND } from "../../support/commands.ts";
import { gated, interposed, unavailable } from "../../support/interposed.ts";
import { caller, received, serviceOver } from "../../support/service.ts";
import { progress, type Stillness, settle, stopTime } from "../../support/stillness.ts";

const AT = { namespace: "default", resource: "nightly" };
const WAIT = 20 * SECOND;
/** Length of a lease where a test does not say, ms: longer than any wait. */
const TTL = 60 * SECOND;
/** Most that a look is put off by chance, ms. */
const JITTER = 50;

let still: Stillness;
beforeEach(async () => {
  still = await stopTime();
});
afterEach(() => still.resume());

function call(parts: AcquireRequest = {}) {
  return received("LeaseService", "Acquire", { ...AT, ttlMs: TTL, attemptId: uniqueId(), ...parts });
}

/** What proves to others who holds the lease. */
function handleOf({ outcome, leaseId = "", fencingToken = "" }: AcquireResponse) {
  if (outcome !== "ACQUIRED") throw new Error("the resource is not free");
  return { leaseId, fencingToken: String(fencingToken) };
}

function giveLeaseBack(deps: ServiceDeps, handle: ReturnType<typeof handleOf>) {
  return releaseLease(deps, received("LeaseService", "Release", { ...AT, ...handle }));
}

/** A service whose resource is held, and what gives it back. */
async function held(parts: { store?: IdempotencyStore; env?: Readonly<Record<string, string>>; ttlMs?: number } = {}) {
  const { store = still.harness.store, env = {}, ttlMs = TTL } = parts;
  const deps = serviceOver(store, { env });
  const attemptId = uniqueId();
  const handle = handleOf(await acquireLease(deps, call({ owner: "holder", attemptId, ttlMs }), caller()));
  return { deps, attemptId, handle, giveBack: () => giveLeaseBack(deps, handle) };
}

describe("calls that wait for a lease", () => {
  it("get it in the order in which they came, whenever it is given back", async () => {
    const { deps, giveBack } = await held();
    const order: number[] = [];
    const calls = Array.from({ length: 6 }, async (_, n) => {
      const handle = handleOf(await acquireLease(deps, call({ waitMs: WAIT }), caller()));
      order.push(n);
      await settle();
      await giveLeaseBack(deps, handle);
    });
    await settle();
    expect(deps.waiting.waiting).toBe(6);
    await giveBack();
    await Promise.all(calls);
    expect(order).toEqual([0, 1, 2, 3, 4, 5]);
    expect(deps.waiting.waiting).toBe(0);
  });

  it("are not overtaken by one that does not wait, nor by one that is turned away", async () => {
    const { store, gate } = gated(still.harness.store, "begin");
    const { deps, giveBack } = await held();
    const slow = serviceOver(store);
    const first = progress(acquireLease(slow, call({ waitMs: WAIT }), caller()));
    await settle();
    await giveBack();
    const second = await acquireLease(slow, call({ attemptId: "" }), caller());
    expect(second.outcome).toBe("BUSY");
    const third = await acquireLease(slow, call(), caller());
    expect(third.outcome).toBe("BUSY");
    gate.open();
    await settle();
    expect(first.now).toMatchObject({ outcome: "ACQUIRED" });
    expect(deps.waiting.waiting).toBe(0);
  });

  it("are told to ask again soon while the first in line has no answer yet", async () => {
    const { store, gate } = gated(still.harness.store, "begin");
    const deps = serviceOver(store);
    const first = acquireLease(deps, call({ ttlMs: 200, waitMs: WAIT }), caller());
    await settle();
    const second = await acquireLease(deps, call(), caller());
    expect(second).toMatchObject({ outcome: "BUSY" });
    expect(second.retryAfterMs).toBeLessThanOrEqual(20);
    gate.open();
    expect((await first).outcome).toBe("ACQUIRED");
  });

  it("let the holder pass who asks for its own lease again, waiting or not", async () => {
    const { deps, attemptId, handle } = await held();
    const waiting = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    await settle();
    for (const waitMs of [0, WAIT]) {
      const again = await acquireLease(deps, call({ attemptId, waitMs }), caller());
      expect(again).toMatchObject({ outcome: "ACQUIRED", ...handle, leaseId: attemptId });
    }
    expect(waiting.now).toBe("waiting");
  });

  it("are told BUSY with the holder when their wait is over, first in line or not", async () => {
    const { deps } = await held();
    const calls = [1, 2].map(() => acquireLease(deps, call({ waitMs: 1500 }), caller()));
    const seen = calls.map(progress);
    await still.pass(1499);
    expect(seen.map(({ now }) => now)).toEqual(["waiting", "waiting"]);
    await still.pass(1);
    for (const { outcome, owner, retryAfterMs } of await Promise.all(calls)) {
      expect([outcome, owner]).toEqual(["BUSY", "holder"]);
      expect(retryAfterMs).toBeGreaterThanOrEqual(1);
    }
  });

  it.each([
    [200, 50],
    [2000, 250],
    [20_000, 500],
  ])("are answered before the caller's deadline: %i ms away, %i ms before it", async (left, rest) => {
    const { deps } = await held();
    const seen = progress(acquireLease(deps, call({ waitMs: 30 * SECOND }), caller({ timeLeft: left })));
    await still.pass(left - rest - 1);
    expect(seen.now).toBe("waiting");
    await still.pass(1);
    expect(seen.now).toMatchObject({ outcome: "BUSY" });
  });

  it("get it when it runs out, though nothing wakes them", async () => {
    const { deps, handle } = await held({ ttlMs: 5 * SECOND });
    const seen = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    await still.pass(5 * SECOND - 1);
    expect(seen.now).toBe("waiting");
    await still.pass(JITTER + 1);
    expect(seen.now).toMatchObject({ outcome: "ACQUIRED" });
    const token = seen.now === "waiting" ? 0 : Number(seen.now.fencingToken);
    expect(token).toBeGreaterThan(Number(handle.fencingToken));
  });

  it("do not bring each other down: the next goes on when the first gets no answer", async () => {
    let faults = 0;
    const flaky = interposed(still.harness.store, async (name) => {
      if (name === "begin" && faults-- > 0) throw unavailable();
    });
    const { deps, giveBack } = await held({ store: flaky });
    const first = acquireLease(deps, call({ waitMs: WAIT }), caller());
    const failed = expect(first).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    const second = progress(acquireLease(deps, call({ waitMs: WAIT, attemptId: "" }), caller()));
    await settle();
    faults = 1;
    await still.pass(SECOND + JITTER);
    await failed;
    expect(second.now).toBe("waiting");
    await giveBack();
    await settle();
    expect(second.now).toMatchObject({ outcome: "ACQUIRED" });
  });

  it("are answered at once over the limit of one resource, and of the process", async () => {
    const { deps } = await held({ env: { ONCEWARD_WAITERS_PER_RECORD: "2", ONCEWARD_WAITERS: "3" } });
    const other = { ...AT, resource: "another" };
    await acquireLease(deps, call(other), caller());
    const wait = (address = AT) => progress(acquireLease(deps, call({ ...address, waitMs: WAIT }), caller()));
    const seen = [wait(), wait(), wait(), wait(other), wait(other)];
    await settle();
    const kinds = seen.map(({ now }) => (now === "waiting" ? now : now.outcome));
    expect(kinds).toEqual(["waiting", "waiting", "BUSY", "waiting", "BUSY"]);
    expect(deps.waiting.waiting).toBe(3);
  });
});

describe("a caller who goes away while waiting for a lease", () => {
  it("loses its place in line, and gets no lease afterwards", async () => {
    const { deps, giveBack } = await held();
    const gone = new AbortController();
    const first = acquireLease(deps, call({ waitMs: WAIT }), caller({ signal: gone.signal }));
    const second = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    await settle();
    gone.abort();
    expect((await first).outcome).toBe("BUSY");
    expect(deps.waiting.waiting).toBe(1);
    await giveBack();
    await settle();
    expect(second.now).toMatchObject({ outcome: "ACQUIRED" });
  });

  it("gets none even when it is given back at that very moment", async () => {
    const { deps, giveBack } = await held();
    const gone = new AbortController();
    const waiting = acquireLease(deps, call({ waitMs: WAIT }), caller({ signal: gone.signal }));
    await settle();
    await giveBack();
    gone.abort();
    expect((await waiting).outcome).toBe("BUSY");
    expect(await deps.leases.inspect(AT)).toBeUndefined();
  });

  it("has the lease given back that came too late, where nobody else can know its id", async () => {
    const { store, gate } = gated(still.harness.store, "begin");
    const deps = serviceOver(store);
    const gone = new AbortController();
    const late = acquireLease(deps, call({ attemptId: "" }), caller({ signal: gone.signal }));
    await settle();
    gone.abort();
    gate.open();
    expect((await late).outcome).toBe("BUSY");
    expect(await deps.leases.inspect(AT)).toBeUndefined();
  });

  it("keeps what came too late under an id of its own: a repeat of the call may have it already", async () => {
    const { store, gate } = gated(still.harness.store, "begin");
    const deps = serviceOver(store);
    const gone = new AbortController();
    const attemptId = uniqueId();
    const late = acquireLease(deps, call({ attemptId }), caller({ signal: gone.signal }));
    await settle();
    gone.abort();
    gate.open();
    await late;
    const elsewhere = serviceOver(still.harness.store, { leases: new RecordLeases(still.harness.store) });
    const repeat = await acquireLease(elsewhere, call({ attemptId }), caller());
    expect(repeat.outcome).toBe("ACQUIRED");
    expect((await deps.leases.inspect(AT))?.leftMs).toBeGreaterThan(0);
  });
});

describe("calls that wait for a lease of a store that tells nobody of its end", () => {
  /** Like a store on several nodes, which notifies nobody. */
  const deaf = () => {
    const leases = new RecordLeases(still.harness.store);
    leases.watch = () => ({ notifies: false, close: () => {} });
    const asked = vi.spyOn(leases, "acquire");
    return { deps: serviceOver(still.harness.store, { leases }), asked };
  };
  const holdOf = async ({ deps }: ReturnType<typeof deaf>) => {
    return handleOf(await acquireLease(deps, call(), caller()));
  };

  it.each(["release", "force release"])("get it at its %s in the same process, with no time passing", async (way) => {
    const service = deaf();
    const { deps } = service;
    const handle = await holdOf(service);
    const first = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    const second = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    await settle();
    if (way === "release") await giveLeaseBack(deps, handle);
    else await forceReleaseLease(deps, received("LeaseService", "ForceRelease", { ...AT, reason: "stuck" }), caller());
    await settle();
    expect(first.now).toMatchObject({ outcome: "ACQUIRED" });
    expect(second.now).toBe("waiting");
  });

  it("get it soon after its release elsewhere, and ask no more often than twenty times a second", async () => {
    const service = deaf();
    const { deps, asked } = service;
    const handle = await holdOf(service);
    const waiting = progress(acquireLease(deps, call({ waitMs: WAIT }), caller()));
    await still.pass(SECOND);
    expect(asked.mock.calls.length).toBeLessThanOrEqual(1 + 1 + 20); // the holder's, the first, and every 50 ms
    await still.pass(SECOND / 2);
    await new RecordLeases(still.harness.store).release(AT, {
      leaseId: handle.leaseId,
      token: fencingToken(BigInt(handle.fencingToken)),
    });
    await still.pass(150);
    expect(waiting.now).toMatchObject({ outcome: "ACQUIRED" });
  });
});
