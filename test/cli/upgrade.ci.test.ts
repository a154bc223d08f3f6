import { expect, it, onTestFinished } from "vitest";
import { labels, startBeside } from "./process.ts";

it("onceward upgrade changes the store format only when confirmed, and get then shows earlier attempts", async () => {
  const { onceward, json, stop } = await startBeside({ ONCEWARD_STORE_FORMAT: "1" });
  onTestFinished(stop);
  const checked = await onceward("upgrade", "--check");
  expect(checked).toMatchObject({ code: 0, stdout: expect.stringMatching(/^READY/) });
  expect(checked.stderr).toContain("cannot be undone");
  expect(await onceward("upgrade")).toMatchObject({ code: 2, stderr: expect.stringContaining("pass --yes") });
  expect(labels((await onceward("info")).stdout).format).toBe("1 (onceward upgrade raises it to 2)");

  expect(await json("upgrade", "--yes")).toMatchObject({ code: 0, value: { outcome: "UPGRADED", storeFormat: 2 } });
  expect(await onceward("upgrade")).toMatchObject({ code: 0, stdout: expect.stringMatching(/^CURRENT/), stderr: "" });

  const { fencingToken } = (await json("begin", "order", "--owner", "worker-1")).value.attempt;
  await onceward("complete", "order", "--token", fencingToken, "--retryable", "--error", "gateway\u001b timeout");
  const { stdout } = await onceward("get", "order");
  expect(stdout).toMatch(/^attempt 1 +retryable after \S+, began .*, owner worker-1\n +gateway\\u\{1b\} timeout$/m);
  expect(stdout).not.toContain(fencingToken);
});
