import { describe, expect, it, onTestFinished, vi } from "vitest";
import { BeginQueue } from "../../../src/service/overload/begin-queue.ts";
import { eventually } from "../../support/eventually.ts";
import { refusalOf } from "../../support/grpc.ts";
import { gated } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

describe("a sidecar with a backlog of Begins", { timeout: 120_000 }, () => {
  it("serves all of 400 concurrent unary Begins, although it starts only some per event-loop turn", async () => {
    const served = await serveStore((await openReference()).store);
    onTestFinished(() => served.stop());
    const begun = await Promise.all(Array.from({ length: 400 }, () => served.client.begin({ address: fresh() })));
    expect(new Set(begun.map(({ outcome }) => outcome))).toEqual(new Set(["STARTED"]));
  });

  it("limits how many Begins reach the store at a time, and serves Renew and Complete meanwhile", async () => {
    const { store, gate } = gated((await openReference()).store, "beginMany");
    const served = await serveStore(store);
    onTestFinished(() => served.stop());
    const address = fresh();
    const fencingToken = (await served.client.begin({ address })).attempt?.fencingToken ?? "";
    const batch = () => served.client.beginBatch({ items: Array.from({ length: 400 }, () => ({ address: fresh() })) });
    const batches = Promise.allSettled(Array.from({ length: 5 }, batch));
    await eventually(() => gate.held >= 3);
    expect((await served.client.renew({ address, fencingToken })).outcome).toBe("RENEWED");
    expect((await served.client.complete({ address, fencingToken, kind: "SUCCEEDED" })).outcome).toBe("STORED");
    expect(gate.held).toBe(3);
    gate.open();
    await batches;
  });

  it("rejects Begin and BeginBatch as OVERLOADED when the backlog is full, and starts no attempt", async () => {
    const served = await serveStore((await openReference()).store);
    onTestFinished(() => served.stop());
    const rejects = vi.spyOn(BeginQueue.prototype, "rejects").mockReturnValue(true);
    onTestFinished(() => rejects.mockRestore());
    const address = fresh();
    for (const call of [
      () => served.client.begin({ address }),
      () => served.client.beginBatch({ items: [{ address }] }),
    ]) {
      expect(await refusalOf(call())).toMatchObject({
        code: "RESOURCE_EXHAUSTED",
        errorInfo: { reason: "OVERLOADED" },
        retryInfo: { retryDelay: { nanos: 100_000_000 } },
      });
    }
    expect(await served.client.get({ address })).toMatchObject({ found: false });
    rejects.mockRestore();
    expect((await served.client.begin({ address })).outcome).toBe("STARTED");
  });
});
