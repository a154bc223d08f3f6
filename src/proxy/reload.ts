import { statSync } from "node:fs";
import { runEvery } from "../base/wait.ts";
import type { HttpRoute } from "../config/http-routes.ts";
import { type Environment, readSettings } from "../config/load.ts";
import type { Logger } from "../telemetry/logger.ts";

/** How often the settings file is looked at, ms: whoever turns a guard off does not want to wait. */
const LOOK_MS = 1000;

interface Watched {
  readonly environment: Environment;
  readonly logger: Logger;
}

/**
 * Calls `apply` with the routes of the settings file whenever it has changed, until the returned function is called. A
 * file with mistakes is logged, and changes nothing. All other settings are read at the start only.
 */
export function watchRoutes(
  { environment, logger }: Watched,
  apply: (routes: readonly HttpRoute[]) => void,
): () => void {
  const path = environment.ONCEWARD_CONFIG?.trim() ?? "";
  if (path === "") return () => {};
  let seen = changeOf(path);
  return runEvery(LOOK_MS, () => {
    const now = changeOf(path);
    if (now === seen) return;
    seen = now;
    readSettings(environment).then(
      ({ settings }) => {
        apply(settings.http.routes);
        logger.info({ path }, "the routes of the settings file have been read again");
      },
      (error: unknown) => logger.error({ path, err: error }, "the settings file has mistakes: the last routes apply"),
    );
  });
}

/** A file that is replaced, as Kubernetes does, has another inode. */
function changeOf(path: string): string {
  const found = statSync(path, { throwIfNoEntry: false });
  return found === undefined ? "" : `${found.ino} ${found.mtimeMs} ${found.size}`;
}
