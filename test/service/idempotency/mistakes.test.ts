import { afterEach, expect, it, vi } from "vitest";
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
