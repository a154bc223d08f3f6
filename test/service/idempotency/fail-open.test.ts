import { describe, expect, it } from "vitest";
import { ERRORS, type ErrorCode, OncewardError } from "../../../src/base/errors.ts";
import type { RecordAddress } from "../../../src/domain/address.ts";
import type { ServiceDeps } from "../../../src/service/context.ts";
import { begin } from "../../../src/service/idempotency/begin.ts";
import { checkpoint } from "../../../src/service/idempotency/checkpoint.ts";
import { complete } from "../../../src/service/idempotency/complete.ts";
import { get } from "../../../src/service/idempotency/get.ts";
import { release } from "../../../src/service/idempotency/release.ts";
import { renew } from "../../../src/service/idempotency/renew.ts";
import { address, freshNamespace } from "../../support/commands.ts";
import { breakable, unavailable } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { beginCall, caller, completeCall, received, serviceOver } from "../../support/service.ts";

const OPEN = freshNamespace();

/** Renew, Checkpoint and Release by whoever holds that token. */
function heldCalls(deps: ServiceDeps, at: RecordAddress, fencingToken: number) {
  const held = { address: at, fencingToken };
  return [
    renew(deps, received("IdempotencyService", "Renew", held)),
    checkpoint(deps, received("IdempotencyService", "Checkpoint", { ...held, name: "half" })),
    release(deps, received("IdempotencyService", "Release", held)),
  ];
}

function read(deps: ServiceDeps, at: RecordAddress) {
  return get(deps, received("IdempotencyService", "Get", { address: at }), caller());
}

/** A service of which one namespace fails open, over a store that gives no answers. */
async function downService(fault: OncewardError = unavailable()) {
  const { store } = await openReference();
  const faulty = breakable(store);
  faulty.broken.fault = fault;
  const logged: unknown[] = [];
  const note = (given: unknown) => void logged.push(given);
  const logger = { debug: note, info: note, warn: note, error: note };
  const deps = serviceOver(faulty.store, {
    namespaces: { [OPEN]: { fail_open: true, lapse_policy: "take_over" } },
    logger,
  });
  return { deps, store, broken: faulty.broken, logged };
}

describe("a Begin in a namespace that fails open", () => {
  it("runs unguarded under the default lapse policy only if it sets TAKE_OVER", async () => {
    const { deps: down } = await downService();
    const deps = serviceOver(down.store, { namespaces: { [OPEN]: { fail_open: true } } });
    const at = address({ namespace: OPEN });
    await expect(begin(deps, beginCall({ address: at }), caller())).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
    });
    const repeatable = await begin(deps, beginCall({ address: at, lapsePolicy: "TAKE_OVER" }), caller());
    expect(repeatable.attempt).toMatchObject({ unguarded: true });
  });

  it("runs unguarded while the store gives no answer, and that is counted and logged", async () => {
    const { deps, logged } = await downService();
    const at = address({ namespace: OPEN });
    const answer = await begin(deps, beginCall({ address: at, attemptId: "mine" }), caller());
    const attempt = { number: 1, attemptId: "mine", unguarded: true };
    expect(answer).toEqual({ outcome: "STARTED", attempt, sidecarVersion: expect.any(String) });
    expect([...deps.counters.calls()]).toEqual([{ namespace: OPEN, call: "Begin", outcome: "started", count: 1 }]);
    expect(deps.counters.notable("unguarded_start")).toBe(1);
    expect(logged).toHaveLength(1);
    expect(JSON.stringify(logged)).not.toContain(at.key);
  });

  it("is given an attempt id where it has none", async () => {
    const { deps } = await downService();
    const call = beginCall({ address: address({ namespace: OPEN }), attemptId: "" });
    const { attempt } = await begin(deps, call, caller());
    expect(attempt).toMatchObject({ unguarded: true, attemptId: expect.stringMatching(/./) });
  });

  it("runs unguarded when it would have waited, too", async () => {
    const { deps } = await downService();
    const call = beginCall({ address: address({ namespace: OPEN }), waitMs: 1000 });
    expect((await begin(deps, call, caller())).attempt).toMatchObject({ unguarded: true });
    expect(deps.waiting.waiting).toBe(0);
  });

  it("does not run beside an attempt it was told of when the store falls silent while it waits", async () => {
    const { deps, store, broken } = await downService();
    broken.fault = undefined;
    const at = address({ namespace: OPEN });
    await begin(deps, beginCall({ address: at }), caller());
    const watched = new Promise<void>((resolve) => {
      const { watch } = store;
      store.watch = (...given) => {
        setImmediate(resolve);
        return watch.apply(store, given);
      };
    });
    const waiting = begin(deps, beginCall({ address: at, attemptId: "other", waitMs: 30_000 }), caller());
    await watched;
    broken.fault = unavailable();
    await expect(waiting).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  });

  it("never runs unguarded under HOLD", async () => {
    const { deps } = await downService();
    const call = beginCall({ address: address({ namespace: OPEN }), lapsePolicy: "HOLD" });
    await expect(begin(deps, call, caller())).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  });

  const others = (Object.keys(ERRORS) as ErrorCode[]).filter((code) => code !== "STORE_UNAVAILABLE");
  it.each(others)("never runs unguarded on %s, which is no silence of the store", async (code) => {
    const { deps } = await downService(new OncewardError(code, "another fault"));
    const call = beginCall({ address: address({ namespace: OPEN }) });
    await expect(begin(deps, call, caller())).rejects.toMatchObject({ code });
  });

  it("is guarded again as soon as the store answers", async () => {
    const { deps, broken } = await downService();
    broken.fault = undefined;
    const call = beginCall({ address: address({ namespace: OPEN }) });
    const { attempt } = await begin(deps, call, caller());
    expect(Number(attempt?.fencingToken)).toBeGreaterThan(0);
  });
});

describe("a namespace that fails closed", () => {
  it("gets no unguarded run, whatever others are granted", async () => {
    const { deps } = await downService();
    const call = beginCall({ address: address() });
    await expect(begin(deps, call, caller())).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", shard: "main" });
    expect([...deps.counters.calls()]).toEqual([]);
  });
});

describe("the other calls in a namespace that fails open", () => {
  it("fail as elsewhere while the store gives no answer", async () => {
    const { deps } = await downService();
    const at = address({ namespace: OPEN });
    const calls = [complete(deps, completeCall(7n, { address: at })), ...heldCalls(deps, at, 7), read(deps, at)];
    const codes = (await Promise.allSettled(calls)).map((call) =>
      call.status === "rejected" ? call.reason.code : call,
    );
    expect(codes).toEqual(Array.from(calls, () => "STORE_UNAVAILABLE"));
  });

  it("answer NOT_FOUND to token 0, without asking the store and without writing", async () => {
    const { deps, store } = await downService();
    const at = address({ namespace: OPEN });
    const answers = [complete(deps, completeCall(0n, { address: at })), ...heldCalls(deps, at, 0)];
    expect((await Promise.all(answers)).map(({ outcome }) => outcome)).toEqual(answers.map(() => "NOT_FOUND"));
    expect(store.recordAt(at)).toBeUndefined();
  });
});
