import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import type { Address } from "./bulk.ts";

/** The key that the clients give an effect for its provider. */
export function downstreamKeyOf({ namespace, operation, stream, key }: Address, part?: string): string {
  const digest = sha256.create();
  for (const text of [namespace, operation, stream, key, ...(part === undefined ? [] : [part])]) {
    const bytes = new TextEncoder().encode(text);
    digest.update(Uint8Array.of(0, 0, bytes.length >> 8, bytes.length & 0xff)).update(bytes);
  }
  return bytesToHex(digest.digest());
}
