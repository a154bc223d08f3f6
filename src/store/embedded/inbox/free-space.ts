import { statfsSync } from "node:fs";
import type { Clock } from "../../../base/clock.ts";

/** Disk space that the inbox leaves to the records and to LevelDB's compactions. */
export const RESERVED_BYTES = 256 * 1024 * 1024;
const READ_EVERY_MS = 1000;

/** Infinite if the file system does not report it. A full disk is then noticed by a failed write. */
export function readFreeBytes(directory: string): number {
  try {
    const { bavail, bsize, blocks } = statfsSync(directory);
    return blocks === 0 ? Infinity : bavail * bsize;
  } catch {
    return Infinity;
  }
}

/** Tracks the free disk space, reading it at most once a second. */
export class FreeSpace {
  readonly #read: () => number;
  readonly #clock: Clock;
  #bytes = 0;
  #readAt = -Infinity;

  constructor(read: () => number, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
  }

  /** Returns `disk` unless this many more bytes fit above the reserve. */
  shortage(bytes = 0): "disk" | undefined {
    const now = this.#clock.now();
    if (Math.abs(now - this.#readAt) >= READ_EVERY_MS) [this.#bytes, this.#readAt] = [this.#read(), now];
    return this.#bytes - bytes < RESERVED_BYTES ? "disk" : undefined;
  }

  /** Counts a write until the next read. */
  use(bytes: number): void {
    this.#bytes -= bytes;
  }
}
