/** The sidecar's CPU with encryption, beside the same build without it. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { KEY_BYTES, keyIdOf } from "../../src/config/encryption/key-file.ts";
import type { Options } from "../options.ts";
import { featureCost } from "../side-by-side/feature-cost.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";

const CASES = [
  ["client", 100],
  ["client", 1000],
  ["client-replay", 1000],
  ["embedded-client", 1000],
  ["redis", 100],
  ["guard", 100],
] as const;

export function encryption(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  return featureCost({ suite: "encryption", cases: CASES, env: writeKeyFile(deps.workspace.directory) }, options, deps);
}

/** Returns the settings that use it. */
function writeKeyFile(directory: string): Record<string, string> {
  const key = randomBytes(KEY_BYTES);
  const path = join(directory, "encryption.keys");
  writeFileSync(path, key.toString("base64"));
  return { ONCEWARD_ENCRYPTION_KEYS: path, ONCEWARD_ENCRYPTION_KEY_ID: keyIdOf(key) };
}
