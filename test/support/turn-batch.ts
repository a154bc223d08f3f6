import { onTestFinished, vi } from "vitest";
import { TurnBatch } from "../../src/base/turn-batch.ts";

/** Makes the next request that joins any batch wait until `end` is called. */
export function heldBatch() {
  const [joined, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const join = vi.spyOn(TurnBatch.prototype, "join").mockImplementationOnce(() => {
    joined.resolve();
    return ended.promise;
  });
  onTestFinished(() => join.mockRestore());
  return { joined: joined.promise, end: ended.resolve };
}
