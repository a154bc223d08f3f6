/** How long the finished parts of an effect are kept, and when an operator's retry needs a confirmation. */
import { afterAll, describe, expect, it } from "vitest";
import type { BeginRequest } from "../../../src/api/gen/onceward/v1/BeginRequest.ts";
import { DAY, MINUTE } from "../../support/commands.ts";
import { fresh, openWire } from "../../support/wire.ts";

const wire = await openWire();
const { client } = wire;
afterAll(() => wire.stop().finally(wire.close));

describe("the result of a call", () => {
  const parent = fresh();
  it.each<[string, BeginRequest, number]>([
    ["with a parent", { parent }, 90],
    ["with a parent in another namespace", { parent: fresh({ namespace: "other" }) }, 90],
    ["with a parent and its own retention", { parent, retentionMs: 2 * DAY }, 2],
    ["without a parent", {}, 1],
  ])("%s is replayed for its retention", async (_, request, days) => {
    const { at: address, token } = await wire.begun(request);
    const result = { body: Buffer.from("paid") };
    await client.complete({ address, fencingToken: token, kind: "SUCCEEDED", result });
    await wire.advance(days * DAY - MINUTE);
    expect(await client.begin({ address })).toMatchObject({ outcome: "REPLAY", record: { result } });
    await wire.advance(2 * MINUTE);
    expect((await client.begin({ address })).record?.result?.body ?? []).toHaveLength(0);
  });
});

describe("a retry by an operator", () => {
  it.each<[string, string, BeginRequest, number]>([
    ["an effect", "charge", {}, 90],
    ["a route with a short retention", "POST /orders", { retentionMs: DAY }, 90],
    ["an inner call", "charge", { parent: fresh() }, 90],
    ["an inner call with a short retention", "charge", { parent: fresh(), retentionMs: DAY }, 7],
    ["a step", "checkout/ship", { retentionMs: 90 * DAY }, 90],
    ["a step with its own retention", "checkout/ship", { retentionMs: 20 * DAY }, 20],
    ["a step with the namespace's retention, as 0.11.0 stored it", "checkout/ship", {}, 7],
  ])("of %s needs a confirmation by the age of its first attempt", async (_, operation, request, days) => {
    const { at: address } = await wire.begun(request, { operation });
    const retry = async (allowOld = false) =>
      (await client.resolve({ address, resolution: "RETRY", allowOld })).outcome;
    const begin = async () => (await client.begin({ ...request, address })).outcome;
    await wire.advance(days * DAY - MINUTE);
    expect([await retry(), await begin()]).toEqual(["RESOLVED", "STARTED"]);
    await wire.advance(2 * MINUTE);
    expect([await retry(), await begin()]).toEqual(["TOO_OLD", "UNRESOLVED"]);
    expect([await retry(true), await begin()]).toEqual(["RESOLVED", "STARTED"]);
  });

  it.each(["SUCCEEDED", "FAILED"] as const)("finds an old record finished once it is %s", async (resolution) => {
    const { at: address } = await wire.begun();
    await wire.advance(100 * DAY);
    expect((await client.resolve({ address, resolution })).outcome).toBe("RESOLVED");
    expect((await client.resolve({ address, resolution: "RETRY" })).outcome).toBe("FINISHED");
  });
});
