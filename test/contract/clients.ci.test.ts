/** Each client replays the results, fingerprints, effect rows and HTTP responses that its releases have stored. */
import { existsSync } from "node:fs";
import { afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { GO_MS_MAX } from "../clients/go/go.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { CLIENTS, LANGUAGES, type Program } from "./clients.ts";
import { RELEASES } from "./releases.ts";
import { snapshotFile, unpackSnapshot } from "./snapshots.ts";
import { ROOT } from "./tree.ts";

afterEach(killAll);

for (const language of LANGUAGES) {
  const { isInstalled, build, replayed } = CLIENTS[language];
  const name = `${language}-client`;

  describe.skipIf(!isInstalled)(`the ${language} client`, () => {
    let program: Program;
    beforeAll(async () => {
      const { path, remove } = freshFolder();
      program = await build(ROOT, path);
      return remove;
    }, GO_MS_MAX);

    const recorded = RELEASES.filter(({ folder }) => existsSync(snapshotFile(folder, name)));
    it.for(recorded)("replays what $version has stored", async ({ version }) => {
      const { path: folder, remove, settings } = unpackSnapshot(version, name);
      onTestFinished(remove);
      const { ready } = await startProcess(settings);
      expect(await program({ name: "new", address: ready.listen, folder, version })).toBe(replayed(version));
    });
  });
}
