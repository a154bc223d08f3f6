import { describe, expect, it } from "vitest";
import { DAY, LEASE } from "../../support/commands.ts";
import { inOrder, operatorOver, WHO } from "../../support/operator.ts";
import type { Harness } from "../harness.ts";

// A "run" is one bulk action of an operator on many records. A stream has a "gap" when an event arrives before its
// predecessor.

type On = () => Pick<Harness, "store" | "advance">;

/** The operator's RPCs, from the client to the store. */
export function operatorCases(on: On): void {
  describe("ListAudit", () => audit(on));
  describe("ListStreams", () => streams(on));
  describe("FindRecords, GroupRecords and ListNamespaces", () => records(on));
}

function audit(on: On): void {
  it("lists every action that took effect, newest first, and no action that was rejected", async () => {
    const { namespace, call, at, fail, audit } = await operatorOver(on().store);
    const [address, stream] = [at({ key: "k" }), { namespace, stream: "s" }];
    const lease = { namespace, resource: "job" };
    const resolve = { address, resolution: "SUCCEEDED", result: { body: "ch_1" }, ...WHO } as const;
    const twice = async (act: () => Promise<unknown>) => [await act(), await act()];
    await fail(address);
    await call("AdminService/Resolve", { address, resolution: "RETRY", ...WHO });
    await twice(() => call("AdminService/Resolve", resolve));
    expect((await call("AdminService/ReadResult", { address, ...WHO })).record?.result?.body).toBe("ch_1");
    await twice(() => call("AdminService/Forget", { address, ...WHO }));
    expect((await call("AdminService/ReadResult", { address, ...WHO })).record).toBeUndefined();
    await twice(() => call("SequenceService/Reset", { ...stream, to: 4, ...WHO }));
    await twice(() => call("SequenceService/Skip", { ...stream, expectedLast: 4, to: 6, ...WHO }));
    await call("LeaseService/Acquire", lease);
    await twice(() => call("LeaseService/ForceRelease", { ...lease, ...WHO }));
    const { leaseId, fencingToken } = await call("LeaseService/Acquire", lease);
    await call("LeaseService/Release", { ...lease, leaseId, fencingToken });
    await call("LeaseService/ForceRelease", { ...lease, ...WHO });
    const record = { operation: "charge", key: "k" };
    const expected = [
      { action: "force_release", resource: "job" },
      { action: "skip", stream: "s", details: { from: "4", to: "6" } },
      { action: "reset", stream: "s", details: { to: "4" } },
      { action: "forget", ...record },
      { action: "read_result", ...record },
      { action: "resolve", ...record, details: { resolution: "succeeded" } },
      { action: "resolve", ...record, details: { resolution: "retry" } },
    ];
    const entries = (await audit()).filter((entry) => entry.namespace !== "*");
    expect(entries).toMatchObject(expected.map((one) => ({ ...one, ...WHO, namespace, outcome: "done" })));
  });

  it("lists a run either as one entry, also across pages, or as one entry per changed record", async () => {
    const { namespace, client, call, at, fail } = await operatorOver(on().store);
    const start = async (kind: string) => (await call("AdminService/StartRun", { namespace, kind, total: 2 })).runId;
    const [runId, killed] = [await start("ended"), await start("killed")];
    for (const key of ["a", "b", "c"]) await fail({ key });
    const resolve = { address: at({ key: "a" }), resolution: "RETRY" } as const;
    await call("AdminService/ApplyRun", { namespace, runId, changes: [{ resolve }] });
    await call("AdminService/ApplyRun", {
      namespace,
      runId: killed,
      changes: [{ forget: { address: at({ key: "b" }) } }],
    });
    await call("AdminService/Forget", { address: at({ key: "c" }) });
    for (const released of [1, 2]) await call("AdminService/EndRun", { namespace, runId, released, left: 1 });
    const list = async (filter: object) => {
      const names: string[] = [];
      let pageToken = "";
      do {
        const page = await call("AdminService/ListAudit", { namespace, pageSize: 1, pageToken, ...filter });
        const own = page.entries.filter((entry) => entry.namespace === namespace);
        names.push(...own.map(({ key, outcome, details }) => key || `${details.kind} ${outcome}`));
        pageToken = page.nextPageToken;
      } while (pageToken !== "");
      return names.sort();
    };
    expect(await list({})).toEqual(["a", "b", "c"]);
    expect(await list({ runs: "COLLAPSED" })).toEqual(["c", "ended stopped", "killed requested"]);
    expect(await list({ runs: "EXPANDED", runId })).toEqual(["a", "ended stopped"]);
    expect(await Array.fromAsync(client.admin.audit({ namespace, subject: "b" }))).toMatchObject([{ runId: killed }]);
    const runs = await Array.fromAsync(client.admin.audit({ namespace, action: "run", runId }));
    expect(runs).toMatchObject([{ details: { released: "1" } }]);
  });
}

