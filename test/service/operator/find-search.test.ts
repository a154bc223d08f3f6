import { describe, expect, it, onTestFinished, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { hashScope } from "../../../src/domain/operator/scope-hash.ts";
import { downstreamKeyOf } from "../../../src/reconcile/downstream-key.ts";
import { labels, onceward } from "../../cli/process.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { operatorOver } from "../../support/operator.ts";
import { onBothStores } from "../inbox/lab.ts";

const UUID = "8e03978e-40d5-43e8-bc93-6894a57f9324";
const scoped = (scope: string, key: string) => `${hashScope({ first: scope, further: "" })}:${key}`;

async function openRecords() {
  const { store, close } = await openEmbedded();
  onTestFinished(close);
  const lab = await operatorOver(store);
  const find = (key: string, more: object = {}) =>
    lab.call("AdminService/FindRecords", { namespace: lab.namespace, key, ...more });
  const keysOf = async (key: string, more?: object) => (await find(key, more)).records.map((one) => one.address?.key);
  return { ...lab, store, find, keysOf };
}

describe("FindRecords", () => {
  it("finds an unfinished request by its bare Idempotency-Key, a UUID in any letter case", async () => {
    const { begin, keysOf } = await openRecords();
    const mixed = scoped("alice", UUID.replace("8e", "8E"));
    await begin({ key: mixed });
    await begin({ key: `order:${UUID}` });
    await begin({ key: scoped("alice", "Key") });
    for (const key of [UUID, UUID.toUpperCase()]) expect(await keysOf(key)).toEqual([mixed]);
    expect(await keysOf(UUID, { scope: "alice" })).toEqual([mixed]);
    for (const other of [{ scope: "bob" }, { operation: "refund" }, { exact: true }]) {
      expect(await keysOf(UUID, other)).toEqual([]);
    }
    expect([await keysOf("Key"), await keysOf("key")]).toEqual([[scoped("alice", "Key")], []]);
  });

  it("finds a finished record whose UUID is in the other letter case", async () => {
    const { run, keysOf } = await openRecords();
    await run({ key: UUID.toUpperCase() });
    await run({ key: scoped("alice", UUID) });
    expect(await keysOf(UUID)).toEqual([UUID.toUpperCase()]);
    expect(await keysOf(UUID.toUpperCase(), { scope: "alice" })).toContain(scoped("alice", UUID));
  });

  it("reports a search that stopped at its limit or at an unavailable shard", async () => {
    const { store, find } = await openRecords();
    expect((await find(UUID)).searchIncomplete).toBe(false);
    const list = vi.spyOn(store, "list").mockResolvedValue({ records: [], next: "more" });
    expect((await find(UUID)).searchIncomplete).toBe(true);
    expect(list).toHaveBeenCalledTimes(20);
    list.mockRejectedValue(new OncewardError("STORE_UNAVAILABLE", "down"));
    expect((await find(UUID)).searchIncomplete).toBe(true);
  });
});

onBothStores("FindRecords", (open) => {
  it("finds a parked or delivered event by its key or id, without its stream", async () => {
    const lab = await open({ topic: { order: "next" } });
    const { eventId } = await lab.enqueue(UUID, "s", 3);
    await lab.enqueue("first", "s", 1);
    await lab.settle({ parked: 1 });
    const find = (key: string, more: object = {}) =>
      lab.client().call("AdminService/FindRecords", { namespace: lab.namespace, key, ...more });
    const parked = { source: "orders", eventId, key: UUID, stream: "s", sequence: "3", openDeliveries: 1 };
    for (const found of [await find(UUID.toUpperCase()), await find(eventId), await find(UUID, { stream: "s" })]) {
      expect(found).toMatchObject({ events: [parked], searchIncomplete: false });
    }
    expect((await find("first")).events).toMatchObject([{ stream: "s", openDeliveries: 0 }]);
    expect((await find(UUID, { stream: "other" })).events).toEqual([]);
  });
});

it("onceward get shows the downstream key of an unknown record, and of a part", async () => {
  const { store, close } = await openEmbedded();
  onTestFinished(close);
  const { call, begin, at, address: sidecar, namespace } = await operatorOver(store);
  const [address, { attempt }] = [{ stream: "", ...at({ key: "k" }) }, await begin({ key: "k" })];
  await call("IdempotencyService/Renew", { address, fencingToken: attempt?.fencingToken, endLease: true });
  const get = async (...more: string[]) =>
    (await onceward(["get", "k", "-o", "charge", "-n", namespace, "--address", sidecar, ...more])).stdout;
  const [text, json] = await Promise.all([get(), get("--part", "card", "--json")]);
  expect(labels(text)["downstream key"]).toBe(downstreamKeyOf(address));
  expect(JSON.parse(json).downstreamKey).toBe(downstreamKeyOf(address, "card"));
}, 120_000);
