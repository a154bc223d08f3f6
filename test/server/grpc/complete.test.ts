import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { LEASE } from "../../support/commands.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

/** Every outcome of Complete and Get over gRPC. The conformance suite tests how stores decide them. */
let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(() => wire.stop());

describe("Complete", () => {
  it("returns STORED with the record, without echoing the result", async () => {
    const { at, token } = await wire.begun();
    const result = { body: Buffer.from("done") };
    expect(await wire.client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result })).toMatchObject({
      outcome: "STORED",
      late: false,
      restored: false,
      resultDiffers: false,
      resultOmitted: false,
      retryAfterMs: "0",
      record: { state: "SUCCEEDED", result: null },
    });
  });

  it("returns ALREADY_STORED to a retry, and includes the stored result if the retry's result differs", async () => {
    const { at, token } = await wire.begun();
    const own = { address: at, fencingToken: token, kind: "SUCCEEDED", result: { body: Buffer.from("A") } } as const;
    await wire.client.complete(own);
    expect(await wire.client.complete(own)).toMatchObject({
      outcome: "ALREADY_STORED",
      resultDiffers: false,
      record: { result: null },
    });
    expect(await wire.client.complete({ ...own, result: { body: Buffer.from("B") } })).toMatchObject({
      outcome: "ALREADY_STORED",
      resultDiffers: true,
      record: { result: { body: Buffer.from("A") } },
    });
    expect(await wire.client.complete({ ...own, kind: "FAILED" })).toMatchObject({ resultDiffers: true });
  });

  it("returns FENCED with the current record to an attempt that was taken over", async () => {
    const { at, token } = await wire.begun({ lapsePolicy: "TAKE_OVER" });
    await wire.advance(LEASE);
    const next = (await wire.client.begin({ address: at, lapsePolicy: "TAKE_OVER" })).attempt?.fencingToken ?? "";
    const zombie = { address: at, fencingToken: token, kind: "SUCCEEDED", result: { body: Buffer.from("A") } } as const;
    const running = await wire.client.complete(zombie);
    expect(running).toMatchObject({ outcome: "FENCED", record: { state: "IN_PROGRESS", result: null } });
    expect(JSON.stringify(running)).not.toContain(next);
    const result = { body: Buffer.from("B") };
    await wire.client.complete({ address: at, fencingToken: next, kind: "SUCCEEDED", result });
    expect(await wire.client.complete(zombie)).toMatchObject({
      outcome: "FENCED",
      record: { state: "SUCCEEDED", result: { body: Buffer.from("B") }, fencingToken: "0" },
    });
  });

  it("returns FENCED without a record after Forget", async () => {
    const { at, token } = await wire.begun();
    expect(await wire.client.forget({ address: at })).toMatchObject({ outcome: "FORGOTTEN" });
    const late = { address: at, fencingToken: token, kind: "SUCCEEDED" } as const;
    expect(await wire.client.complete(late)).toMatchObject({ outcome: "FENCED", record: null });
    expect(await wire.client.get({ address: at })).toEqual({ found: false, record: null });
  });

  it("returns NOT_FOUND if there is no record", async () => {
    const nothing = { address: fresh(), fencingToken: 1, kind: "SUCCEEDED" } as const;
    expect(await wire.client.complete(nothing)).toMatchObject({ outcome: "NOT_FOUND", record: null });
  });

  it("sets `late` if the lease had lapsed, and `restored` if the store had lost the record", async () => {
    const lapsed = await wire.begun();
    await wire.advance(LEASE);
    expect(
      await wire.client.complete({ address: lapsed.at, fencingToken: lapsed.token, kind: "SUCCEEDED" }),
    ).toMatchObject({ outcome: "STORED", late: true });
    const lost = await wire.begun();
    await wire.lose(lost.at);
    await wire.noticeLoss(0);
    expect(await wire.client.complete({ address: lost.at, fencingToken: lost.token, kind: "SUCCEEDED" })).toMatchObject(
      { outcome: "STORED", restored: true },
    );
  });

  it("stores an oversized result without its body and sets resultOmitted", async () => {
    const { at, token } = await wire.begun();
    const result = { body: Buffer.alloc(300 * 1024, 7), contentType: "image/png", reference: "s3://bucket/17" };
    expect(await wire.client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED", result })).toMatchObject({
      outcome: "STORED",
      resultOmitted: true,
    });
    const { record } = await wire.client.get({ address: at });
    expect(record).toMatchObject({ state: "SUCCEEDED", resultOmitted: true });
    expect(record?.result).toMatchObject({ contentType: "image/png", reference: "s3://bucket/17", bodySize: "307200" });
    expect(record?.result?.bodySha256).toHaveLength(32);
    expect(record?.result?.body).toHaveLength(0);
  });

  it("truncates a long error at a character boundary instead of rejecting it", async () => {
    const { at, token } = await wire.begun();
    const error = "é".repeat(5000);
    await wire.client.complete({ address: at, fencingToken: token, kind: "FAILED", error });
    const { record } = await wire.client.get({ address: at });
    expect(record?.lastError).toBe("é".repeat(2048));
  });
});

describe("Get", () => {
  it("returns the record with its checkpoint but not its token, and changes nothing", async () => {
    const { at, token } = await wire.begun();
    await wire.client.checkpoint({ address: at, fencingToken: token, name: "charged" });
    const before = await wire.client.get({ address: at });
    expect(before).toMatchObject({
      found: true,
      record: { state: "IN_PROGRESS", checkpoint: { name: "charged" }, fencingToken: "0", result: null },
    });
    expect(before.record?.leaseUntil).not.toBeNull();
    expect(await wire.client.get({ address: at })).toEqual(before);
    await wire.advance(LEASE);
    expect((await wire.client.get({ address: at })).record?.state).toBe("UNKNOWN");
  });

  it("returns found: false if there is no record", async () => {
    expect(await wire.client.get({ address: fresh() })).toEqual({ found: false, record: null });
  });
});
