/** Reads the file that `encryption_keys` names. No message shows a line of it. */
import { createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { decodeText, readErrorReason } from "../../base/file-text.ts";
import { showSecretPath } from "../../base/pasted-secret.ts";
import { trimInput } from "../input-schema.ts";
import { ConfigError } from "../load.ts";
import type { Settings } from "../settings.ts";

export const KEY_BYTES = 32;
/** 32 bytes in either base64 alphabet. */
const KEY_LINE = /^[\w+/-]{43}=?$/;
const LOST_LINE = /^lost\s+([0-9a-f]{8})$/i;

export interface EncryptionKeys {
  readonly byId: ReadonlyMap<string, Buffer>;
  /** The ids of keys that are gone for good. */
  readonly lost: ReadonlySet<string>;
  /** The id of the key that encrypts; empty if new data is stored as plain text. */
  readonly currentId: string;
  /** Called for each value whose key is not among them. */
  readonly onMissing?: ((id: string, message: string) => void) | undefined;
}

/** The id is stored with every encrypted value, so it must never change. */
export function keyIdOf(key: Buffer): string {
  return createHmac("sha256", key).update("onceward key id").digest().toString("hex", 0, 4);
}

/**
 * Undefined if there is no key file.
 * @throws {ConfigError} that names every bad line.
 */
export function readKeyFile(
  settings: Pick<Settings, "encryption_keys" | "encryption_key_id">,
): EncryptionKeys | undefined {
  const { encryption_keys: path, encryption_key_id: currentId } = settings;
  if (path === "") return undefined;
  const label = `ONCEWARD_ENCRYPTION_KEYS: ${showSecretPath(path)}`;
  const byId = new Map<string, Buffer>();
  const lost = new Set<string>();
  const problems: string[] = [];
  for (const [n, line] of readLines(path, label).entries()) {
    const text = trimInput(line.replace(/#.*/s, ""));
    const lostId = LOST_LINE.exec(text)?.[1];
    if (lostId !== undefined) lost.add(lostId.toLowerCase());
    else if (KEY_LINE.test(text)) byId.set(keyIdOf(Buffer.from(text, "base64")), Buffer.from(text, "base64"));
    else if (text !== "") {
      problems.push(`${label}: line ${n + 1} must be a key (32 bytes in base64), "lost" and a key id, or a # comment`);
    }
  }
  if (problems.length > 0) throw new ConfigError(problems);
  if (byId.size === 0) throw new ConfigError([`${label}: has no key: add the output of onceward key`]);
  // Otherwise a wrong but valid file would be used unnoticed, and no other sidecar could read what this one writes.
  if (currentId !== "" && !byId.has(currentId)) {
    const has = `${showSecretPath(path)} has only ${[...byId.keys()].join(", ")}`;
    throw new ConfigError([`ONCEWARD_ENCRYPTION_KEY_ID: is ${currentId}, but ${has}: add the key, or fix the id`]);
  }
  return { byId, lost: lost.difference(byId), currentId };
}

function readLines(path: string, label: string): string[] {
  try {
    return decodeText(readFileSync(path)).split(/\r\n?|\n/);
  } catch (error) {
    throw new ConfigError([`${label}: cannot be read: ${readErrorReason(error)}`]);
  }
}
