/** Decodes text files as editors save them, and explains why a file cannot be read. It also runs in the console. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/** Two characters of UTF-16. */
const START_BYTES = 4;

/** A file's bytes are not text. The message gives the cause and the fix. */
export class NotTextError extends Error {
  override readonly name = "NotTextError";
}

/**
 * Decodes UTF-8, or the encoding that a byte order mark names. Invalid bytes become U+FFFD, so a comment may be in any
 * encoding.
 * @throws {NotTextError}
 */
export function decodeText(bytes: Uint8Array): string {
  return withoutNul(decoderFor(bytes).decode(bytes));
}

/** Like {@link decodeText}, but rejects invalid bytes, for content in which every character counts. */
export function decodeExactText(bytes: Uint8Array): string {
  try {
    return withoutNul(decoderFor(bytes, { fatal: true }).decode(bytes));
  } catch (error) {
    throw error instanceof NotTextError ? error : new NotTextError("it is not UTF-8 text: save it as UTF-8");
  }
}

/** A decoder like {@link decodeText}'s, for a file that is read in pieces. @throws {NotTextError} */
export function streamDecoder(start: Uint8Array): InstanceType<typeof TextDecoder> {
  // Only the first characters are checked: a later NUL may be part of a cell, or the damaged end of a log.
  decodeText(start.subarray(0, START_BYTES));
  return decoderFor(start);
}

function decoderFor(start: Uint8Array, options?: { readonly fatal: boolean }): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(start) ?? "utf-8", options);
}

/** UTF-16 without a byte order mark can be valid UTF-8, with a NUL beside each letter. */
function withoutNul(text: string): string {
  if (!text.includes("\0")) return text;
  throw new NotTextError("it is binary, or UTF-16 without a byte order mark: save it as UTF-8 text");
}

const READ_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  ENOTDIR: "there is no such file",
  EACCES: "permission denied",
  EPERM: "permission denied",
  EISDIR: "it is a directory",
  ELOOP: "it is a symbolic link loop",
  ENAMETOOLONG: "its name is too long",
  EIO: "disk I/O error",
};

/** Explains in words why a file could not be read. */
export function readErrorReason(error: unknown): string {
  if (error instanceof NotTextError) return error.message;
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  return READ_ERRORS[code] ?? `system error ${code === "" ? String(error) : code}`;
}

/** Like {@link readErrorReason}, for a file that may hold a certificate or key. Windows exports those as binary DER. */
export function credentialErrorReason(error: unknown): string {
  return `${readErrorReason(error)}${error instanceof NotTextError ? ", and a certificate or key as PEM" : ""}`;
}
