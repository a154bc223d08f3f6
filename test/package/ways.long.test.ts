/** package.ci.test.ts installs the tarball in a project. These are the other ways to install onceward. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { linesOf, page } from "../docs/followed.ts";
import { freshFolder } from "../support/sidecar.ts";
import { cloneTo } from "./checkout.ts";
import { installedCases } from "./installed.ts";
import { OWN_NODE, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

const { path: folder, remove } = freshFolder();
const checkout = join(folder, "onceward");
const tarball = join(checkout, `release/onceward-${manifest.version}.tgz`);

beforeAll(async () => {
  mkdirSync(checkout);
  await cloneTo(checkout);
  const [build = ""] = linesOf(page("docs/reference/release-files.md"), "install");
  await succeed({ folder: checkout, node: OWN_NODE }, "sh", "-ec", build);
}, PROGRAM_MS_MAX);
afterAll(remove, PROGRAM_MS_MAX);

describe.each([
  // npm also installs the bundled libraries, because the checkout's manifest lists them.
  ["from git", [`git+file://${checkout}`], "node_modules/.bin/onceward", 100],
  ["globally", ["--global", tarball], "bin/onceward", undefined],
])("onceward, installed %s", (way, args, command, megabytesMax) => {
  // The name has characters that a URL would escape.
  const project = join(folder, `${way}, für 100 %`);
  beforeAll(async () => {
    mkdirSync(project);
    await succeed({ folder: project, node: OWN_NODE }, "npm", "install", "--prefix", ".", ...args);
  }, PROGRAM_MS_MAX);

  installedCases(project, command, megabytesMax);
});
