import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/testing.ts";

const HOUR = 3_600_000;
const timeout = () => Promise.reject(new Error("timeout"));
let warnings: unknown[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(text));
  vi.useFakeTimers({ toFake: ["Date"] });
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it("dead-letters a retry after the window in memory, and lets ask resolve it", async () => {
  const client = openOnceward();
  const options = { repeatable: true, retryWindowMs: HOUR };
  for (const elapsed of [HOUR, 1]) {
    await expect(client.once("charge", "k", timeout, options)).rejects.toThrow("timeout");
    vi.setSystemTime(Date.now() + elapsed);
  }
  const unsure = { ...options, ask: () => undefined };
  await expect(client.once("charge", "k", timeout, unsure)).rejects.toThrow("retry window of 3600000 ms has passed");
  expect(await client.handle("charge", "k", timeout, options)).toMatchObject({ action: "dead" });
  const ask = () => ({ happened: true, result: "receipt" }) as const;
  expect(await client.once<string>("charge", "k", timeout, { ...options, ask })).toBe("receipt");
  expect(warnings).toEqual([]);
});

it("warns once that repeatable skips ask, if no window is set", async () => {
  const client = openOnceward();
  for (const key of ["a", "b"])
    await client.once("skips-ask", key, () => 1, { repeatable: true, ask: () => undefined });
  expect(warnings).toEqual([expect.stringMatching(/"skips-ask".*Remove repeatable unless.*retryWindowMs/)]);
});
