/** What a release has stored is served whole by today's code; and, for whoever rolls back, the other way round. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe } from "vitest";
import type { StoreFormat } from "../../src/domain/store-format.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { type Build, buildIn, type Serving } from "./builds.ts";
import { fill } from "./redis-dump.ts";
import { RELEASES } from "./releases.ts";
import { storedCases } from "./stored.cases.ts";
import { FROM_US, storeAll } from "./stored.ts";
import { ROOT, treeOf } from "./tree.ts";

const today = await buildIn(ROOT);

const closing: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closing) await close();
});

/** Serves what lies in some place by the code of a build. */
type Serve = (build: Build, fromUs: number, format?: StoreFormat) => Promise<Serving>;

/** Places for records, by name: empty, or with what lies in the folder of a release. */
const PLACES: Readonly<Record<string, (release?: string) => Promise<Serve>>> = {
  "an embedded store": async (release) => {
    const { path, remove } = freshFolder();
    closing.push(remove);
    if (release !== undefined) cpSync(join(release, "embedded"), path, { recursive: true });
    return (build, fromUs, format) => build.embedded(path, fromUs, format);
  },
  "a Redis": async (release) => {
    const server = await RedisServer.start();
    closing.push(() => server.remove());
    if (release !== undefined) await fill(server, JSON.parse(readFileSync(join(release, "redis.json"), "utf8")));
    return (build, fromUs, format) => build.redis(server, fromUs, format);
  },
};

for (const release of RELEASES) {
  const { version, folder, stored } = release;
  const tree = treeOf(release);
  closing.push(() => tree?.remove());

  describe.each(Object.entries(PLACES))("%s", (_name, open) => {
    storedCases(`that ${version} has written`, "the older build", async () => {
      const serve = await open(folder);
      return { ...stored, serving: await serve(today, stored.nowUs) };
    });

    storedCases(`that ${version} has written, after an upgrade`, "the older build", async () => {
      const serving = await (await open(folder))(today, stored.nowUs);
      const upgraded = await serving.client.upgrade({ force: true });
      if (upgraded.outcome !== "UPGRADED") throw new Error(`the upgrade returned ${upgraded.outcome}`);
      return { ...stored, serving };
    });

    describe.skipIf(tree === undefined)("with the release out of git's history", () => {
      storedCases(`that today's code has written, served by ${version}`, "the newer", async () => {
        const serve = await open();
        const writing = await serve(today, FROM_US, 1);
        const written = await storeAll(writing);
        await writing.stop();
        return { ...written, serving: await serve(await buildIn(tree?.path ?? ""), written.nowUs) };
      });
    });
  });
}
