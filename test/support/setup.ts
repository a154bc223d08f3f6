/** Runs before each test file. The files of `npm test` share their workers, so none may leave a stub for the next. */
import { afterAll, vi } from "vitest";
import "./end-children.ts";

afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
