/**
 * A client picks a new random boundary when it retries a multipart form, so the fingerprint ignores boundaries. The
 * HTTP middlewares in the client libraries do the same.
 */
import type { Hash } from "node:crypto";

/** Matches a multipart media type. */
const FORM = /^\s*(multipart\/[^;\s]+)\s*;/i;
const BOUNDARY = /;\s*boundary=(?:"([^"]+)"|([^;\s"]+))/i;

/** The content type as it is fingerprinted. A multipart type loses its parameters, which contain the boundary. */
export function countedType(contentType: string): string {
  return FORM.exec(contentType)?.[1]?.toLowerCase() ?? contentType;
}

/** Hashes a multipart body without its boundaries. */
export class BoundaryFilter {
  readonly #delimiter: Buffer;
  readonly #hash: Hash;
  /** The last bytes of the previous piece, which may be the start of a delimiter. */
  #rest = Buffer.alloc(0);

  private constructor(boundary: string, hash: Hash) {
    this.#delimiter = Buffer.from(`--${boundary}`, "latin1");
    this.#hash = hash;
  }

  /** Returns undefined if the body is not multipart. */
  static of(contentType: string, hash: Hash): BoundaryFilter | undefined {
    const [, quoted, bare] = (FORM.test(contentType) && BOUNDARY.exec(contentType)) || [];
    const boundary = quoted ?? bare;
    return boundary === undefined ? undefined : new BoundaryFilter(boundary, hash);
  }

  update(piece: Buffer): void {
    let left = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    for (let offset = left.indexOf(this.#delimiter); offset >= 0; offset = left.indexOf(this.#delimiter)) {
      this.#hash.update(left.subarray(0, offset + "--".length));
      left = left.subarray(offset + this.#delimiter.length);
    }
    const hashableEnd = Math.max(left.length - this.#delimiter.length + 1, 0);
    this.#hash.update(left.subarray(0, hashableEnd));
    this.#rest = Buffer.from(left.subarray(hashableEnd));
  }

  end(): void {
    this.#hash.update(this.#rest);
  }
}
