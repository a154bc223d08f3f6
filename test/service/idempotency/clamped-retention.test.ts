import { expect, it, onTestFinished, vi } from "vitest";
import { openLab } from "../inbox/lab.ts";

const DAY = 86_400_000;

it("serves a client's retention that is out of range, and logs it once per namespace and field", async () => {
  const lab = await openLab({ topic: null });
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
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
    // The client clamps `retentionMs` itself, and a stub does not.
    const request = { address, fencingToken: token, kind: "SUCCEEDED" } as const;
    const retentionMs = "retentionMs" in options ? options.retentionMs : 0;
    await lab.client().call("IdempotencyService/Complete", { ...request, retentionMs });
  }
  const warnings = lab.logged.filter(({ requestedMs }) => requestedMs !== undefined);
  expect(warnings.map(({ namespace, field, requestedMs, usedMs }) => [namespace, field, requestedMs, usedMs])).toEqual([
    ["a", "tombstone_retention_ms", 730 * DAY, 365 * DAY],
    ["a", "retention_ms", 91 * DAY, 90 * DAY],
    ["b", "tombstone_retention_ms", Number.MAX_SAFE_INTEGER, 365 * DAY],
    ["b", "retention_ms", 60, 1000],
  ]);
  expect(warnings[0]?.msg).toContain("tombstone_retention_ms from 730d to 365d");
  expect(emitWarning).toHaveBeenCalledWith(expect.stringContaining(`from ${91 * DAY} to ${90 * DAY}`), "LateRetry");
});

it("logs no clamp for a retryable failure, and does not log one again after an hour", async () => {
  const lab = await openLab({ topic: null });
  const complete = async (key: string, kind: "SUCCEEDED" | "RETRYABLE") => {
    const address = { operation: "charge", key };
    const { attempt } = await lab.client().call("IdempotencyService/Begin", { address });
    const request = { address, kind, fencingToken: BigInt(attempt?.fencingToken ?? 0) };
    await lab.client().call("IdempotencyService/Complete", { ...request, tombstoneRetentionMs: 730 * DAY });
    return lab.logged.filter(({ requestedMs }) => requestedMs !== undefined).length;
  };
  expect([await complete("k1", "RETRYABLE"), await complete("k2", "SUCCEEDED")]).toEqual([0, 1]);
  const now = performance.now.bind(performance);
  const later = vi.spyOn(performance, "now").mockImplementation(() => now() + 3_600_000);
  onTestFinished(() => later.mockRestore());
  expect(await complete("k3", "SUCCEEDED")).toBe(1);
});
