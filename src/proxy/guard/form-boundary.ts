/** A form that is sent again has another boundary, so it counts without, as in the middlewares of the clients. */

/** The media type of a form. */
const FORM = /^\s*(multipart\/[^;\s]+)\s*;/i;
const BOUNDARY = /;\s*boundary=(?:"([^"]+)"|([^;\s"]+))/i;

/** What of a content type counts: that of a form without its parameters. */
export function countedType(contentType: string): string {
  return FORM.exec(contentType)?.[1]?.toLowerCase() ?? contentType;
}

/** Takes the boundary out of a form's body while that comes. */
export class BoundaryFilter {
  readonly #delimiter: Buffer;
  /** What may be the beginning of a delimiter. */
  #rest = Buffer.alloc(0);

  private constructor(boundary: string) {
    this.#delimiter = Buffer.from(`--${boundary}`, "latin1");
  }

  /** Undefined = the body is no form, and counts as it is. */
  static of(contentType: string): BoundaryFilter | undefined {
    const [, quoted, bare] = (FORM.test(contentType) && BOUNDARY.exec(contentType)) || [];
    const boundary = quoted ?? bare;
    return boundary === undefined ? undefined : new BoundaryFilter(boundary);
  }

  /** What counts of the body so far, and was not returned before. */
  take(piece: Buffer): Buffer {
    const counted: Buffer[] = [];
    let left = Buffer.concat([this.#rest, piece]);
    for (let at = left.indexOf(this.#delimiter); at >= 0; at = left.indexOf(this.#delimiter)) {
      counted.push(left.subarray(0, at), DASHES);
      left = left.subarray(at + this.#delimiter.length);
    }
    const sure = Math.max(left.length - this.#delimiter.length + 1, 0);
    this.#rest = left.subarray(sure);
    return Buffer.concat([...counted, left.subarray(0, sure)]);
  }

  /** What is left when the body has ended. */
  end(): Buffer {
    return this.#rest;
  }
}

const DASHES = Buffer.from("--");
