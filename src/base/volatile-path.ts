import { statfsSync } from "node:fs";
import { dirname } from "node:path";

/** File systems by the number that Linux's statfs reports. */
const VOLATILE = new Map([
  [0x01021994, "tmpfs"],
  [0x858458f6, "ramfs"],
  [0x794c7630, "a container's overlay"],
]);

/**
 * Names the file system of a path if a restart or a new container empties it. A path that does not exist yet has the
 * file system of its nearest ancestor.
 */
export function volatileFileSystem(path: string): string | undefined {
  try {
    return VOLATILE.get(statfsSync(path).type);
  } catch (error) {
    const isMissing = error instanceof Error && "code" in error && error.code === "ENOENT";
    return isMissing && dirname(path) !== path ? volatileFileSystem(dirname(path)) : undefined;
  }
}
