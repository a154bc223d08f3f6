/** After a rollback, a release replays the records that were erased. */
import { describe, expect, it, onTestFinished } from "vitest";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { address, beginCommand, completeCommand, result } from "../support/commands.ts";
import { openEmbedded } from "../support/embedded-harness.ts";
import { main, redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { narrow } from "../support/subject.ts";
import { buildIn, type Serving } from "./builds.ts";
import { RELEASES } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const lab = redisLab();
const AT = address({ stream: "s" });

async function finishAndErase(store: IdempotencyStore): Promise<void> {
  const { token } = narrow("started", await store.begin(AT, beginCommand())).record;
  await store.complete(AT, completeCommand(token, { result: result({ metadata: { email: "secret" } }) }));
  narrow("erased", await store.erase(AT));
}

async function expectReplay({ client, stop }: Serving): Promise<void> {
  const response = await client.begin({ address: AT }).finally(stop);
  expect(response).toMatchObject({ outcome: "REPLAY", record: { state: "SUCCEEDED", resultOmitted: true } });
}

for (const release of RELEASES) {
  const tree = treeOf(release);

  describe.skipIf(tree === undefined)(`${release.version} from git's history replays an erased record`, () => {
    it("from a directory", async () => {
      const { path: directory, remove } = freshFolder();
      onTestFinished(remove);
      const { store, close } = await openEmbedded({ directory, format: 1 });
      await finishAndErase(store).finally(close);
      await expectReplay(await (await buildIn(tree?.path ?? ROOT)).embedded(directory, Date.now() * 1000, 1));
    });

    it("from Redis", async () => {
      const server = await lab.server({ args: AOF_ALWAYS });
      await finishAndErase(await lab.open(main(server), { format: 1 }));
      await expectReplay(await (await buildIn(tree?.path ?? ROOT)).redis(server, Date.now() * 1000, 1));
    });
  });
}
