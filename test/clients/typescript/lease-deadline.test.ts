import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { acquire } from "../../../clients/typescript/src/acquire.ts";
import type { CallRpc } from "../../../clients/typescript/src/rpc.ts";

const TTL_MS = 30_000;
/** Less than a renewal's timeout, and more than the margin by which the signal precedes the deadline. */
const DELAY_MS = 5000;

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

it.each([
  ["Acquire", 1],
  ["Renew", 2],
])("a lease is lost before it expires in the store, if the response to %s was slow", async (_rpc, responses) => {
  let expiresAt = 0;
  let calls = 0;
  const call = async () => {
    if (++calls > responses) throw new Error("the sidecar is gone");
    expiresAt = performance.now() + TTL_MS;
    await new Promise((resolve) => setTimeout(resolve, DELAY_MS));
    return { outcome: calls === 1 ? "ACQUIRED" : "RENEWED", validityMs: String(TTL_MS), fencingToken: "1" };
  };
  const acquiring = acquire(call as unknown as CallRpc, { resource: "job" }, { ttlMs: TTL_MS });
  await vi.advanceTimersByTimeAsync(DELAY_MS);
  const outcome = await acquiring;
  if (outcome.kind !== "acquired") throw new Error(`expected acquired, got ${outcome.kind}`);
  const { lease } = outcome;
  let lostAt = Number.POSITIVE_INFINITY;
  lease.signal.addEventListener("abort", () => {
    lostAt = performance.now();
  });
  await vi.advanceTimersByTimeAsync(3 * TTL_MS);
  expect(calls).toBeGreaterThan(responses);
  expect(lease.validUntil).toBe(expiresAt);
  expect(lostAt).toBeLessThan(expiresAt);
});
