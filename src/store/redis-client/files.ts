/** Reads the files that a connection to Redis needs beside its URL. They may be renewed at any time. */

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext } from "node:tls";
import { credentialErrorReason, decodeExactText } from "../../base/file-text.ts";
import { passwordIn } from "../../base/password-file.ts";
import { showSecretPath } from "../../base/pasted-secret.ts";
import { StoreOpenError } from "../port.ts";
import type { Log } from "./login.ts";

/** Paths of files; empty = not set. */
export interface RedisFiles {
  /** Certificates of the CAs that are trusted instead of the default ones, in PEM. */
  readonly ca: string;
  /** Client certificate, in PEM. */
  readonly certificate: string;
  /** Key of the client certificate, in PEM. */
  readonly privateKey: string;
  /** File with the password for every URL that has none. */
  readonly password: string;
  /** File with the password of the sentinels. */
  readonly sentinelPassword?: string;
}

const SETTINGS = {
  ca: "ONCEWARD_REDIS_CA",
  certificate: "ONCEWARD_REDIS_CERTIFICATE",
  privateKey: "ONCEWARD_REDIS_PRIVATE_KEY",
  password: "ONCEWARD_REDIS_PASSWORD_FILE",
  sentinelPassword: "ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE",
} as const satisfies Record<keyof RedisFiles, string>;

/**
 * Returns a function that reads the files again for each connection. If one has become bad, the log says so once, and
 * the last good ones stay in use.
 * @throws {StoreOpenError} when one is bad from the start.
 */
export function secretsFrom(files: RedisFiles, log: Log): () => ReturnType<typeof secretsOf> {
  let texts = textsOf(files);
  let secrets = secretsOf(texts);
  let warned = "";
  return () => {
    try {
      const found = textsOf(files);
      if (found.join("\n") !== texts.join("\n")) secrets = secretsOf(found);
      texts = found;
      warned = "";
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (reason !== warned)
        log.warn({ reason }, "the new Redis credential files are invalid; the previous ones stay in use");
      warned = reason;
    }
    return secrets;
  };
}

/** Contents of the files; undefined = not set. */
type Texts = readonly [ca: Text, certificate: Text, privateKey: Text, password: Text, sentinelPassword: Text];
type Text = string | undefined;

function textsOf(files: RedisFiles): Texts {
  if ((files.certificate === "") !== (files.privateKey === "")) {
    throw new StoreOpenError(`${SETTINGS.certificate} and ${SETTINGS.privateKey} must be set together`);
  }
  const read = (which: keyof RedisFiles) => {
    const path = files[which] ?? "";
    return path === "" ? undefined : readText(path, SETTINGS[which]);
  };
  return [read("ca"), read("certificate"), read("privateKey"), read("password"), read("sentinelPassword")];
}

function readText(path: string, setting: string): string {
  try {
    return decodeExactText(readFileSync(path));
  } catch (error) {
    // The error is not kept as the cause, because it quotes the path.
    throw new StoreOpenError(`${setting}: cannot read ${showSecretPath(path)}: ${credentialErrorReason(error)}`);
  }
}

function secretsOf([ca, certificate, privateKey, password, sentinelPassword]: Texts) {
  const usesTls = ca !== undefined || certificate !== undefined;
  return {
    secureContext: usesTls ? contextOf([ca, certificate, privateKey]) : undefined,
    password: passwordIn(password),
    sentinelPassword: passwordIn(sentinelPassword),
  };
}

function contextOf([ca, cert, key]: readonly Text[]): SecureContext {
  try {
    if (ca !== undefined) new X509Certificate(ca); // Node would ignore a file without a certificate
  } catch (cause) {
    throw new StoreOpenError(`${SETTINGS.ca} must point to a PEM certificate (${codeOf(cause)})`, { cause });
  }
  try {
    return createSecureContext({ ca, cert, key });
  } catch (cause) {
    const what = `${SETTINGS.certificate} and ${SETTINGS.privateKey} must point to a PEM certificate and its key`;
    throw new StoreOpenError(`${what} (${codeOf(cause)})`, { cause });
  }
}

function codeOf(fault: unknown): string {
  return fault instanceof Error && "code" in fault ? String(fault.code) : String(fault);
}
