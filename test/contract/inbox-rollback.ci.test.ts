/** After a rollback, a release serves a store that has inbox data and leaves that data for the next upgrade. */
import { describe, expect, it, onTestFinished } from "vitest";
import { openEmbeddedInbox } from "../support/inbox-harness.ts";
import { bodyOf, TestQueue } from "../support/inbox-queue.ts";
import { main, redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { buildIn, type Serving } from "./builds.ts";
import { RELEASES } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const lab = redisLab();
const KEYS = ["small", "large"];

async function fill(queue: TestQueue): Promise<void> {
  for (const key of KEYS) await queue.add(key, { body: bodyOf(key) });
}

async function useAndStop({ client, stop }: Serving): Promise<void> {
  expect(await client.begin({ address: { key: "order" } })).toMatchObject({ outcome: "STARTED" });
  expect((await client.getServerInfo({})).gapWindows).toEqual([]);
  await stop();
}

async function expectIntact(queue: TestQueue): Promise<void> {
  for (const key of KEYS) expect((await queue.body(key)).equals(bodyOf(key))).toBe(true);
  expect(await queue.drain()).toEqual(KEYS);
}

// Later releases deliver those events: see shop.cases.ts.
for (const release of RELEASES.filter(({ format }) => format === 1)) {
  const tree = treeOf(release);

  describe.skipIf(tree === undefined)(`${release.version} from git's history`, () => {
    it("serves a directory with an inbox", async () => {
      const { path: directory, remove } = freshFolder();
      onTestFinished(remove);
      const before = await openEmbeddedInbox({ directory, format: 1 });
      await fill(new TestQueue(before.inbox, { namespace: "default" }));
      await before.close();
      await useAndStop(await (await buildIn(tree?.path ?? ROOT)).embedded(directory, Date.now() * 1000));
      const after = await openEmbeddedInbox({ directory });
      onTestFinished(after.close);
      await expectIntact(new TestQueue(after.inbox, { namespace: "default" }));
    });

    it("serves a Redis with an inbox", async () => {
      const server = await lab.server({ args: AOF_ALWAYS });
      const queue = new TestQueue(await (await lab.open(main(server), { format: 1 })).inbox.open());
      await fill(queue);
      await useAndStop(await (await buildIn(tree?.path ?? ROOT)).redis(server, Date.now() * 1000));
      await expectIntact(queue);
    });
  });
}
