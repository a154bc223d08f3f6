/** Image archives for the node. They start from what scripts/build-image.ts has built. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../../../package.json" with { type: "json" };
import { CACHE, makeOnce } from "../../../scripts/support/cache.ts";
import { BUILD_BASE, buildah, buildImage, IMAGE, RUNTIME_BASE } from "../../../scripts/support/image.ts";
import { ROOT } from "../../../scripts/support/run.ts";
import { tool } from "../../../scripts/support/unpack.ts";

/** The name that the guide uses. */
export const REPOSITORY = "registry.example/onceward";
export const CURRENT_IMAGE = `${REPOSITORY}:${manifest.version}`;

async function save(image: string, name: string, archive: string): Promise<string> {
  await buildah("push", "--quiet", image, `docker-archive:${archive}:${name}`);
  return archive;
}

export function currentImage(folder: string): Promise<string> {
  return save(IMAGE, CURRENT_IMAGE, join(folder, "current.tar"));
}

/** Builds a release's own Dockerfile, once per machine. */
export async function releasedImage({ commit, version }: { commit: string; version: string }): Promise<string> {
  const folder = join(CACHE, `image-${commit}`);
  await makeOnce(folder, async (fresh) => {
    const source = join(fresh, "source");
    mkdirSync(source);
    tool("git", "-C", ROOT, "archive", "-o", join(source, "tree.tar"), commit);
    tool("tar", "-xf", join(source, "tree.tar"), "-C", source);
    const name = `localhost/onceward:${version}`;
    await buildImage({ source, version, revision: commit, name, base: RUNTIME_BASE });
    await save(name, `${REPOSITORY}:${version}`, join(fresh, "image.tar"));
    rmSync(source, { recursive: true });
  });
  return join(folder, "image.tar");
}

/** Builds a user's image with a shell, from these lines of its Dockerfile and a script `/pay-out`. */
export async function jobImage(folder: string, name: string, lines: string, script: string): Promise<string> {
  const source = join(folder, "job");
  mkdirSync(source);
  writeFileSync(join(source, "pay-out"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const dockerfile = `FROM ${BUILD_BASE}\n${lines.replaceAll(CURRENT_IMAGE, IMAGE)}\nCOPY pay-out /\n`;
  writeFileSync(join(source, "Dockerfile"), dockerfile);
  await buildah("build", "--quiet", "--pull-never", "--tag", "localhost/job", source);
  return save("localhost/job", name, join(folder, "job.tar"));
}
