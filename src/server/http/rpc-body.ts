import type { IncomingMessage, ServerResponse } from "node:http";
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { OncewardError } from "../../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";

/**
 * Reads a body, and unpacks it where it is gzip.
 * @throws {OncewardError} INVALID_ARGUMENT as soon as it shows to be too long.
 */
export async function readBody(request: IncomingMessage, response: ServerResponse): Promise<Buffer> {
  if (Number(request.headers["content-length"]) > MESSAGE_BYTES_MAX) throw tooLong();
  // The one thing that a caller may expect: to be told that it may go on.
  if (request.headers.expect !== undefined) response.writeContinue();
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of request.iterator({ destroyOnReturn: false })) {
    length += piece.length;
    if (length > MESSAGE_BYTES_MAX) throw tooLong();
    pieces.push(piece);
  }
  const body = Buffer.concat(pieces);
  return request.headers["content-encoding"] === "gzip" && length > 0 ? unpack(body) : body;
}

/** Whether much may follow of a body that is not read, or nothing though it was announced. */
export function mayBeLong({ headers }: IncomingMessage): boolean {
  const { "content-length": length, "transfer-encoding": pieces, expect } = headers;
  return Number(length) > MESSAGE_BYTES_MAX || pieces !== undefined || expect !== undefined;
}

async function unpack(body: Buffer): Promise<Buffer> {
  try {
    return await promisify(gunzip)(body, { maxOutputLength: MESSAGE_BYTES_MAX });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") throw tooLong();
    throw new OncewardError("INVALID_ARGUMENT", "the body is not valid gzip: compress it, or remove Content-Encoding");
  }
}

function tooLong(): OncewardError {
  return new OncewardError(
    "INVALID_ARGUMENT",
    `the body is longer than ${MESSAGE_BYTES_MAX} bytes: send a smaller request`,
  );
}
