/** The whole life of an upgrade, with sidecar processes of each release and of the current code. */

import { join } from "node:path";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { DEFAULT_FORMAT } from "../../src/domain/store-format.ts";
import { onceward } from "../cli/process.ts";
import { openClient } from "../support/grpc.ts";
import { untilReady } from "../support/ready.ts";
import { redisLab, SOON } from "../support/redis-lab.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { RELEASES } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const lab = redisLab();
afterEach(killAll);

const BODY = Buffer.from('{"amount":100}'.repeat(200));
const SETTINGS = { ONCEWARD_REDIS_COMMAND_TIMEOUT: "20s", ONCEWARD_REDIS_CONNECT_TIMEOUT: "20s" };
const serve = (tree: string) => [process.execPath, join(tree, "src/main.ts"), "serve"] as const;

async function start(tree: string, settings: Readonly<Record<string, string>>) {
  const sidecar = await startProcess({ ...SETTINGS, ...settings }, serve(tree));
  const client = openClient(sidecar.ready.listen);
  onTestFinished(() => client.close());
  await untilReady(sidecar.ready.ops);
  const begin = (key: string) => client.begin({ address: { key, stream: "account" } });
  return {
    ...sidecar,
    begin,
    /** Runs an effect that would get every feature of format 2: history, slot, compression and a compact tombstone. */
    async run(key: string) {
      const address = { key, stream: "account" };
      const first = { address, fencingToken: (await begin(key)).attempt?.fencingToken ?? 0 };
      await client.complete({ ...first, kind: "RETRYABLE", error: "timeout", retryAfterMs: 1 });
      let begun = await begin(key);
      while (begun.outcome === "BACKING_OFF") begun = await begin(key);
      const fencingToken = begun.attempt?.fencingToken ?? 0;
      await client.complete({ address, fencingToken, kind: "SUCCEEDED", result: { body: BODY } });
    },
    async expectReplays(...keys: readonly string[]) {
      const replay = { outcome: "REPLAY", record: { attempts: 2, result: { body: BODY } } };
      for (const key of keys) expect(await begin(key)).toMatchObject(replay);
    },
    command: (...args: string[]) => onceward([...args, "--address", sidecar.ready.listen, "--timeout", "20s"]),
    async stop() {
      sidecar.signal("SIGTERM");
      await sidecar.exited;
    },
  };
}

async function failedStart(tree: string, settings: Readonly<Record<string, string>>): Promise<string> {
  const sidecar = spawnSidecar({ ...SETTINGS, ...settings }, serve(tree));
  // It exits, unless it was too slow to reach the store in its first second. Then it logs the same reason.
  await expect.poll(() => sidecar.stdout() + sidecar.stderr(), SOON).toMatch(/stamped|another version/);
  return sidecar.stdout() + sidecar.stderr();
}

for (const release of RELEASES) {
  const tree = treeOf(release);
  const released = tree?.path ?? ROOT;

  describe.skipIf(tree === undefined)(`${release.version} from git's history`, () => {
    if (release.format === DEFAULT_FORMAT) {
      it("shares a Redis with the current code before and after the upgrade", async () => {
        const store = { ONCEWARD_STORE: (await lab.server()).url(), ONCEWARD_STORE_FORMAT: "1" };
        const settings = { ...store, ONCEWARD_TOMBSTONES: "compact" };
        const [newer, older] = [await start(ROOT, settings), await start(released, settings)];
        await Promise.all([newer.run("new"), older.run("old")]);
        expect(await newer.command("upgrade", "--yes")).toMatchObject({ code: 0 });
        await Promise.all([newer.run("new, upgraded"), older.run("old, upgraded")]);
        for (const sidecar of [older, newer])
          await sidecar.expectReplays("new", "old", "new, upgraded", "old, upgraded");
      });
      return;
    }

    it("shares a Redis with the current code until the upgrade, which waits for it and then stops it", async () => {
      const store = { ONCEWARD_STORE: (await lab.server()).url() };
      const newer = await start(ROOT, { ...store, ONCEWARD_STORE_FORMAT: "1", ONCEWARD_TOMBSTONES: "compact" });
      const older = await start(released, store);
      await Promise.all([newer.run("new"), older.run("old")]);
      for (const sidecar of [older, newer]) await sidecar.expectReplays("new", "old");

      const blocked = await newer.command("upgrade", "--yes");
      expect(blocked).toMatchObject({ code: 1, stdout: expect.stringMatching(/^BLOCKED.*wrote to shard main/s) });
      await older.stop();
      // The first release does not record its shutdown, so it counts as running for 10 more minutes.
      const stillCounts = release.commit.startsWith("76dcc1c");
      expect(await newer.command("upgrade", "--check")).toMatchObject({ code: stillCounts ? 1 : 0 });

      const rolledBack = await start(released, store);
      await rolledBack.run("after a rollback");
      const forced = await newer.command("upgrade", "--yes", "--force");
      expect(forced).toMatchObject({ code: 0, stderr: expect.stringContaining("With fail_open") });
      await newer.run("upgraded");
      await newer.expectReplays("new", "old", "after a rollback", "upgraded");
      await expect(rolledBack.begin("upgraded")).rejects.toThrow("UNAVAILABLE");
      await expect.poll(rolledBack.stdout, SOON).toContain("format 2 (update onceward)");
      const output = rolledBack.stdout() + (await failedStart(released, store));
      expect(output).not.toContain("flush");
    });

    it("can be rolled back to on an embedded store until the upgrade, and then refuses to start", async () => {
      const { path, remove } = freshFolder();
      onTestFinished(() => killAll().then(remove));
      const store = { ONCEWARD_STORE: `embedded:${path}` };
      const keys: string[] = [];
      for (const build of [released, ROOT, released]) {
        const sidecar = await start(build, store);
        const key = `key ${keys.length}`;
        keys.push(key);
        await sidecar.run(key);
        await sidecar.expectReplays(...keys);
        await sidecar.stop();
      }
      const newer = await start(ROOT, store);
      expect(await newer.command("upgrade", "--yes")).toMatchObject({ code: 0 });
      await newer.expectReplays(...keys);
      await newer.stop();
      expect(await failedStart(released, store)).toContain("layout 3");
    });
  });
}
