/** The backup file of a release. It is kept compressed. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { openMergeTarget, openSource, openTarget, type Side, type SideDeps } from "../../src/app/copy-sides.ts";
import { durationMs, epochMs, epochUs } from "../../src/base/units.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { copyStore } from "../../src/store/copy/copy.ts";
import { noCounts } from "../../src/store/copy/items.ts";
import { mergeStore } from "../../src/store/copy/merge/merge.ts";
import type { HoldPolicy } from "../../src/store/copy/records.ts";
import { freshFolder } from "../support/sidecar.ts";
import type { Build } from "./builds.ts";

const FILE = "onceward.backup.gz";

interface Backup extends HoldPolicy {
  /** The release's folder. */
  readonly folder: string;
  /** The store to back up or restore to, as in `ONCEWARD_STORE`. */
  readonly url: string;
  readonly nowUs: number;
}

function depsAt(nowUs: number): SideDeps {
  const timeout = durationMs(30_000);
  return {
    commandTimeout: timeout,
    connectTimeout: timeout,
    postgres: { postgres_password_file: "", postgres_timeout: timeout },
    random: Math.random,
    addressMap: [],
    sentinelUsername: "",
    strict: undefined,
    clock: { now: () => epochMs(Math.floor(nowUs / 1000)), nowUs: () => epochUs(nowUs) },
  };
}

/** Backs up a store with the code of a build. */
export async function saveBackup({ from }: Build, { folder, url, nowUs }: Backup): Promise<void> {
  const sides = await from<typeof import("../../src/app/copy-sides.ts")>("src/app/copy-sides.ts");
  const { writeBackup } = await from<typeof import("../../src/store/copy/backup/write.ts")>(
    "src/store/copy/backup/write.ts",
  );
  const [deps, temporary] = [depsAt(nowUs), freshFolder()];
  const path = join(temporary.path, "backup");
  const source = await sides.openSource(parseStore(url), deps, true);
  try {
    await source.survey(() => {});
    await writeBackup(source, { path, startedAt: deps.clock.now(), onProgress() {} });
    writeFileSync(join(folder, FILE), gzipSync(readFileSync(path)));
  } finally {
    await source.close();
    temporary.remove();
  }
}

/** Restores a release's backup with the current code, or merges it into an existing store. */
export async function restoreBackup({ folder, ...target }: Backup, merges = false): Promise<void> {
  const temporary = freshFolder();
  const path = join(temporary.path, "backup");
  writeFileSync(path, gunzipSync(readFileSync(join(folder, FILE))));
  await copyInto({ kind: "file", path }, target, merges).finally(temporary.remove);
}

/** Copies or merges with the current code, at the given time. */
export async function copyInto(from: Side, to: Omit<Backup, "folder">, merges: boolean): Promise<void> {
  const { url, nowUs, ...policy } = to;
  const deps = depsAt(nowUs);
  const source = await openSource(from, deps, false);
  const target = await (merges ? openMergeTarget : openTarget)(parseStore(url), deps);
  const options = { ...policy, finish: true, acceptLostStreams: true, onProgress() {}, onNotice() {} } as const;
  try {
    if ("swap" in target) await mergeStore(source, target, { ...options, check: false, added: noCounts() });
    else await copyStore(source, target, options);
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}
