import { createHash, createHmac } from "node:crypto";

/** Length of a digest in a log, hexadecimal digits. */
const DIGITS = 16;

/** Makes digests for a log. With a secret nobody can find out what they stand for by trying. */
export class Digester {
  readonly #secret: Uint8Array | undefined;

  constructor(secret: Uint8Array | undefined) {
    this.#secret = secret;
  }

  /** The digest of a text or of bytes. `kind` keeps equal ones of different meaning apart. */
  digest(kind: "request" | "scope" | "key", value: string | Uint8Array): string {
    const hash = this.#secret === undefined ? createHash("sha256") : createHmac("sha256", this.#secret);
    return hash.update(`${kind}:`).update(value).digest("hex").slice(0, DIGITS);
  }
}
