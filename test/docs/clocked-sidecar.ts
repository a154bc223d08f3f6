/** A sidecar process and a shell that share a clock, which the test can set and move. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import { run } from "./followed.ts";

const SHARED_CLOCK = join(import.meta.dirname, "receiver/shared-clock.cjs");

/** @param startsAt the clock's first time, ms since 1970 */
export async function openClockedSidecar(settings: Readonly<Record<string, string>>, startsAt = Date.now()) {
  const { path: folder, remove } = freshFolder();
  const clock = { CLOCK_FILE: join(folder, "clock"), NODE_OPTIONS: `--require ${JSON.stringify(SHARED_CLOCK)}` };
  let offsetMs = 0;
  const advance = (ms: number): void => {
    offsetMs += ms;
    // Replaced atomically, because the sidecar reads it at any time.
    writeFileSync(`${clock.CLOCK_FILE}.new`, String(offsetMs));
    renameSync(`${clock.CLOCK_FILE}.new`, clock.CLOCK_FILE);
  };
  advance(startsAt - Date.now());
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder}/store`, ...clock, ...settings });
  onTestFinished(async () => {
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    remove();
  });
  const env = { ...clock, ONCEWARD_ADDRESS: sidecar.ready.listen };
  const shell = (command: string, variables: Readonly<Record<string, string>> = {}): Promise<string> =>
    run("bash", ["-c", `cd "$FOLDER"\n${command}`], { ...env, FOLDER: folder, ...variables });
  return { ready: sidecar.ready, log: sidecar.stdout, folder, env, advance, shell };
}
