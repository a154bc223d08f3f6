import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { CompleteRequest } from "../../../src/api/gen/onceward/v1/CompleteRequest.ts";
import type { RecordAddress__Output } from "../../../src/api/gen/onceward/v1/RecordAddress.ts";
import { DAY, HOUR, LEASE, SECOND } from "../../support/commands.ts";
import { openSession } from "../../support/session.ts";
import { openWire, type Wire } from "../../support/wire.ts";

/** The per-call setting for how long a second execution is prevented. */
let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(() => wire.stop());

/** A namespace's default tombstone retention. */
const DEFAULT_RETENTION = 7 * DAY;

/** Time from completion until the record expires, in ms. */
async function keptFor(address: RecordAddress__Output): Promise<number> {
  const { record } = await wire.client.get({ address });
  const msOf = (instant: { seconds: string; nanos: number } | null | undefined) =>
    Number(instant?.seconds) * 1000 + Number(instant?.nanos) / 1e6;
  return msOf(record?.expiresAt) - msOf(record?.finishedAt);
}

/** Begins an attempt and returns a Complete request for it. */
async function succeeded(more: Omit<CompleteRequest, "address">) {
  const { at, token } = await wire.begun();
  return { address: at, fencingToken: token, kind: "SUCCEEDED", ...more } as const;
}

describe("tombstone_retention_ms", () => {
  it.each([
    ["longer than the namespace's default", { tombstoneRetentionMs: 30 * DAY }, 30 * DAY],
    ["shorter than the default", { tombstoneRetentionMs: 2 * DAY }, 2 * DAY],
    ["for the namespace's default if it is 0", { tombstoneRetentionMs: 0 }, DEFAULT_RETENTION],
    ["at least as long as the requested result retention", { tombstoneRetentionMs: SECOND, retentionMs: HOUR }, HOUR],
    ["at least as long as the default result retention", { tombstoneRetentionMs: SECOND }, DAY],
    ["for at least 1 s", { tombstoneRetentionMs: 1, retentionMs: SECOND }, SECOND],
    ["for at most a year", { tombstoneRetentionMs: "18446744073709551615" }, 365 * DAY],
  ])("keeps a completed record %s", async (_what, more, ms) => {
    const request = await succeeded(more);
    expect(await wire.client.complete(request)).toMatchObject({ outcome: "STORED" });
    expect(await keptFor(request.address)).toBe(ms);
  });

  it("applies to a terminal failure, and is ignored for a retryable one", async () => {
    const failed = await succeeded({ kind: "FAILED", tombstoneRetentionMs: 30 * DAY });
    await wire.client.complete(failed);
    expect(await keptFor(failed.address)).toBe(30 * DAY);
    const retryable = await succeeded({ kind: "RETRYABLE", tombstoneRetentionMs: 1 });
    expect(await wire.client.complete(retryable)).toMatchObject({ outcome: "STORED" });
  });

  it("applies per item in a batch, and per call on a session", async () => {
    const lengths = [10 * DAY, 20 * DAY];
    const requests = await Promise.all(lengths.map((tombstoneRetentionMs) => succeeded({ tombstoneRetentionMs })));
    await wire.client.completeBatch({ items: requests });
    expect(await Promise.all(requests.map(({ address }) => keptFor(address)))).toEqual(lengths);
    const session = openSession(wire.client);
    const alone = await succeeded({ tombstoneRetentionMs: 40 * DAY });
    await session.call({ complete: alone });
    expect(await keptFor(alone.address)).toBe(40 * DAY);
    const inBatch = await succeeded({ tombstoneRetentionMs: 50 * DAY });
    await session.call({ completeBatch: { items: [inBatch] } });
    expect(await keptFor(inBatch.address)).toBe(50 * DAY);
    await session.halfClose();
  });

  it("can be set by Resolve", async () => {
    const { at } = await wire.begun();
    await wire.advance(LEASE);
    const request = { address: at, resolution: "SUCCEEDED", tombstoneRetentionMs: 30 * DAY } as const;
    expect(await wire.client.resolve(request)).toEqual({ outcome: "RESOLVED" });
    expect(await keptFor(at)).toBe(30 * DAY);
  });

  it("is the time after which the effect can run again", async () => {
    const request = await succeeded({ tombstoneRetentionMs: 2 * DAY });
    await wire.client.complete(request);
    await wire.advance(2 * DAY - 1);
    expect(await wire.client.begin({ address: request.address })).toMatchObject({ outcome: "REPLAY" });
    await wire.advance(1);
    expect(await wire.client.begin({ address: request.address })).toMatchObject({ outcome: "STARTED" });
  });
});
