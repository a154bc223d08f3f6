import { describe, expect, it, vi } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { DAY, LEASE } from "../../support/commands.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import { openReference } from "../../support/reference-store.ts";
import { subjectOf } from "../../support/subject.ts";

async function open() {
  const harness = await openReference();
  return { harness, ...(await operatorOver(harness.store)) };
}

describe("the filters of ListRecords", () => {
  it("select by operation, also the empty one, and by error text in any case", async () => {
    const { namespace, client, fail } = await open();
    await fail({ key: "a" }, "Gateway Timeout");
    await fail({ key: "b", operation: "" }, "timeout");
    await fail({ key: "c" }, "declined");
    const keys = async (filter: object) =>
      (await Array.fromAsync(client.admin.list({ namespace, ...filter }))).map(({ address }) => address.key).sort();
    expect(await keys({ operation: "charge" })).toEqual(["a", "c"]);
    expect(await keys({ operation: "" })).toEqual(["b"]);
    expect(await keys({ errorContains: "TIMEOUT" })).toEqual(["a", "b"]);
    expect(await keys({ operation: "charge", errorContains: "timeout" })).toEqual(["a"]);
    await expect(keys({ group: "timeout" })).rejects.toMatchObject({ violations: [{ field: "group" }] });
  });
});

describe("GroupRecords", () => {
  it("ends a page at many groups, and the client adds the pages up", async () => {
    const { harness, namespace, client, call } = await open();
    const letters = (n: number) => n.toString().replace(/\d/g, (digit) => "klmnopqrst"[Number(digit)] ?? "");
    for (let n = 0; n < 1200; n++) {
      const one = subjectOf(harness, { namespace });
      await one.fail((await one.start()).record.token, { error: n % 3 === 0 ? `timeout ${n}` : letters(n) });
      await harness.advance(1);
    }
    expect((await call("AdminService/GroupRecords", { namespace })).nextPageToken).not.toBe("");
    const [largest, ...others] = await client.admin.groups({ namespace });
    expect(largest).toMatchObject({ errorPattern: "timeout *", count: 400, states: [{ count: 400 }] });
    expect([largest?.examples.length, Number(largest?.lastAt) - Number(largest?.firstAt)]).toEqual([3, 1197]);
    expect(others).toHaveLength(800);
  });
});

describe("FindRecords", () => {
  it("finds a record in a stream only with the stream, and says what it tried", async () => {
    const { namespace, client, run } = await open();
    await run({ key: "k", stream: "s" });
    const tried = { operationsTried: ["", "charge"], streamsTried: [""], operationsIncomplete: false };
    expect(await client.admin.find("k", { namespace })).toMatchObject({ records: [], ...tried });
    const found = await client.admin.find("k", { namespace, stream: "s" });
    expect(found).toMatchObject({ records: [{ state: "succeeded" }], streamsTried: ["", "s"] });
  });

  it("says when there are too many operations, and then tries the one it is given", async () => {
    const { namespace, client, begin } = await open();
    for (let n = 0; n <= 256; n++) await begin({ operation: `op-${n}`, key: `k${n}` });
    const exact = await client.admin.find("k256", { namespace, exact: true });
    expect(exact).toMatchObject({ records: [], operationsIncomplete: true });
    expect((await client.admin.find("k256", { namespace, operation: "op-256" })).records).toHaveLength(1);
  });
});

describe("ListNamespaces", () => {
  it("reads nothing while its counts are recent, and counts again on request", async () => {
    const { harness, namespace, client, fail, deps } = await open();
    vi.spyOn(deps.clock, "now").mockReturnValue(deps.clock.now());
    const count = async (recount: boolean) =>
      (await client.admin.namespaces({ recount })).map((one) => [one.namespace, one.unfinished[0]?.count]);
    await fail({ key: "a" });
    await expect.poll(() => count(false)).toEqual([[namespace, 1]]);
    await fail({ key: "b" });
    const census = vi.spyOn(harness.store, "census");
    expect(await count(false)).toEqual([[namespace, 1]]);
    expect(census).not.toHaveBeenCalled();
    await expect.poll(() => count(true)).toEqual([[namespace, 2]]);
    vi.restoreAllMocks();
  });

  it("uses the census job's numbers for a large namespace instead of counting it too", async () => {
    const { harness, namespace, client, begin, deps } = await open();
    await begin({ key: "k" });
    const counted = new Map([["unknown", { records: 100_000, oldest: durationMs(5) }] as const]);
    const at = deps.clock.now();
    vi.spyOn(deps.census, "latest").mockImplementation((name) => (name === namespace ? { counted, at } : undefined));
    const census = vi.spyOn(harness.store, "census");
    expect((await client.admin.namespaces()).at(-1)).toMatchObject({ unfinished: [{ count: 100_000 }] });
    expect(census).not.toHaveBeenCalledWith(expect.objectContaining({ namespace }));
  });

  it("has the default namespace if an older build left records there", async () => {
    const { harness, client, begin } = await open();
    await begin({ key: "k" });
    await subjectOf(harness).start();
    const names = (await client.admin.namespaces()).map(({ namespace }) => namespace);
    expect(names).toContain("default");
  });
});

describe("a bulk action's Resolve", () => {
  it("is fenced by a later change, and keeps the longer tombstone", async () => {
    const { harness, call, at, begin } = await open();
    const address = at({ key: "k" });
    await begin(address);
    await harness.advance(LEASE);
    const read = async () => (await call("IdempotencyService/Get", { address })).record;
    const seenUpdatedAtMs = Date.parse((await read())?.updatedAt ?? "");
    const request = {
      address,
      resolution: "FAILED",
      tombstoneRetentionMs: DAY,
      tombstoneAtLeast: true,
      ...WHO,
    } as const;
    const resolve = async (seen: number) =>
      (await call("AdminService/Resolve", { ...request, seenUpdatedAtMs: seen })).outcome;
    expect([await resolve(seenUpdatedAtMs - 1), await resolve(seenUpdatedAtMs)]).toEqual(["FENCED", "RESOLVED"]);
    const { finishedAt = "", expiresAt = "" } = (await read()) ?? {};
    expect(Date.parse(expiresAt) - Date.parse(finishedAt)).toBe(7 * DAY);
  });
});
