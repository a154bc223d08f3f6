/** The archives in a release's folder. Each has a store that the release's own programs wrote for one test. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "vitest";
import type { Safety } from "../../src/config/safety.ts";
import { SECOND } from "../support/commands.ts";
import { COMPILE_CACHE } from "../support/program.ts";
import { freshFolder } from "../support/sidecar.ts";
import { copyInto } from "./backup.ts";
import { buildIn } from "./builds.ts";
import { PLACES, type PlaceName } from "./places.ts";
import { folderOf } from "./releases.ts";
import { ROOT } from "./tree.ts";

const NOTES = "notes.json";
const SHARED_CLOCK = join(ROOT, "test/docs/receiver/shared-clock.cjs");
/** Clocks resume this long after the recording, when its leases and backoffs have ended. */
const PAUSE_MS = 600 * SECOND;
const TICK_MS = 20;

export const snapshotFile = (folder: string, name: string) => join(folder, `${name}.tar.gz`);

/** Archives a folder, with the current time and with what the test must know about the recorded run. */
export function saveSnapshot(contents: string, file: string, notes: object = {}): void {
  writeFileSync(join(contents, NOTES), JSON.stringify({ recordedAt: Date.now(), ...notes }));
  const withoutLogs = ["LOG", "LOG.old", "LOCK"].map((name) => `--exclude=${name}`);
  const anonymous = ["--owner=0", "--group=0", "--numeric-owner"];
  execFileSync("tar", ["-czf", file, "--sort=name", ...withoutLogs, ...anonymous, "-C", contents, "."]);
}

/** Unpacks an archive into a temporary folder. `settings` start a sidecar on its embedded store, at its time. */
export function unpackSnapshot<Notes = object>(version: string, name: string) {
  const { path, remove } = freshFolder();
  execFileSync("tar", ["-xzf", snapshotFile(folderOf(version), name), "-C", path]);
  const notes: Notes & { readonly recordedAt: number } = JSON.parse(readFileSync(join(path, NOTES), "utf8"));
  const aheadMs = notes.recordedAt + PAUSE_MS - Date.now();
  const settings = {
    ONCEWARD_STORE: `embedded:${path}/embedded`,
    NODE_OPTIONS: `${COMPILE_CACHE.NODE_OPTIONS} --require=${JSON.stringify(SHARED_CLOCK)}`,
    CLOCK_FILE: join(path, "clock"),
  };
  writeFileSync(settings.CLOCK_FILE, String(aheadMs));
  return { path, remove, notes, aheadMs, settings };
}

interface Recorded {
  readonly version: string;
  readonly name: string;
  readonly kind: PlaceName;
  /** Opens a new store instead, and then merges the archive's embedded store into it. */
  readonly isMerged?: boolean;
  readonly safety?: Partial<Safety>;
}

/**
 * Opens one of an archive's stores in this process. Until the test ends, the store's clock and `Date.now` run on from
 * the archive's time, so no other test of the file may run concurrently. `openStore` is an option of the inbox's lab.
 */
export async function openSnapshot<Notes = object>(
  { onTestFinished }: Pick<TestContext, "onTestFinished">,
  { version, name, kind, isMerged = false, safety }: Recorded,
) {
  const { path, remove, notes, aheadMs } = unpackSnapshot<Notes>(version, name);
  const place = await PLACES[kind]();
  const { now } = Date;
  onTestFinished(() => {
    Date.now = now;
    remove();
    return place.remove();
  });
  if (!isMerged) await place.load(path);
  Date.now = () => now() + aheadMs;
  const { store, pass, nowUs, stop } = await place.serve(await buildIn(ROOT), Date.now() * 1000, safety);
  let ticked = Promise.resolve();
  const ticking = setInterval(() => {
    ticked = ticked.then(() => pass(Date.now() - nowUs() / 1000));
  }, TICK_MS);
  onTestFinished(async () => {
    clearInterval(ticking);
    await ticked;
    await stop();
  });
  const from = { kind: "embedded", directory: join(path, "embedded") } as const;
  if (isMerged) await copyInto(from, { url: place.url, nowUs: nowUs() }, true);
  return { notes, openStore: async () => store };
}
