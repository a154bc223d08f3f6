import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { treeOf } from "../contract/tree.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { onceward } from "./process.ts";

const DAY_MS = 86_400_000;
const folder = freshFolder();
afterAll(async () => {
  await killAll();
  folder.remove();
});

const tree = treeOf({ commit: "b3cb2b8" });

it.skipIf(tree === undefined)("resolve keeps the longer retention of a sidecar that ignores a minimum", async () => {
  const settings = { ONCEWARD_STORE: `embedded:${folder.path}/store`, ONCEWARD_TOMBSTONE_RETENTION: "90d" };
  const { ready } = await startProcess(settings, [process.execPath, join(tree!.path, "src/main.ts"), "serve"]);
  const env = { ONCEWARD_ADDRESS: ready.listen };
  const cli = async (...args: string[]) => JSON.parse((await onceward([...args, "--json"], { env })).stdout);
  await cli("begin", "k", "--hold", "--lease", "100ms");
  await expect.poll(async () => (await cli("resolve", "k", "--succeeded", "--reason", "r")).outcome).toBe("RESOLVED");
  const { finishedAt, expiresAt } = (await cli("get", "k")).record;
  expect(Date.parse(expiresAt) - Date.parse(finishedAt)).toBe(90 * DAY_MS);
});
