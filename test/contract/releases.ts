import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Encryption } from "./builds.ts";
import latest from "./latest-release.json" with { type: "json" };
import { readRecording } from "./recording.ts";
import type { Stored } from "./stored.ts";

/** The only release whose programs are run, and whose APIs are compared. It need not have a folder in stored/. */
export const LATEST_RELEASE: { readonly version: string; readonly commit: string } = latest;

/** A release whose stores are recorded. */
export interface Release {
  /** The name of its folder, such as `0.2.0-cbf7019`. */
  readonly version: string;
  readonly commit: string;
  /** Has the recorded stores: see README.md. */
  readonly folder: string;
  /** The format of those stores. */
  readonly format: 1 | 2 | 3;
  readonly stored: Stored;
}

export function readRelease(folder: string): Release {
  type Contents = Stored & Pick<Release, "commit"> & Partial<Pick<Release, "format">>;
  const { commit, format = 1, ...stored } = readRecording<Contents>(folder, "stored");
  return { version: basename(folder), commit, folder, format, stored };
}

export const folderOf = (version: Release["version"]) => join(import.meta.dirname, "stored", version);

/** Oldest first. Every later version opens all of their data. */
export const RELEASES: readonly Release[] = globSync("*", { cwd: folderOf("") })
  .map((version) => readRelease(folderOf(version)))
  .sort((a, b) => a.format - b.format || a.version.localeCompare(b.version, "en", { numeric: true }));

/** The settings for a release's `encrypted/` folder. Its key file has one key, after a comment with the id. */
export function encryptionOf(folder: string): Encryption {
  const path = join(folder, "encryption.keys");
  return { encryption_keys: path, encryption_key_id: /\b[0-9a-f]{8}\b/.exec(readFileSync(path, "utf8"))?.[0] ?? "" };
}
