import { hash } from "node:crypto";

/**
 * The SHA-256 of `data`, 32 bytes. It is converted from a string, because creating a Buffer takes Node three times as
 * long as hashing a hundred bytes.
 */
export function sha256(data: Uint8Array | string): Buffer {
  return Buffer.from(hash("sha256", data, "binary"), "latin1");
}
