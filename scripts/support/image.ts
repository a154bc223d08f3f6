/** The image that is built for the tests: where it is, and how it is unpacked for a container runtime. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "./run.ts";

/** Everything that building leaves behind. Anew with each run, and gone with `npm ci`. */
export const IMAGE_FOLDER = join(ROOT, "node_modules", ".cache", "image");
const BUILT = join(IMAGE_FOLDER, "built.json");

/** The names of the tested image and of its stand-in bases. */
export const IMAGE = "localhost/onceward:test";
export const RUNTIME_BASE = "localhost/onceward-runtime-base";
export const BUILD_BASE = "localhost/onceward-build-base";

/** What a container runtime is told by an image. */
interface ImageConfig {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
  readonly WorkingDir: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly StopSignal: string;
  readonly ExposedPorts: Readonly<Record<string, object>>;
  readonly Healthcheck?: object;
}

export interface Unpacked {
  readonly rootfs: string;
  readonly config: ImageConfig;
  readonly architecture: string;
}

/** The image for this machine. */
export interface Built extends Unpacked {
  /** The unpacked base that it was built on. */
  readonly base: string;
  /** The image for the other architecture, which can only be inspected. */
  readonly crossBuilt: Unpacked;
}

export const builtFile = BUILT;

export function readBuilt(): Built {
  return JSON.parse(readFileSync(BUILT, "utf8"));
}

const BUILD_MS_MAX = 12 * 60_000;

/** Debian's builder, with a store of its own. Runs steps in a chroot, so it works inside a container too. */
export async function buildah(...args: readonly string[]): Promise<string> {
  const store = ["--root", join(IMAGE_FOLDER, "store"), "--runroot", join(IMAGE_FOLDER, "run")];
  const { stdout } = await promisify(execFile)("buildah", [...store, "--storage-driver", "vfs", ...args], {
    timeout: BUILD_MS_MAX,
    killSignal: "SIGKILL",
    env: { ...process.env, BUILDAH_ISOLATION: "chroot" },
  });
  return stdout.trim();
}

interface ImageBuild {
  /** The folder with the Dockerfile. */
  readonly source: string;
  readonly version: string;
  readonly revision: string;
  readonly name: string;
  /** The runtime base. */
  readonly base: string;
}

export async function buildImage(
  { source, version, revision, name, base }: ImageBuild,
  ...flags: readonly string[]
): Promise<void> {
  const given = { BUILD_BASE, RUNTIME_BASE: base, VERSION: version, REVISION: revision, SOURCE: "this checkout" };
  const args = Object.entries(given).flatMap(([key, value]) => ["--build-arg", `${key}=${value}`]);
  await buildah("build", "--quiet", "--pull-never", ...flags, ...args, "--tag", name, source);
}
