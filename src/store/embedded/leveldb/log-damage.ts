/**
 * Finds the acknowledged writes that LevelDB will not be able to read from its logs. LevelDB goes on without them,
 * mentions it only in its own file `LOG`, and deletes the logs.
 */
import { linkSync } from "node:fs";
import { join } from "node:path";
import { type FencingToken, fencingToken } from "../../../base/units.ts";
import { hasCode } from "../../disk.ts";
import { readIfExists } from "../inspect.ts";
import { TOKEN_KEY } from "../keys.ts";
import { LevelBytes } from "./level-bytes.ts";
import { bytesAfterDamage, readLevelLog } from "./level-log.ts";

/**
 * Length of the header before the entries of a write, in bytes: its number among all writes, and its number of entries.
 */
const WRITE_HEADER_BYTES = 12;

/** Damage to the logs of a database. */
export interface LogDamage {
  readonly what: string;
  /** Names of the damaged logs. */
  readonly logs: readonly string[];
  /** The last token before the damage; 0 if it is unknown. */
  readonly after: FencingToken;
  /** False if only the last write is unreadable, which a power failure may have torn before it was acknowledged. */
  readonly isProven: boolean;
}

/** Reads all logs, the oldest first. It takes about 4 ms a megabyte. */
export function findLogDamage(directory: string, logs: readonly string[]): LogDamage | undefined {
  const damaged = new Set<string>();
  const before: (readonly Buffer[])[] = [];
  let lostBytes = 0;
  let isProven = false;
  for (const log of logs) {
    const content = readLog(join(directory, log));
    if (content === undefined)
      return { what: `the disk cannot read the log ${log}`, logs: [log], after: fencingToken(0n), isProven: true };
    if (damaged.size > 0 && content.length > 0) isProven = true;
    for (const appended of readLevelLog(content)) {
      if ("lostBytes" in appended) {
        damaged.add(log);
        lostBytes += appended.lostBytes;
      } else if (damaged.size === 0) {
        before.push(appended.parts);
      }
    }
    const bytes = bytesAfterDamage(content);
    if (bytes === 0) continue;
    if (!damaged.has(log)) lostBytes += bytes;
    damaged.add(log);
    isProven = true;
  }
  if (damaged.size === 0) return undefined;
  const what = `the log ${[...damaged].join(" and ")} is damaged: ${lostBytes} bytes of it cannot be read`;
  return { what, logs: [...damaged], after: lastTokenOf(before), isProven };
}

/**
 * Reads a log; undefined if the disk cannot read it. It is empty if another process that has the database open has
 * moved the log into a table.
 */
function readLog(path: string): Buffer | undefined {
  try {
    return readIfExists(path) ?? Buffer.alloc(0);
  } catch (cause) {
    if (hasCode(cause, "EIO")) return undefined;
    throw cause;
  }
}

/** Finds the last token in the writes. Each write that mints tokens also stores the last one. */
function lastTokenOf(writes: ReadonlyArray<readonly Buffer[]>): FencingToken {
  for (const parts of writes.toReversed()) {
    const entries = new LevelBytes(Buffer.concat(parts), WRITE_HEADER_BYTES);
    while (entries.hasMore) {
      const isDeletion = entries.number() === 0;
      const key = entries.string();
      const value = isDeletion ? undefined : entries.string();
      if (value?.length === 8 && key.equals(TOKEN_KEY)) return fencingToken(value.readBigUInt64BE(0));
    }
  }
  return fencingToken(0n);
}

/**
 * Keeps the damaged logs beside the database, for later analysis, and says where. They get a second name, which needs
 * no space on a disk that may be full.
 */
export function keepDamaged(directory: string, { logs }: LogDamage): string {
  const kept = logs.flatMap((log) => {
    try {
      linkSync(join(directory, log), join(directory, `${log}.damaged`));
    } catch (cause) {
      if (!hasCode(cause, "EEXIST")) return []; // not every file system supports hard links
    }
    return [`${log}.damaged`];
  });
  return kept.length === 0 ? "" : `; kept as ${kept.join(" and ")}`;
}
