import { vi } from "vitest";

/**
 * Acts like a freeze of this process, under fake timers: the timers fire after one turn of the event loop has read its
 * input, and before the next one does.
 * @param meanwhile what a peer does during the freeze
 */
export async function freeze(ms: number, meanwhile?: () => void): Promise<void> {
  if (meanwhile !== undefined) {
    await new Promise(setImmediate);
    meanwhile();
  }
  await new Promise((resolve) => process.nextTick(resolve));
  vi.advanceTimersByTime(ms);
}
