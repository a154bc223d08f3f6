/** Runs before each test file. The files of `npm test` share their workers, so none may leave a stub for the next. */
import { afterAll, expect, vi } from "vitest";
import "./end-children.ts";
import { watchUnreservedPorts } from "./ports.ts";

const stopWatching = watchUnreservedPorts();

afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  expect(stopWatching(), "another program can take these ports first: use reservePort").toEqual([]);
});
