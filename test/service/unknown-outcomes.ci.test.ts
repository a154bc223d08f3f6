/** An effect that may have happened stays visible, on every store. */
import { hash } from "node:crypto";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { type OnceAttempt, OncewardError, Retryable } from "../../clients/typescript/src/index.ts";
import { beginForCommand } from "../../src/cli/attempt/begin.ts";
import type { CallSidecar } from "../../src/cli/sidecar.ts";
import { locationOf } from "../../src/domain/address.ts";
import type { Harness } from "../conformance/harness.ts";
import { LEASE, MINUTE } from "../support/commands.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { breakable, unavailable } from "../support/interposed.ts";
import { operatorOver, WHO } from "../support/operator.ts";
import { openPostgres } from "../support/postgres-harness.ts";
import { openRedis } from "../support/redis-harness.ts";

const LOOKUP = { attemptId: "mine", resumeOnly: true };
const K = { key: "k" };

class S3ServiceException extends Error {}

describe.each<[string, () => Promise<Harness>]>([
  ["the embedded store", () => openEmbedded()],
  ["Redis", () => openRedis(1)],
  ["PostgreSQL", () => openPostgres({})],
])("on %s", (_, open) => {
  let harness: Harness;
  beforeAll(async () => {
    harness = await open();
    return () => harness.close();
  }, 3 * MINUTE);

  it.for([0, MINUTE])("resume_only returns its own attempt after %i ms, for Release", async (ms) => {
    const { begin, call, at } = await operatorOver(harness.store);
    const fencingToken = (await begin(K, { attemptId: "mine" })).attempt?.fencingToken;
    await harness.advance(ms);
    expect(await begin(K, LOOKUP)).toMatchObject({ outcome: "UNRESOLVED", ownAttempt: true, record: { fencingToken } });
    expect(await call("IdempotencyService/Release", { address: at(K), fencingToken })).toEqual({ outcome: "RELEASED" });
    expect((await begin(K, LOOKUP)).ownAttempt).toBe(false);
  });

  it("resume_only changes no other record, reveals no token, and counts no Begin", async () => {
    const { namespace, begin, fail, run, call, at } = await operatorOver(harness.store);
    await begin({ key: "lapsed" });
    await fail({ key: "retryable" });
    await run({ key: "finished" }, {}, { attemptId: "mine" });
    await harness.advance(MINUTE);
    await begin({ key: "live" });
    const keys = ["absent", "lapsed", "retryable", "finished", "live"];
    const read = async () => ({
      records: await Promise.all(keys.map((key) => call("IdempotencyService/Get", { address: at({ key }) }))),
      begins: (await call("AdminService/GetStats", {})).namespaces
        .find((one) => one.namespace === namespace)
        ?.outcomes.filter(({ rpc }) => rpc === "Begin"),
    });
    const before = await read();
    for (const key of keys) {
      const { outcome, ownAttempt, attempt, record } = await begin({ key }, { ...LOOKUP, maxAttempts: 1 });
      expect({ outcome, ownAttempt, attempt, record }).toEqual({ outcome: "UNRESOLVED", ownAttempt: false });
    }
    expect(await read()).toEqual(before);
  });

  it("resume_only shares a batch with other Begins, and needs an attempt id", async () => {
    const { call, at } = await operatorOver(harness.store);
    const address = at(K);
    const { items } = await call("IdempotencyService/BeginBatch", {
      items: [
        { address: at({ key: "absent" }), ...LOOKUP },
        { address, attemptId: "mine" },
        { address, resumeOnly: true },
        { address, ...LOOKUP },
        { address },
      ],
    });
    expect(items).toMatchObject([
      { response: { outcome: "UNRESOLVED", ownAttempt: false } },
      { response: { outcome: "STARTED" } },
      { error: { message: expect.stringContaining("is required with resume_only") } },
      { response: { ownAttempt: true } },
      { response: { outcome: "IN_PROGRESS" } },
    ]);
  });

  it("resume_only never fails open", async () => {
    const { store, broken } = breakable(harness.store);
    const { begin } = await operatorOver(store, {
      env: { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" },
    });
    broken.fault = unavailable();
    expect((await begin(K)).attempt?.unguarded).toBe(true);
    await expect(begin(K, LOOKUP)).rejects.toMatchObject({ reason: "STORE_UNAVAILABLE" });
  });

  it("the cleanup of onceward run leaves another lapsed attempt to complete", async () => {
    const { begin, call, at } = await operatorOver(harness.store);
    const address = { stream: "", ...at(K) };
    const fencingToken = (await begin(K)).attempt?.fencingToken;
    await harness.advance(MINUTE);
    const interruption = new AbortController();
    const { signal } = interruption;
    let later = 0;
    const interrupted: CallSidecar = (rpc, request) => {
      if (signal.aborted) return call(rpc, request).finally(() => later++);
      interruption.abort();
      return Promise.reject(new OncewardError("CANCELLED", "interrupted"));
    };
    const request = { address, attemptId: "mine" };
    const begun = await beginForCommand({ call: interrupted, request, timeoutMs: MINUTE, signal });
    expect({ ...begun, later }).toMatchObject({ kind: "unanswered", mayBeLeft: false, later: 1 });
    const completion = await call("IdempotencyService/Complete", { address, fencingToken, kind: "SUCCEEDED" });
    expect(completion.outcome).toBe("STORED");
  });

  it("a record with an earlier unknown outcome gets its own group, and the others keep their ids", async () => {
    const { namespace, client, begin, call } = await operatorOver(harness.store);
    const throwIn = async (key: string, error: Error) => {
      const effect = () => harness.advance(1).then(() => Promise.reject(error));
      await expect(client.once("charge", key, effect, { namespace, repeatable: true })).rejects.toThrow(error);
    };
    for (const key of ["paid", "paid-dead", "paid-thrown", "paid-crashed"]) await throwIn(key, new Error("timeout"));
    for (const key of ["paid", "paid-dead", "unpaid"]) await throwIn(key, new Retryable("connection refused"));
    for (const key of ["paid-thrown", "thrown"]) await throwIn(key, new S3ServiceException("card 4242"));
    for (const key of ["paid-crashed", "crashed"]) await begin({ key }, { lapsePolicy: "TAKE_OVER" });
    await begin({ key: "paid-dead" }, { maxAttempts: 1 });
    await harness.advance(MINUTE);
    const { groups } = await call("AdminService/GroupRecords", { namespace });
    const described = groups.map(async ({ id, errorPattern, maybeExecuted }) => {
      const { records } = await call("AdminService/ListRecords", { namespace, group: id });
      for (const record of records) expect(record.maybeExecuted).toBe(record.address?.key.startsWith("paid"));
      expect(hash("sha256", JSON.stringify(["charge", errorPattern])).startsWith(id)).toBe(!maybeExecuted);
      return [errorPattern, maybeExecuted, ...records.map(({ address }) => address?.key).sort()];
    });
    expect((await Promise.all(described)).sort()).toEqual([
      ["", false, "crashed", "paid-crashed"],
      ["connection refused", false, "unpaid"],
      ["connection refused", true, "paid", "paid-dead"],
      ["effect failed with S3ServiceException", false, "thrown"],
      ["effect failed with S3ServiceException", true, "paid-thrown"],
    ]);
  });

  it.for(["", "charged"])("an exception in once keeps the lease's end, and the checkpoint %j", async (checkpoint) => {
    const { namespace, client, call, at } = await operatorOver(harness.store);
    const effect = async (attempt: OnceAttempt) => {
      if (checkpoint !== "") await attempt.checkpoint(checkpoint);
      await harness.advance(LEASE);
      throw new TypeError("card 4242");
    };
    await expect(client.once("charge", "k", effect, { namespace, leaseMs: 10 * MINUTE })).rejects.toThrow(TypeError);
    const record = (await call("IdempotencyService/Get", { address: at(K) })).record!;
    expect(Date.parse(record.leaseUntil!) - Date.parse(record.createdAt!)).toBe(10 * MINUTE);
    expect(record.checkpoint?.name).toBe(checkpoint || "onceward:cause effect failed with TypeError");
  });

  it("every success after a record has failed is logged and counted, and no other late completion", async () => {
    const warn = vi.fn();
    const logger = { debug: vi.fn(), info: vi.fn(), error: vi.fn(), warn };
    const { begin, call, at, deps } = await operatorOver(harness.store, { logger });
    for (const [key, resolution, kind] of [
      ["paid", "FAILED", "SUCCEEDED"],
      ["taken over", "FAILED", "SUCCEEDED"],
      ["unpaid", "FAILED", "RETRYABLE"],
      ["differs", "SUCCEEDED", "SUCCEEDED"],
    ] as const) {
      const fencingToken = (await begin({ key })).attempt?.fencingToken;
      await harness.advance(MINUTE);
      if (key === "taken over") await begin({ key }).then(() => harness.advance(MINUTE));
      await call("AdminService/Resolve", { address: at({ key }), resolution, ...WHO });
      await call("IdempotencyService/Complete", { address: at({ key }), fencingToken, kind, result: { body: "r" } });
    }
    const logged = warn.mock.calls.filter(([, text]) => /finished as failed/.test(text)).map(([{ record }]) => record);
    expect(logged).toEqual(["paid", "taken over"].map((key) => locationOf({ stream: "", ...at({ key }) }).id));
    expect(deps.counters.notable("success_after_failure")).toBe(2);
  });
});
