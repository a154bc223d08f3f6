import { statSync } from "node:fs";

/**
 * A string that changes when a file is edited, replaced (as Kubernetes does) or made readable. Empty if the file is
 * missing or inaccessible.
 */
export function fileVersion(path: string): string {
  try {
    const { ino, ctimeMs, mtimeMs, size } = statSync(path);
    return `${ino} ${ctimeMs} ${mtimeMs} ${size}`;
  } catch {
    return "";
  }
}
