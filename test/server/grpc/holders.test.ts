import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HOUR, LEASE, MINUTE, SECOND } from "../../support/commands.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

/** Every outcome of the calls that an attempt's holder makes. */
let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(() => wire.stop());

/** Begins an attempt and lets a second attempt take it over. Returns both tokens. */
async function takenOver() {
  const { at, token } = await wire.begun({ lapsePolicy: "TAKE_OVER" });
  await wire.advance(LEASE);
  const { attempt } = await wire.client.begin({ address: at, lapsePolicy: "TAKE_OVER" });
  return { at, token, next: attempt?.fencingToken ?? "" };
}

describe("Renew", () => {
  it("returns RENEWED with the remaining lease time", async () => {
    const { at, token } = await wire.begun();
    const renewed = await wire.client.renew({ address: at, fencingToken: token, leaseMs: MINUTE });
    expect(renewed).toEqual({ outcome: "RENEWED", leaseMs: String(MINUTE) });
    await wire.advance(MINUTE + SECOND);
    const late = await wire.client.renew({ address: at, fencingToken: token });
    expect(late).toEqual({ outcome: "RENEWED", leaseMs: String(LEASE) });
  });

  it("grants less than requested near the limit on total lease time", async () => {
    const { at, token } = await wire.begun();
    for (let hours = 1; hours < 24; hours++) {
      await wire.advance(HOUR);
      await wire.client.renew({ address: at, fencingToken: token, leaseMs: HOUR });
    }
    await wire.advance(HOUR - 10 * SECOND);
    const last = await wire.client.renew({ address: at, fencingToken: token, leaseMs: HOUR });
    expect(last).toEqual({ outcome: "RENEWED", leaseMs: String(10 * SECOND) });
  });

  it("returns FENCED, FINISHED or NOT_FOUND, with leaseMs 0, if the token's attempt is not running", async () => {
    const { at, token, next } = await takenOver();
    expect(await wire.client.renew({ address: at, fencingToken: token })).toEqual({ outcome: "FENCED", leaseMs: "0" });
    await wire.client.complete({ address: at, fencingToken: next, kind: "SUCCEEDED" });
    expect(await wire.client.renew({ address: at, fencingToken: next })).toEqual({ outcome: "FINISHED", leaseMs: "0" });
    const nowhere = await wire.client.renew({ address: fresh(), fencingToken: next });
    expect(nowhere).toEqual({ outcome: "NOT_FOUND", leaseMs: "0" });
  });
});

describe("Checkpoint", () => {
  it("returns SAVED and renews the lease, or STALE for an older step, which is not saved", async () => {
    const { at, token } = await wire.begun();
    await wire.advance(10 * SECOND);
    const save = (step: string, name: string) =>
      wire.client.checkpoint({ address: at, fencingToken: token, name, step, data: Buffer.from(name) });
    expect(await save("2", "charged")).toEqual({ outcome: "SAVED", leaseMs: String(LEASE) });
    expect(await save("1", "reserved")).toEqual({ outcome: "STALE", leaseMs: String(LEASE) });
    expect((await wire.client.get({ address: at })).record?.checkpoint).toMatchObject({ name: "charged", step: "2" });
    expect(await save("18446744073709551615", "last")).toMatchObject({ outcome: "SAVED" });
    const { record } = await wire.client.get({ address: at });
    expect(record?.checkpoint).toMatchObject({ step: "18446744073709551615", data: Buffer.from("last") });
    expect(record?.checkpoint?.savedAt).not.toBeNull();
  });

  it("returns FENCED, FINISHED or NOT_FOUND, with leaseMs 0, if the token's attempt is not running", async () => {
    const { at, token, next } = await takenOver();
    const save = (fencingToken: string, address = at) =>
      wire.client.checkpoint({ address, fencingToken, name: "charged" });
    expect(await save(token)).toEqual({ outcome: "FENCED", leaseMs: "0" });
    await wire.client.release({ address: at, fencingToken: next });
    expect(await save(next)).toEqual({ outcome: "FINISHED", leaseMs: "0" });
    expect(await save(next, fresh())).toEqual({ outcome: "NOT_FOUND", leaseMs: "0" });
  });
});

describe("Release", () => {
  it("returns RELEASED, also on retry, and the next Begin starts attempt 1 again", async () => {
    const { at, token } = await wire.begun();
    const release = () => wire.client.release({ address: at, fencingToken: token });
    expect([await release(), await release()]).toEqual([{ outcome: "RELEASED" }, { outcome: "RELEASED" }]);
    const next = await wire.client.begin({ address: at });
    expect(next).toMatchObject({ outcome: "STARTED", attempt: { number: 1, takeover: false, maybeExecuted: false } });
  });

  it("returns FENCED for an old token, FINISHED after Complete, and NOT_FOUND without a record", async () => {
    const { at, token, next } = await takenOver();
    expect(await wire.client.release({ address: at, fencingToken: token })).toEqual({ outcome: "FENCED" });
    await wire.client.complete({ address: at, fencingToken: next, kind: "FAILED" });
    expect(await wire.client.release({ address: at, fencingToken: next })).toEqual({ outcome: "FINISHED" });
    expect(await wire.client.release({ address: fresh(), fencingToken: next })).toEqual({ outcome: "NOT_FOUND" });
  });
});

describe("a 64-bit token", () => {
  it("is compared exactly, so a token that is off by one does not match", async () => {
    const { at, token } = await wire.begun();
    const renew = async (fencingToken: bigint) =>
      (await wire.client.renew({ address: at, fencingToken: String(fencingToken) })).outcome;
    expect(await renew(BigInt(token) - 1n)).toBe("FENCED");
    expect(await renew(BigInt(token) + 1n)).toBe("NOT_FOUND");
    expect(await renew(2n ** 64n - 1n)).toBe("NOT_FOUND");
    expect(await renew(BigInt(token))).toBe("RENEWED");
  });
});
