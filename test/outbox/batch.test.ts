import { expect, it, onTestFinished, vi } from "vitest";
import { BATCH_MS_MAX, type Batch, decideBatch } from "../../src/service/outbox/batch.ts";

it("ends with the verdicts that it has if the store does not respond for one stream", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let stuck: Batch | undefined;
  const outcome = decideBatch(["stuck", "other"], async (id, batch) => {
    if (id === "stuck") {
      stuck = batch;
      await new Promise(() => {});
    }
    batch.verdicts.set(id, { kind: "delete" });
  });
  expect(stuck?.isLate()).toBe(false);
  await vi.advanceTimersByTimeAsync(BATCH_MS_MAX - 1);
  expect([stuck?.isLate(), stuck?.hasEnded()]).toEqual([true, false]);
  await vi.advanceTimersByTimeAsync(1);
  const { verdicts, obstacle } = await outcome;
  expect([[...verdicts.keys()], obstacle]).toEqual([["other"], expect.stringContaining("the store is slow")]);
  expect(stuck?.hasEnded()).toBe(true);
});
