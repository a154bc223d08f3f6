/** The certificate and key that the injector shows to the API server. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { type EpochMs, epochMs } from "../base/units.ts";
import { injectorVariable } from "../config/injector-settings.ts";

export interface KeyPair {
  /** In PEM, the leaf certificate first. */
  readonly certificate: string;
  readonly key: string;
}

export interface CheckedKeyPair extends KeyPair {
  readonly notAfter: EpochMs;
}

/**
 * Checks that key and certificate belong together, so that a half-finished rotation is never served.
 * @throws {Error} if one is unreadable, or if they do not match.
 */
export function checkKeyPair({ certificate, key }: KeyPair): CheckedKeyPair {
  const leaf = readPem("certificate", () => new X509Certificate(certificate));
  const own = readPem("private_key", () => createPrivateKey(key));
  if (!leaf.checkPrivateKey(own)) {
    const both = `${injectorVariable("private_key")} and ${injectorVariable("certificate")}`;
    throw new Error(`the private key does not match the certificate: ${both} must point to a matching pair`);
  }
  return { certificate, key, notAfter: epochMs(leaf.validToDate.getTime()) };
}

function readPem<T>(setting: "certificate" | "private_key", read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const what = setting === "certificate" ? "a certificate" : "a private key without a passphrase";
    throw new Error(`${injectorVariable(setting)} must point to a PEM file with ${what}`, { cause });
  }
}
