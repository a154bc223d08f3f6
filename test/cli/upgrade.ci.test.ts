import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { folder } from "../copy/lab.ts";
import { labels, startBeside } from "./process.ts";

it("onceward upgrade changes the store format only when confirmed", async () => {
  const keys = join(folder(), "keys");
  writeFileSync(keys, randomBytes(32).toString("base64"));
  const { onceward, json, stop } = await startBeside({ ONCEWARD_ENCRYPTION_KEYS: keys });
  onTestFinished(stop);
  const upgrade = ["upgrade", "--format", "3"];
  const checked = await onceward(...upgrade, "--check");
  expect(checked).toMatchObject({ code: 0, stdout: expect.stringMatching(/^READY/) });
  expect(checked.stderr).toContain("cannot be undone");
  expect(await onceward(...upgrade)).toMatchObject({ code: 2, stderr: expect.stringContaining("pass --yes") });
  expect(await json("upgrade", "--yes")).toMatchObject({ code: 0, value: { outcome: "CURRENT", storeFormat: 2 } });
  expect(labels((await onceward("info")).stdout).format).toBe("2 (onceward upgrade --format 3 raises it to 3)");

  expect(await json(...upgrade, "--yes")).toMatchObject({ code: 0, value: { outcome: "UPGRADED", storeFormat: 3 } });
  expect(await onceward(...upgrade)).toMatchObject({ code: 0, stdout: expect.stringMatching(/^CURRENT/), stderr: "" });
});

it("onceward get shows earlier attempts", async () => {
  const { onceward, json, stop } = await startBeside();
  onTestFinished(stop);
  const { fencingToken } = (await json("begin", "order", "--owner", "worker-1")).value.attempt;
  await onceward("complete", "order", "--token", fencingToken, "--retryable", "--error", "gateway\u001b timeout");
  const { stdout } = await onceward("get", "order");
  expect(stdout).toMatch(/^attempt 1 +retryable after \S+, began .*, owner worker-1\n +gateway\\u\{1b\} timeout$/m);
  expect(stdout).not.toContain(fencingToken);
});
