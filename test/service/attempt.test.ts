import { once } from "node:events";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { BeginRequest } from "../../src/api/gen/onceward/v1/BeginRequest.ts";
import type { CompleteRequest } from "../../src/api/gen/onceward/v1/CompleteRequest.ts";
import { type AttemptRequest, beginAttempt } from "../../src/service/attempt.ts";
import { begin } from "../../src/service/idempotency/begin.ts";
import { complete } from "../../src/service/idempotency/complete.ts";
import { address, forgetCommand, HOUR } from "../support/commands.ts";
import { breakable, unavailable } from "../support/interposed.ts";
import { openReference } from "../support/reference-store.ts";
import { beginCall, caller, completeCall, serviceOver } from "../support/service.ts";

const RESULT = { body: Buffer.from("new"), contentType: "", metadata: {} };
const payload = (text: string) => beginCall({ fingerprint: { payload: Buffer.from(text) } }).fingerprint;
const next = (sequence: number) => beginCall({ ordering: { mode: "STRICT_NEXT", sequence } }).ordering;

async function setUp(stream = "") {
  const { store, advance } = await openReference();
  const { store: faulty, broken } = breakable(store);
  const deps = serviceOver(faulty, { namespaces: { shop: { fail_open: true } } });
  const oldAddress = address({ stream });
  /** Begins as an earlier build did, and returns the function that completes the attempt. */
  async function beginOld(parts: BeginRequest = {}) {
    const request = beginCall({ address: oldAddress, fingerprint: payload("a"), ...parts });
    const token = String((await begin(deps, request, caller())).attempt?.fencingToken);
    return (end: CompleteRequest = {}) => complete(deps, completeCall(token, { address: request.address, ...end }));
  }
  async function beginNew(parts: Partial<AttemptRequest> = {}) {
    const moved = { address: { ...oldAddress, namespace: "shop" }, oldAddress, fingerprint: payload("a") };
    const result = await beginAttempt(
      deps,
      { ...moved, lapsePolicy: "TAKE_OVER", waitMs: 0, leaseMs: 0, ...parts },
      caller(),
    );
    if ("error" in result) throw new Error(result.error.message);
    onTestFinished(() => result.attempt?.release());
    return { ...result.response, attempt: result.attempt };
  }
  return { deps, store, advance, broken, oldAddress, beginOld, beginNew };
}

describe("an attempt with an old address", () => {
  it("waits for the old attempt and replays its result", async () => {
    const { deps, beginOld, beginNew } = await setUp();
    const finish = await beginOld();
    expect((await beginNew()).outcome).toBe("IN_PROGRESS");
    const waiting = beginNew({ waitMs: 30_000 });
    await expect.poll(() => deps.waiting.waiting, { timeout: 20_000 }).toBe(1);
    await finish();
    const { outcome, record } = await waiting;
    expect([outcome, String(record?.result?.body)]).toEqual(["REPLAY", "done"]);
  });

  it.each([
    ["HOLD", "TAKE_OVER", "UNRESOLVED", undefined],
    ["TAKE_OVER", "HOLD", "UNRESOLVED", undefined],
    ["TAKE_OVER", "TAKE_OVER", "STARTED", 2],
  ] as const)("after a lapse under %s, a Begin with %s is %s", async (before, lapsePolicy, outcome, number) => {
    const { advance, beginOld, beginNew } = await setUp();
    await beginOld({ lapsePolicy: before });
    await advance(HOUR);
    const begun = await beginNew({ lapsePolicy });
    expect([begun.outcome, begun.attempt?.number]).toEqual([outcome, number]);
  });

  it("counts failed old attempts and leaves the old record unchanged", async () => {
    const { store, oldAddress, beginOld, beginNew } = await setUp();
    await (await beginOld())({ kind: "RETRYABLE" });
    const before = store.recordAt(oldAddress);
    const { attempt } = await beginNew();
    expect(attempt?.number).toBe(2);
    await attempt?.succeed(RESULT);
    expect((await beginNew()).outcome).toBe("REPLAY");
    expect(store.recordAt(oldAddress)).toEqual(before);
  });

  it.each([
    ["another fingerprint", { fingerprint: payload("b") }],
    ["no owner", { owner: "" }],
    ["the owner mark", { owner: "pod-1/proxy" }],
  ])("ignores a record with %s", async (_, parts) => {
    const { beginOld, beginNew } = await setUp();
    await (await beginOld(parts))();
    expect((await beginNew()).attempt?.number).toBe(1);
  });

  it("ignores the record and the stream of a service that still uses the old address", async () => {
    const { oldAddress, beginNew } = await setUp("orders");
    const other = await beginNew({ address: oldAddress, oldAddress: undefined, ordering: next(1) });
    expect(await other.attempt?.succeed(RESULT)).toBe(true);
    expect((await beginNew({ ordering: next(1) })).attempt?.number).toBe(1);
  });

  it("continues the old stream once its running attempt has ended", async () => {
    const { beginOld, beginNew } = await setUp("orders");
    const finish = await beginOld({ address: address({ stream: "orders" }), ordering: next(1) });
    expect((await beginNew({ ordering: next(2) })).outcome).toBe("IN_PROGRESS");
    await finish();
    expect((await beginNew({ ordering: next(1) })).outcome).toBe("STALE");
    expect((await beginNew({ ordering: next(2) })).outcome).toBe("STARTED");
  });

  it("follows fail_open when the old address cannot be read", async () => {
    const { broken, beginNew } = await setUp();
    broken.fault = unavailable();
    const { outcome, attempt } = await beginNew();
    expect([outcome, attempt?.token]).toEqual(["STARTED", undefined]);
  });
});

it("the cleanup of a failed Begin releases its own attempt, and leaves another one that has lapsed", async () => {
  const { store, advance, oldAddress, beginOld, beginNew } = await setUp();
  const finish = await beginOld();
  await advance(HOUR);
  const own = address();
  const execute = store.begin.bind(store);
  const begins = vi.spyOn(store, "begin");
  for (const at of [oldAddress, own]) {
    begins.mockImplementationOnce(async (_, command) => {
      if (at === own) await execute(at, command);
      throw unavailable();
    });
    await expect(beginNew({ address: at, oldAddress: undefined, queued: { maxAttempts: 0 } })).rejects.toThrow("store");
  }
  await expect.poll(() => store.recordAt(own)).toMatchObject({ endedBy: "released" });
  expect((await finish()).outcome).toBe("STORED");
});

describe("an attempt's signal", () => {
  it("aborts when the lease is lost", async () => {
    const { store, oldAddress, beginNew } = await setUp();
    const { attempt } = await beginNew({ address: oldAddress, oldAddress: undefined, leaseMs: 100 });
    if (attempt === undefined) throw new Error("the attempt did not start");
    await Promise.all([once(attempt.signal, "abort"), store.forget(oldAddress, forgetCommand())]);
    expect(attempt.signal.reason.message).toBe("the lease was lost (FENCED)");
  });
});
