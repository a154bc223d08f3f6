import { describe, expect, it, vi } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import { errorOf } from "../../src/cli/bulk/steps.ts";
import {
  type Change,
  filterDetails,
  listAll,
  onlyIfUnchanged,
  runChanges,
  type Seen,
  type Watch,
} from "../../src/reconcile/bulk.ts";
import { previewOf } from "../../src/reconcile/preview.ts";
import { operatorOver, WHO } from "../support/operator.ts";
import { openReference } from "../support/reference-store.ts";
import { times } from "../support/times.ts";

const retry = (target: Seen): Change => ({ resolve: { ...onlyIfUnchanged(target), resolution: "RETRY" } });

/** A sidecar with `count` retryable records. */
async function withRecords(count: number) {
  const { store } = await openReference(Date.now() * 1000);
  const operator = await operatorOver(store);
  const { namespace, call, fail } = operator;
  await times(count, (n) => fail({ key: `k${n}` }));
  const targets = await listAll((pageToken) => call("AdminService/ListRecords", { namespace, pageToken }));
  const description = { kind: "reconcile", namespace, ...WHO, details: { file: "a.csv" } };
  const apply = (changeOf: (target: Seen) => Change, watch: Watch = {}) =>
    runChanges({ call, errorOf }, description, targets, changeOf, watch);
  return { ...operator, store, targets, apply };
}

describe("listAll", () => {
  it("lists a record once that two pages have", async () => {
    const page = async (token: string) => ({
      records: [{ address: { key: "a" }, fencingToken: token || "1" }],
      nextPageToken: token === "" ? "2" : "",
    });
    expect(await listAll(page)).toMatchObject([{ fencingToken: "2" }]);
  });

  it("gives the later of the last change and the end of the lease as activeUntil", async () => {
    const [createdAt, updatedAt, later] = ["2026-01-01T10:00:00Z", "2026-01-01T11:00:00Z", "2026-01-01T11:00:00.500Z"];
    const records = [later, createdAt, undefined].map((leaseUntil, n) => ({
      ...{ address: { key: `k${n}` }, createdAt, updatedAt, leaseUntil },
    }));
    expect(await listAll(async () => ({ records }))).toMatchObject(
      [later, updatedAt, updatedAt].map((activeUntil) => ({ createdAt, activeUntil })),
    );
  });
});

describe("previewOf", () => {
  it("leaves out the inbox's records", async () => {
    const records = ["charge", "orders#a"].map((operation) => ({ address: { operation }, state: "UNKNOWN" }));
    const listed = await listAll(async () => ({ records }));
    expect(previewOf(listed, { operation: undefined, queues: [{ source: "orders", target: "a" }] })).toMatchObject({
      targets: [{ address: { operation: "charge" } }],
      unknown: 1,
    });
  });
});

describe("a run", () => {
  it("mixes resolutions in order, and has one audit entry with the counts", async () => {
    const { targets, apply, audit, call } = await withRecords(4);
    await call("AdminService/Forget", { address: targets[3]?.address });
    const tally = await apply((target) =>
      target === targets[0]
        ? { resolve: { ...onlyIfUnchanged(target), resolution: "SUCCEEDED", reason: "row 2" } }
        : retry(target),
    );
    const { runId } = tally;
    expect(tally).toEqual({ runId, done: targets.slice(0, 3), skipped: targets.slice(3), tooOld: [], left: 0 });
    const details = { kind: "reconcile", file: "a.csv", total: "4", succeeded: "1", released: "2", skipped: "1" };
    expect(await audit({ runs: "COLLAPSED", runId })).toMatchObject([
      { action: "run", outcome: "done", ...WHO, details },
    ]);
    expect((await audit({ runId })).map(({ key, reason }) => [key, reason]).reverse()).toEqual(
      targets.slice(0, 3).map(({ address }, n) => [address.key, n === 0 ? "row 2" : WHO.reason]),
    );
  });

  it("ends after the batch in flight when it is stopped", async () => {
    const { apply, audit } = await withRecords(260);
    const stop = new AbortController();
    const { done, left } = await apply(retry, { signal: stop.signal, onProgress: () => stop.abort() });
    expect([done.length, left]).toEqual([250, 10]);
    expect(await audit({ runs: "COLLAPSED" })).toMatchObject([{ outcome: "stopped", details: { left: "10" } }]);
  });

  it("sends no further batch after a change has failed", async () => {
    const { apply, store } = await withRecords(260);
    vi.spyOn(store, "resolve").mockRejectedValueOnce(new OncewardError("STORE_UNAVAILABLE", "the store is down"));
    const { done, left, error } = await apply(retry);
    expect([done.length, left, error]).toMatchObject([249, 11, { code: "UNAVAILABLE", reason: "STORE_UNAVAILABLE" }]);
  });

  it("splits large results over several messages", async () => {
    const { apply } = await withRecords(24);
    const result = { body: new Uint8Array(200_000) };
    const tally = await apply((target) => ({ resolve: { ...onlyIfUnchanged(target), resolution: "FAILED", result } }));
    expect([tally.done.length, tally.error]).toEqual([24, undefined]);
  });
});

describe("the details of a bulk run", () => {
  it("have the exact times of its filter", () => {
    const second = Date.parse("2026-11-30T00:00Z");
    expect(filterDetails({ startedAfterMs: second + 250, startedBeforeMs: second + 1000 })).toEqual({
      started_after: "2026-11-30T00:00:00.250Z",
      started_before: "2026-11-30T00:00:01Z",
    });
  });
});
