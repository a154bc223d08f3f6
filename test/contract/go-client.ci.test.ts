import { copyFileSync, existsSync, globSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { execute, GO_MS_MAX, HAS_GO, INTEGRATIONS } from "../clients/go/go.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const APIDIFF = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f";
const CLIENT = "github.com/onceward/onceward/clients/go";
/** Both clients are built in this module, so that they share compiled dependencies. */
const MODULE = join(ROOT, "test/clients/go");

for (const release of HAS_GO ? [LATEST_RELEASE] : []) {
  const tree = treeOf(release);
  const client = join(tree?.path ?? ROOT, "clients/go");
  if (!existsSync(client)) continue;

  const folder = freshFolder();
  const file = (name: string) => join(folder.path, name);
  afterAll(async () => {
    await killAll();
    folder.remove();
  });

  describe.skipIf(tree === undefined)(`the Go client since ${release.version}`, { timeout: GO_MS_MAX }, () => {
    const today = { folder: MODULE };
    const released = { folder: folder.path };
    const inRelease = (name: string) => existsSync(join(client, name));
    const packages = globSync("onceward*/", { cwd: client }).map((name) => `/${name}`);
    beforeAll(async () => {
      for (const name of ["go.mod", "go.sum"]) copyFileSync(join(MODULE, name), file(name));
      const { Replace } = JSON.parse(await execute(today, "go", "mod", "edit", "-json")) as {
        Replace: Record<"Old" | "New", { Path: string }>[];
      };
      const moved = Replace.map(({ Old, New }) => `-replace=${Old.Path}=${join(MODULE, New.Path)}`);
      const modules = ["", ...INTEGRATIONS.filter(inRelease).map((name) => `/${name}`)];
      const replaced = modules.map((name) => `-replace=${CLIENT}${name}=${client}${name}`);
      await execute(released, "go", "mod", "edit", ...moved, ...replaced);
    }, GO_MS_MAX);

    if (release === LATEST_RELEASE) {
      beforeAll(
        () => execute({ ...today, env: { GOBIN: folder.path } }, "go", "install", APIDIFF).then(() => {}),
        GO_MS_MAX,
      );

      it.each(["", ...packages])("has only added to the API of clients/go%s", async (name) => {
        await execute(released, file("apidiff"), "-w", file("api"), CLIENT + name);
        expect(await execute(today, file("apidiff"), "-incompatible", file("api"), CLIENT + name)).toBe("");
      });
    }

    it("replays the release's rows, results, fingerprints and HTTP responses", async () => {
      const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${file("store")}` });
      const env = { ONCEWARD_ADDRESS: ready.listen };
      const program = join(import.meta.dirname, "go-program/main.go");
      const stored = "old <nil>\n0 old\nmap[fee:1.5 run:old]\nold\nold\n201 /old old\n201 /old old\n";
      expect(await execute({ ...released, env }, "go", "run", program, "old", file("db"))).toBe(stored);
      expect(await execute({ ...today, env }, "go", "run", program, "new", file("db"))).toBe(stored);
    });
  });
}

if (!HAS_GO) it.skip("the Go client needs Go to be installed", () => {});
