/** The certificate and key of a TLS listener. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { type EpochMs, epochMs } from "./units.ts";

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
 * @param names the variables that name the two files, for errors
 * @throws {Error} if one is unreadable, or if they do not match.
 */
export function checkKeyPair({ certificate, key }: KeyPair, names: KeyPair): CheckedKeyPair {
  const leaf = readPem("certificate", names, () => new X509Certificate(certificate));
  const own = readPem("key", names, () => createPrivateKey(key));
  if (!leaf.checkPrivateKey(own)) {
    const both = `${names.key} and ${names.certificate}`;
    const order =
      leaf.ca && certificate.split("BEGIN CERTIFICATE").length > 2 ? ", with the CAs after the certificate" : "";
    throw new Error(`the private key does not match the certificate: ${both} must point to a matching pair${order}`);
  }
  return { certificate, key, notAfter: epochMs(leaf.validToDate.getTime()) };
}

function readPem<T>(part: keyof KeyPair, names: KeyPair, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const what = part === "certificate" ? "a certificate" : "a private key without a passphrase";
    throw new Error(`${names[part]} must point to a PEM file with ${what}`, { cause });
  }
}
