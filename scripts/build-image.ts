/**
 * Builds the image for the tests, on bases made of what is here, and unpacks it where the tests run it. With `--own`,
 * it builds only for this machine's architecture, which is enough for test/kubernetes/cluster.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { canInstall, install, onPath } from "./support/apt.ts";
import {
  BUILD_BASE,
  type Built,
  buildah,
  buildImage,
  builtFile,
  IMAGE,
  IMAGE_FOLDER,
  RUNTIME_BASE,
  type Unpacked,
} from "./support/image.ts";
import { ROOT, run } from "./support/run.ts";
import { makeBuildTree, makeRuntimeTree } from "./support/stand-in.ts";

const [OWN_ARCH, OTHER_ARCH] = process.arch === "arm64" ? ["arm64", "amd64"] : ["amd64", "arm64"];

/** `buildah` makes images and `runc` runs them, as a cluster's nodes do. */
const TOOLS = ["buildah", "runc"];

async function base(name: string, make: (tree: string) => void, ...config: readonly string[]): Promise<void> {
  const tree = join(IMAGE_FOLDER, "tree");
  mkdirSync(tree, { recursive: true });
  make(tree);
  const container = await buildah("from", "scratch");
  await buildah("copy", "--quiet", container, tree, "/");
  if (config.length > 0) await buildah("config", ...config, container);
  await buildah("commit", "--quiet", container, name);
  await buildah("rm", container);
  rmSync(tree, { recursive: true });
}

async function buildBases(): Promise<void> {
  rmSync(IMAGE_FOLDER, { recursive: true, force: true });
  await base(RUNTIME_BASE, makeRuntimeTree);
  const env = ["PATH=/usr/local/bin:/usr/bin:/bin", "NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt"];
  await base(BUILD_BASE, makeBuildTree, ...env.flatMap((one) => ["--env", one]));
  // Nothing can run this image here, so its base is empty.
  await base(`${RUNTIME_BASE}-${OTHER_ARCH}`, () => {}, "--arch", OTHER_ARCH);
}

/** @param suffix of the names of the image and its runtime base */
async function build(suffix: string, ...flags: readonly string[]): Promise<Unpacked> {
  const revision = run("git", ["rev-parse", "HEAD"], { output: "pipe", minutesMax: 1 }).output.trim();
  await buildImage(
    { source: ROOT, version: manifest.version, revision, name: IMAGE + suffix, base: RUNTIME_BASE + suffix },
    ...flags,
  );
  const { config, architecture } = JSON.parse(await buildah("inspect", "--type", "image", IMAGE + suffix)).OCIv1;
  return { rootfs: await unpack(IMAGE + suffix), config, architecture };
}

async function unpack(image: string): Promise<string> {
  return buildah("mount", await buildah("from", "--pull-never", image));
}

async function buildBoth(): Promise<void> {
  // Debian 12's buildah does not set BUILDPLATFORM for a FROM line.
  const builder = ["--build-arg", `BUILDPLATFORM=linux/${OWN_ARCH}`];
  const [own, crossBuilt] = await Promise.all([
    build(""),
    build(`-${OTHER_ARCH}`, "--platform", `linux/${OTHER_ARCH}`, ...builder),
  ]);
  const built: Built = { ...own, base: await unpack(RUNTIME_BASE), crossBuilt };
  writeFileSync(builtFile, JSON.stringify(built, null, 2));
}

try {
  const missing = TOOLS.filter((tool) => onPath(tool) === undefined);
  if (missing.length > 0 && !(canInstall() && install(...missing))) throw new Error(`missing: ${missing.join(", ")}`);
  await buildBases();
  await (process.argv.includes("--own") ? build("") : buildBoth());
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n\n`);
  process.stderr.write("Tests of the image need root on Debian (or buildah and runc), and the npm registry.\n");
  process.exitCode = 1;
}
