/** The Python client keeps the public API of every release, and reads what that release stored. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../clients/python/python.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { LATEST_RELEASE, RELEASES } from "./releases.ts";
import { treeOf } from "./tree.ts";

const folder = freshFolder();
afterAll(async () => {
  await killAll();
  folder.remove();
});

for (const release of RELEASES) {
  const tree = treeOf(release);
  const released = join(tree?.path ?? "", "clients/python/src");
  if (tree !== undefined && !existsSync(released)) continue;

  describe.skipIf(tree === undefined)(`the Python client of ${release.version}`, { timeout: PYTHON_MS_MAX }, () => {
    if (release.commit === LATEST_RELEASE.commit) {
      it("has no API that the current client breaks", async () => {
        const python = await pythonWithTools();
        expect(await execute({}, python, "test/contract/python_api.py", released, CLIENT.PYTHONPATH)).toBe("");
      });
    }

    it("writes results, fingerprints, rows and responses that the current client replays", async () => {
      const python = await pythonWithTools();
      const data = join(folder.path, release.version);
      const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${data}` });
      const effectsRunBy = (source: string) => {
        const env = { PYTHONPATH: source, ONCEWARD_ADDRESS: ready.listen };
        return execute({ env }, python, "test/contract/python_stored.py", `${data}.db`);
      };
      expect([await effectsRunBy(released), await effectsRunBy(CLIENT.PYTHONPATH)]).toEqual(["5\n", "0\n"]);
    });
  });
}
