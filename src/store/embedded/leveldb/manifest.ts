import { LevelBytes } from "./level-bytes.ts";
import { readLevelLog } from "./level-log.ts";

/** The state of a database according to LevelDB's MANIFEST, which is the sum of the changes appended there. */
export interface Manifest {
  /** Number of the oldest log whose writes are in no table yet. */
  readonly log: number;
  /** By their numbers. */
  readonly tables: ReadonlyMap<number, TableInfo>;
}

export interface TableInfo {
  /** In bytes. */
  readonly length: number;
  /** Its first and last keys, as Latin-1. */
  readonly first: string;
  readonly last: string;
}

/** LevelDB appends this many bytes to each key, for the number and the kind of its write. */
export const TAG_BYTES = 8;

/** Reads a MANIFEST; undefined if it cannot be read to its end. LevelDB does not open such a database either. */
export function readManifest(file: Buffer): Manifest | undefined {
  let log: number | undefined;
  const tables = new Map<number, TableInfo>();
  try {
    for (const appended of readLevelLog(file)) {
      if (!("parts" in appended)) return undefined;
      log = applyChange(Buffer.concat(appended.parts), tables) ?? log;
    }
  } catch (cause) {
    if (cause instanceof RangeError) return undefined; // it ends within a number
    throw cause;
  }
  return log === undefined ? undefined : { log, tables };
}

/**
 * Applies a change to `tables`, and returns the number of the log if the change contains one. Each field starts with
 * its number.
 */
function applyChange(change: Buffer, tables: Map<number, TableInfo>): number | undefined {
  let log: number | undefined;
  for (const fields = new LevelBytes(change); fields.hasMore;) {
    const field = fields.number();
    switch (field) {
      case 1: // name of the order of keys
        fields.string();
        break;
      case 2:
        log = fields.number();
        break;
      case 3: // number of the next file
      case 4: // number of the last write
      case 9: // number of an older log, in old databases
        fields.number();
        break;
      case 5: // where merging continues: level and key
        fields.number();
        fields.string();
        break;
      case 6: // a deleted table: level and number
        fields.number();
        tables.delete(fields.number());
        break;
      case 7: {
        // a new table: level, number, length, first and last key
        fields.number();
        const table = fields.number();
        const key = () => fields.string().subarray(0, -TAG_BYTES).toString("latin1");
        tables.set(table, { length: fields.number(), first: key(), last: key() });
        break;
      }
      default:
        throw new RangeError(`LevelDB writes no field ${field}`);
    }
  }
  return log;
}
