/** The Go client keeps the public API of the latest release. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { execute, GO_MS_MAX, HAS_GO } from "../clients/go/go.ts";
import { freshFolder } from "../support/sidecar.ts";
import { HOW_TO_BREAK, unlistedBreaks } from "./breaks.ts";
import { GO_CLIENT, GO_MODULE, goModuleWith } from "./clients.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const APIDIFF = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f";

const tree = treeOf(LATEST_RELEASE);
const folder = freshFolder();
afterAll(folder.remove);

const options = { skip: !HAS_GO || tree === undefined, timeout: GO_MS_MAX };

describe(`the Go client since ${LATEST_RELEASE.version}`, options, () => {
  const [apidiff, api] = [join(folder.path, "apidiff"), join(folder.path, "api")];
  const sources = tree?.path ?? ROOT;
  const packages = globSync("onceward*/", { cwd: join(sources, "clients/go") }).map((name) => `/${name}`);
  beforeAll(async () => {
    await goModuleWith(sources, folder.path);
    await execute({ folder: GO_MODULE, env: { GOBIN: folder.path } }, "go", "install", APIDIFF);
  }, GO_MS_MAX);

  it.each(["", ...packages])("keeps the API of clients/go%s, except for deliberate breaks", async (name) => {
    await execute({ folder: folder.path }, apidiff, "-w", api, GO_CLIENT + name);
    const report = await execute({ folder: GO_MODULE }, apidiff, "-incompatible", api, GO_CLIENT + name);
    expect(unlistedBreaks("go", report), HOW_TO_BREAK).toEqual([]);
  });
});
