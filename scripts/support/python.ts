import { createHash } from "node:crypto";
import { join } from "node:path";
import { CACHE, makeOnce } from "./cache.ts";
import { run } from "./run.ts";

/** Longest an installation may take, minutes: gRPC is large, and a machine may be busy. */
const INSTALL_MINUTES_MAX = 5;

let version: string | undefined;

/** The version of `python3`, for cache keys: environments and wheels work only with the version that made them. */
export function pythonVersion(): string {
  version ??= run("python3", ["--version"], { output: "pipe", minutesMax: 1 }).output.trim();
  return version;
}

/**
 * A Python with these packages and nothing else, kept for every later run; resolves to its program. Start tools as
 * modules, with `-m`: the folder is moved to its place after it was filled, which their scripts do not survive.
 */
export async function pythonWith(requirements: readonly string[]): Promise<string> {
  const id = createHash("sha256")
    .update(JSON.stringify([pythonVersion(), requirements]))
    .digest("hex")
    .slice(0, 16);
  const folder = join(CACHE, `python-${id}`);
  await makeOnce(folder, (fresh) => {
    const made = run("python3", ["-m", "venv", fresh], { output: "pipe", minutesMax: INSTALL_MINUTES_MAX });
    const pip = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", ...requirements];
    const installed = made.ok
      ? run(join(fresh, "bin", "python"), pip, { output: "pipe", minutesMax: INSTALL_MINUTES_MAX })
      : made;
    if (!installed.ok) {
      throw new Error(`this needs Python 3.15 or later with venv, and a package index:\n${installed.output}`);
    }
  });
  return join(folder, "bin", "python");
}
