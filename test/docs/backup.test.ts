import { expect, it, onTestFinished } from "vitest";
import { countReplays, folder, readySidecar, redis, runEffects } from "../copy/lab.ts";
import { MAIN } from "../support/program.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { page, run } from "./followed.ts";

it("backs up, restores and moves a store as the page says", { timeout: 180_000 }, async () => {
  const [directory, server, cluster] = [folder(), await redis({ tcp: true }), await RedisCluster.start()];
  onTestFinished(() => cluster.remove());
  await runEffects(await readySidecar(server.url()), 30);
  const steps = [...page("docs/backup.md").matchAll(/^ *npx onceward (.*)\n *# (.*)$/gm)];
  expect(steps).toHaveLength(7);
  for (const [, args = "", prints = ""] of steps) {
    const here = args
      .replace("old-host:6379", `127.0.0.1:${server.port}`)
      .replace("redis-cluster://new-host:6379", cluster.url());
    const env = { NODE: process.execPath, MAIN, DIRECTORY: directory, NO_COLOR: "1" };
    const printed = await run("bash", ["-c", `cd "$DIRECTORY" && "$NODE" "$MAIN" ${here}`], env);
    expect(printed, args).toMatch(new RegExp(`^${prints} .*\nrecords +30\n`));
  }
  for (const store of [cluster.url(), server.url(1)])
    expect(await countReplays(await readySidecar(store), 30)).toBe(30);
});
