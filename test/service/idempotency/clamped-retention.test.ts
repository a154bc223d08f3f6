import { expect, it } from "vitest";
import { openLab } from "../inbox/lab.ts";

const DAY = 86_400_000;

it("serves a client's retention that is out of range, and logs it once per namespace and field", async () => {
  const lab = await openLab({ topic: null });
  const calls = [
    ["a", { tombstoneRetentionMs: 365 * DAY, retentionMs: 1000 }],
    ["a", { tombstoneRetentionMs: 0 }],
    ["a", { tombstoneRetentionMs: 730 * DAY }],
    ["a", { tombstoneRetentionMs: 731 * DAY }],
    ["a", { retentionMs: 91 * DAY }],
    ["b", { tombstoneRetentionMs: Number.POSITIVE_INFINITY, retentionMs: 60 }],
  ] as const;
  for (const [index, [namespace, options]] of calls.entries()) {
    const address = { namespace, operation: "charge", key: `k${index}` };
    const { attempt } = await lab.client().call("IdempotencyService/Begin", { address });
    const token = BigInt(attempt?.fencingToken ?? 0);
    expect((await lab.client().complete(address, { kind: "succeeded", token, ...options })).kind).toBe("stored");
  }
  const warnings = lab.logged.filter(({ requestedMs }) => requestedMs !== undefined);
  expect(warnings.map(({ namespace, field, requestedMs, usedMs }) => [namespace, field, requestedMs, usedMs])).toEqual([
    ["a", "tombstone_retention_ms", 730 * DAY, 365 * DAY],
    ["a", "retention_ms", 91 * DAY, 90 * DAY],
    ["b", "retention_ms", 60, 1000],
    ["b", "tombstone_retention_ms", Number.MAX_SAFE_INTEGER, 365 * DAY],
  ]);
  expect(warnings[0]?.msg).toContain("tombstone_retention_ms from 730d to 365d");
});