function streams(on: On): void {
  it("lists a stream as blocked from its first gap until the missing event starts", async () => {
    const { begin, run, streams } = await operatorOver(on().store);
    await run({ stream: "s", key: "1" }, {}, inOrder(1));
    await begin({ stream: "s", key: "4" }, inOrder(4));
    await begin({ stream: "s", key: "3" }, inOrder(3));
    const blocked = { stream: "s", cause: "GAP", nextSequence: "2", sequence: "4", operation: "charge", key: "4" };
    expect(await streams()).toMatchObject([{ ...blocked, position: { found: true, last: "1" } }]);
    await begin({ stream: "s", key: "5" }, inOrder(5));
    expect(await streams()).toMatchObject([blocked]);
    const repeatable = { ...inOrder(2), lapsePolicy: "TAKE_OVER" } as const;
    await begin({ stream: "s", key: "2" }, repeatable);
    expect(await streams()).toEqual([]);
    await on().advance(LEASE);
    expect(await streams()).toMatchObject([blocked]);
    await run({ stream: "s", key: "2" }, {}, repeatable);
    expect(await streams()).toEqual([]);
  });

  describe.each([
    ["EXACT", 0, "IN_PROGRESS"],
    ["STRICT_NEXT", 1, "CONFLICT"],
  ] as const)("after a writer has crashed in %s", (mode, sequence, outcome) => {
    async function crashed() {
      const operator = await operatorOver(on().store, { env: { ONCEWARD_UNFINISHED_RETENTION: "1d" } });
      const write = async (key: string) =>
        (await operator.begin({ stream: "s", key }, inOrder(sequence, { mode }))).outcome;
      await write("crashed");
      expect([await write("second"), await operator.streams()]).toEqual([outcome, []]);
      await on().advance(LEASE);
      expect(await write("second")).toBe(outcome);
      const blocked = { stream: "s", cause: "RESERVED", nextSequence: "1", key: "second", position: { last: "0" } };
      expect(await operator.streams()).toMatchObject([blocked]);
      return { ...operator, write, address: operator.at({ stream: "s", key: "crashed" }) };
    }

    it.each([
      ["AdminService/Resolve", { resolution: "RETRY" }],
      ["AdminService/Forget", {}],
    ] as const)("lists the stream until %s frees it", async (rpc, fields) => {
      const { call, address, streams, write } = await crashed();
      await call(rpc, { address, ...fields, ...WHO });
      expect([await streams(), await write("second")]).toEqual([[], "STARTED"]);
    });

    it("lists the stream after the writer's record has expired, until a Reset", async () => {
      const { namespace, call, address, streams, write } = await crashed();
      await on().advance(2 * DAY);
      expect(await call("IdempotencyService/Get", { address })).toMatchObject({ found: false });
      expect([await write("second"), await streams()]).toMatchObject([outcome, [{ cause: "RESERVED" }]]);
      await call("SequenceService/Reset", { namespace, stream: "s", expectedLast: 0, to: 0, ...WHO });
      expect([await streams(), await write("second")]).toEqual([[], "STARTED"]);
    });
  });

  it("lists a stream that a failed event blocks, and deletes its index row after a Skip", async () => {
    const { namespace, call, begin, run, streams } = await operatorOver(on().store);
    await run({ stream: "blocks", key: "1" }, { kind: "FAILED" }, inOrder(1));
    await run({ stream: "skips", key: "1" }, { kind: "FAILED" }, inOrder(1, { onTerminalFailure: "SKIP" }));
    await run({ stream: "newest", key: "1" }, { kind: "FAILED" }, inOrder(1, { mode: "MONOTONIC" }));
    await begin({ stream: "blocks", key: "2" }, inOrder(2));
    expect(await streams()).toMatchObject([{ stream: "blocks", cause: "FAILED", sequence: "1", key: "1" }]);
    await call("SequenceService/Skip", { namespace, stream: "blocks", expectedLast: 0, to: 1, ...WHO });
    expect(await streams()).toEqual([]);
    const { indexes } = on().store;
    const parts = Array.from({ length: indexes.parts }, (_, n) =>
      indexes.read(`blocked:${namespace}`, n, { limit: 1 }),
    );
    expect((await Promise.all(parts)).flat()).toEqual([]);
  });
}

function records(on: On): void {
  it("return on one sidecar the records that were written through another sidecar", async () => {
    const [first, second] = [await operatorOver(on().store), await operatorOver(on().store)];
    const { namespace } = first;
    await first.run({ operation: "refund", key: "order-7" }, { result: { body: "secret" } });
    await first.fail({ key: "order-7" }, "timeout after 30s for ch_3Nx1");
    await first.fail({ key: "order-8" }, "timeout after 5s for ch_9Qa7");
    await first.begin({ key: "order-9" });
    await first.begin({ stream: "s", key: "2" }, inOrder(2));
    await first.deps.indexer.flush();
    await on().advance(LEASE);

    const found = await second.call("AdminService/FindRecords", { namespace, key: "order-7" });
    expect(found).toMatchObject({ operationsTried: ["", "charge", "refund"], streamsTried: [""] });
    expect(found.records).toMatchObject([
      { address: { operation: "charge" }, state: "RETRYABLE" },
      { address: { operation: "refund" }, state: "SUCCEEDED", result: { body: "", bodySize: "6" } },
    ]);

    const { groups } = await second.call("AdminService/GroupRecords", { namespace });
    expect(groups).toMatchObject([
      { errorPattern: "timeout after * for ch_*", count: "2", states: [{ state: "RETRYABLE", count: "2" }] },
      { errorPattern: "", count: "1", states: [{ state: "UNKNOWN" }], examples: [{ key: "order-9" }] },
    ]);
    const listed = await second.call("AdminService/ListRecords", { namespace, group: groups[0]?.id });
    expect(listed.records.map(({ address }) => address?.key).sort()).toEqual(["order-7", "order-8"]);

    const summary = async () =>
      (await second.call("AdminService/ListNamespaces", {})).namespaces.find((one) => one.namespace === namespace);
    await expect.poll(summary, { timeout: 60_000 }).toMatchObject({
      operations: ["charge", "refund"],
      blockedStreams: 1,
      unfinished: expect.arrayContaining([
        expect.objectContaining({ state: "UNKNOWN", count: "1", oldestAgeMs: `${LEASE}`, held: "1" }),
        { state: "RETRYABLE", count: "2", oldestAgeMs: `${LEASE}` },
      ]),
    });
  });
}
