import { afterEach, describe, expect, it, vi } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { LAST_TOKEN_RETENTION_MS, leaseRecordAddress } from "../../src/domain/lease.ts";
import { RecordLeases } from "../../src/store/record-leases.ts";
import type { Harness } from "../conformance/harness.ts";
import { leaseConformance } from "../conformance/lease.cases.ts";
import { SECOND } from "../support/commands.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { eventually } from "../support/eventually.ts";
import { interposed } from "../support/interposed.ts";
import type { LeaseHarness } from "../support/leased.ts";
import { openRedis } from "../support/redis-harness.ts";
import { openReference } from "../support/reference-store.ts";
import { narrow } from "../support/subject.ts";

function leaseHarnessOn(open: () => Promise<Harness>): () => Promise<LeaseHarness> {
  return async () => {
    const { store, advance, close } = await open();
    return { leases: new RecordLeases(store), pass: advance, close };
  };
}

leaseConformance(
  "the embedded store",
  leaseHarnessOn(() => openEmbedded()),
);
leaseConformance(
  "one Redis",
  leaseHarnessOn(() => openRedis(1)),
);

const AT = { namespace: "default", resource: "nightly" };
const command = (leaseId: string, ttlMs = 30 * SECOND) => ({ leaseId, owner: "", ttlMs: durationMs(ttlMs) });

describe("resource leases that are stored as records", () => {
  afterEach(() => void vi.useRealTimers());

  it.each([
    ["the reference store", openReference],
    ["the embedded store", openEmbedded],
    ["one Redis", () => openRedis(1)],
  ])("wake a waiting caller on release and on forced release, on %s", async (_name, open) => {
    const { store, close } = await open();
    const leases = new RecordLeases(store);
    const wake = vi.fn();
    for (const end of ["release", "forceRelease"] as const) {
      const leaseId = `holder by ${end}`;
      const { token } = narrow("acquired", await leases.acquire(AT, command(leaseId)));
      const watch = leases.watch(AT, wake);
      expect((await leases.acquire(AT, command("other"))).kind).toBe("busy");
      if (end === "release") await leases.release(AT, { leaseId, token });
      else await leases.forceRelease(AT);
      await eventually(() => wake.mock.calls.length > 0, { timeout: 20_000, interval: 5 });
      watch.close();
      watch.close();
      wake.mockClear();
    }
    await close();
  });

  it.each(["released", "force-released", "expired"])("keep their last token for 26 h once %s", async (way) => {
    const { store, advance, close } = await openEmbedded();
    const leases = new RecordLeases(store);
    const { token } = narrow("acquired", await leases.acquire(AT, command("holder", SECOND)));
    if (way === "released") await leases.release(AT, { leaseId: "holder", token });
    else if (way === "force-released") await leases.forceRelease(AT);
    else await advance(SECOND);
    await advance(LAST_TOKEN_RETENTION_MS - SECOND);
    const stale = way === "force-released";
    expect(await leases.checkFence(AT, token)).toEqual({ kind: stale ? "stale" : "current" });
    await advance(2 * SECOND);
    await expect(leases.checkFence(AT, token)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await close();
  });

  it("return lost to a Release after a forced release, even if the resource is free", async () => {
    const leases = new RecordLeases((await openReference()).store);
    const { token } = narrow("acquired", await leases.acquire(AT, command("holder")));
    await leases.forceRelease(AT);
    expect(await leases.release(AT, { leaseId: "holder", token })).toEqual({ kind: "lost" });
  });

  it("subtract the call's duration from the validity, and fail if none is left", async () => {
    vi.useFakeTimers({ toFake: ["performance"] });
    const { store } = await openReference();
    let took = 400;
    const leases = new RecordLeases(
      interposed(store, async () => {
        vi.advanceTimersByTime(took);
      }),
    );
    const acquired = narrow("acquired", await leases.acquire(AT, command("holder", 1000)));
    // 12 ms is the allowance for clock drift.
    expect(acquired.validityMs).toBe(1000 - 400 - 12);
    took = 999;
    const late = leases.acquire({ ...AT, resource: "another" }, command("other", 1000));
    await expect(late).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  });

  it("can be renewed for longer than the total lease limit that applies to an effect's attempt", async () => {
    const { store, advance } = await openReference();
    const leases = new RecordLeases(store);
    const { token } = narrow("acquired", await leases.acquire(AT, command("holder", 3600 * SECOND)));
    for (let hour = 0; hour < 24 * 60; hour++) {
      await advance(3500 * SECOND);
      const renewal = { leaseId: "holder", token, ttlMs: durationMs(3600 * SECOND) };
      narrow("renewed", await leases.renew(AT, renewal));
    }
  });

  it("do not add to the record's duplicate count when a caller finds the resource busy", async () => {
    const { store } = await openReference();
    const leases = new RecordLeases(store);
    for (const leaseId of ["holder", "other", "third"]) await leases.acquire(AT, command(leaseId));
    expect(store.recordAt(leaseRecordAddress(AT))?.duplicates).toBe(0);
  });
});
