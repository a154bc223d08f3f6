import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { StoreFormat } from "../../src/domain/store-format.ts";
import { ALL_VERSIONS } from "../support/versions.ts";
import type { Encryption } from "./builds.ts";
import type { Stored } from "./stored.ts";

/** A release, by what it was made to store. */
export interface Release {
  readonly version: string;
  readonly commit: string;
  /** Has the recorded stores: see README.md. */
  readonly folder: string;
  /** The highest format that it reads without a key file, and the format of its plain stores. */
  readonly format: StoreFormat;
  readonly stored: Stored;
}

export function readRelease(folder: string): Release {
  const { commit, format = 1, ...stored } = JSON.parse(readFileSync(join(folder, "stored.json"), "utf8"));
  return { version: basename(folder), commit, folder, format, stored };
}

/** All of them, oldest first: what users have stored is opened by every later version. */
export const RELEASES: readonly Release[] = globSync("stored/*", { cwd: import.meta.dirname })
  .map((path) => readRelease(join(import.meta.dirname, path)))
  .sort((a, b) => a.format - b.format || a.version.localeCompare(b.version, "en", { numeric: true }));

/** It has the API of all earlier releases, so the slow API comparisons need only this one. */
export const LATEST_RELEASE = RELEASES.at(-1);

/** The releases whose programs are built and run. Tests of recorded stores use all {@link RELEASES}. */
export const RUNNING_RELEASES = RELEASES.filter(
  (release) => ALL_VERSIONS || release === LATEST_RELEASE || release.commit.startsWith("295178a"),
);

/** The settings for a release's `encrypted/` folder. Its key file has one key, after a comment with the id. */
export function encryptionOf(folder: string): Encryption {
  const path = join(folder, "encryption.keys");
  return { encryption_keys: path, encryption_key_id: /\b[0-9a-f]{8}\b/.exec(readFileSync(path, "utf8"))?.[0] ?? "" };
}
