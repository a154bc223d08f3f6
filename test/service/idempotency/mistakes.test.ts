import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { begin } from "../../../src/service/idempotency/begin.ts";
import { ASK_MS } from "../../../src/service/idempotency/mistakes.ts";
import { address, LEASE } from "../../support/commands.ts";
import { openReference } from "../../support/reference-store.ts";
import { beginCall, caller, serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

afterEach(() => vi.useRealTimers());

it.each([
  ["counts a retry that is no longer repeatable, once", "TAKE_OVER", false, 1],
  ["does not count it if `ask` resolves the record", "TAKE_OVER", true, 0],
  ["does not count the retry of a held record", "HOLD", false, 0],
] as const)("%s", async (_, lapsePolicy, isResolved, count) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const [harness, at] = [await openReference(), address()];
  const deps = serviceOver(harness.store);
  const { attempt } = await begin(deps, beginCall({ address: at, lapsePolicy, leaseMs: LEASE }), caller());
  await harness.advance(LEASE);
  for (const _ of [1, 2]) {
    expect((await begin(deps, beginCall({ address: at, lapsePolicy: "HOLD" }), caller())).outcome).toBe("UNRESOLVED");
  }
  if (isResolved) await subjectOf(harness, at).finish(BigInt(String(attempt?.fencingToken)) as never);
  await vi.advanceTimersByTimeAsync(ASK_MS);
  expect(deps.counters.notable("blocked_retry")).toBe(count);
});

it.each([
  ["user-7/undefined", 1],
  ["user-7_None_2", 1],
  ["null:user-7", 1],
  ["user-7/%!s(<nil>)", 1],
  ["user-7/[object Object]", 1],
  ["user-7/[object Promise]", 1],
  ["user-7/<shop.Order object at 0x7f3a5c1d2e50>", 1],
  ["user-7/[object 17]", 0],
  ["user-7/paid at 0x52908400", 0],
  ["user-7/annulled", 0],
  ["user-7/Nonesuch", 0],
])("logs for the replays of the key %s %i warnings, without the key", async (key, count) => {
  const harness = await openReference();
  const at = address({ key });
  const deps = serviceOver(harness.store);
  const warn = vi.spyOn(deps.logger, "warn");
  onTestFinished(() => warn.mockRestore());
  const { attempt } = await begin(deps, beginCall({ address: at }), caller());
  await subjectOf(harness, at).finish(BigInt(String(attempt?.fencingToken)) as never);
  expect(warn).not.toHaveBeenCalled();
  for (const _ of [1, 2]) expect((await begin(deps, beginCall({ address: at }), caller())).outcome).toBe("REPLAY");
  expect(warn).toHaveBeenCalledTimes(count);
  expect(JSON.stringify(warn.mock.calls)).not.toContain("user-7");
});
