/** Temporal's command line, which contains its development server. */
import { join } from "node:path";
import { CACHE } from "./cache.ts";
import { installFromConda } from "./conda.ts";

const VERSION = "1.7.0";
const FOLDER = join(CACHE, `temporalio-cli-${VERSION}`);

/** Returns the path of the program. */
export async function ensureTemporal(): Promise<string> {
  await installFromConda(FOLDER, [`temporalio-cli=${VERSION}`]);
  return join(FOLDER, "env", "bin", "temporal");
}
