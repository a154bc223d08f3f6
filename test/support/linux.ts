import type { TestContext } from "vitest";

/** Skips the test on other systems. Call it first in the test, or in a `beforeEach`. */
export function needsLinux({ skip }: TestContext): void {
  skip(process.platform !== "linux", "needs Linux: /proc, /dev/full or setsid");
}
