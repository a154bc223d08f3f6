/** What the releases have stored is served whole after a backup and a restore. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterAll } from "vitest";
import { openSource, openTarget } from "../../src/app/copy-sides.ts";
import { epochMs, epochUs } from "../../src/base/units.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { writeBackup } from "../../src/store/copy/backup/write.ts";
import { copyStore } from "../../src/store/copy/copy.ts";
import { buildIn } from "../contract/builds.ts";
import { readRecording } from "../contract/recording.ts";
import { fill } from "../contract/redis-dump.ts";
import { RELEASES } from "../contract/releases.ts";
import { storedCases } from "../contract/stored.cases.ts";
import { ROOT } from "../contract/tree.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { DEPS, OPTIONS } from "./lab.ts";

const today = await buildIn(ROOT);
const closing: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closing) await close();
});

const PLACES: Readonly<Record<string, (release: string, directory: string) => Promise<string>>> = {
  "an embedded store": async (release, directory) => {
    cpSync(join(release, "embedded"), `${directory}/old`, { recursive: true });
    return `embedded:${directory}/old`;
  },
  "a Redis": async (release) => {
    const server = await RedisServer.start();
    closing.push(() => server.remove());
    await fill(server, readRecording(release, "redis"));
    return server.url();
  },
};

for (const { version, folder, stored } of RELEASES) {
  for (const [name, open] of Object.entries(PLACES)) {
    storedCases(`restored from ${name} that ${version} has written`, async () => {
      const { path: directory, remove } = freshFolder();
      closing.push(remove);
      const now = epochMs(Math.floor(stored.nowUs / 1000));
      const deps = { ...DEPS, clock: { now: () => now, nowUs: () => epochUs(stored.nowUs) } };
      const path = `${directory}/backup`;
      const source = await openSource(parseStore(await open(folder, directory)), deps, true);
      await source.survey(() => {});
      await writeBackup(source, { path, startedAt: now, onProgress() {} });
      const backup = await openSource({ kind: "file", path }, deps, false);
      const target = await openTarget({ kind: "embedded", directory: `${directory}/new` }, deps);
      // With an explicit `unfinished_retention`, a copy changes no date. contract/holds.ci.test.ts has the default.
      await copyStore(backup, target, { ...OPTIONS, expiresHolds: () => true });
      await Promise.all([source.close(), backup.close(), target.close()]);
      return { ...stored, serving: await today.embedded(`${directory}/new`, stored.nowUs) };
    });
  }
}
