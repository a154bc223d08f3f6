import { onTestFinished } from "vitest";

/** Returns a function that sets this process's `Date.now` so many ms ahead, until the test ends. */
export function shiftWallClock(): (aheadMs: number) => void {
  const { now } = Date;
  onTestFinished(() => {
    Date.now = now;
  });
  return (aheadMs) => {
    Date.now = () => now() + aheadMs;
  };
}
