/** Decodes text files as editors save them, and explains why a file cannot be read. */

/**
 * The text of a file without its byte order mark: UTF-8, or UTF-16 as Windows saves "Unicode". Undefined if it is
 * neither.
 */
export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    // With `fatal`, invalid bytes throw and are not replaced.
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** Recognizes the encoding by the byte order mark, or else by a zero byte beside the first letter. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (first === undefined || second === undefined) return "utf-8";
  if (first > 0 && second === 0) return "utf-16le";
  return first === 0 && second > 0 ? "utf-16be" : "utf-8";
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
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  return READ_ERRORS[code] ?? `system error ${code === "" ? String(error) : code}`;
}
