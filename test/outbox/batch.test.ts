import { expect, it, onTestFinished, vi } from "vitest";
import { BATCH_MS_MAX, decideBatch } from "../../src/service/outbox/batch.ts";
import type { OutboxRow } from "../../src/store/outbox-port.ts";

const line = (...ids: string[]) => ids.map((id) => ({ id }) as OutboxRow);

it("returns the verdicts that it has if the store does not respond for one stream", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const outcome = decideBatch([line("stuck", "behind"), line("other")], ({ id }) =>
    id === "stuck" ? new Promise(() => {}) : Promise.resolve({ kind: "delete" }),
  );
  await vi.advanceTimersByTimeAsync(BATCH_MS_MAX);
  const { verdicts, obstacle } = await outcome;
  expect([[...verdicts.keys()], obstacle]).toEqual([["other"], expect.stringContaining("the store is slow")]);
});
