/** Opens the databases of an embedded store without starting the store. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Clock } from "../../../base/clock.ts";
import { RETENTION_MS_MAX } from "../../../base/limits.ts";
import { durationMs } from "../../../base/units.ts";
import { silentLogger } from "../../../telemetry/logger.ts";
import { CopyError } from "../../copy/port.ts";
import { StoreOpenError } from "../../port.ts";
import { TUNING } from "../inbox/open.ts";
import type { KeyRange } from "../keys.ts";
import { type OpenDatabase, openDatabase } from "../leveldb/database.ts";
import { KnownLosses } from "../losses.ts";
import { type OpenedDatabase, openChecked, openDirectory } from "../open-database.ts";

/** Open tables count as resident memory, so as few as possible are kept. */
const RECORDS_TUNING = { ...TUNING, maxFileSize: 2 * 1024 * 1024, writeBufferSize: 12 * 1024 * 1024 };

export interface EmbeddedPlace {
  /** An absolute path. */
  readonly directory: string;
  readonly strict: boolean | undefined;
  readonly clock: Clock;
}

export interface CopyDatabase extends OpenedDatabase {
  readonly losses: KnownLosses;
  close(): Promise<void>;
}

/** True if the directory has any of LevelDB's files, even if they are incomplete. */
export function hasDatabase(directory: string): boolean {
  return ["CURRENT", "LOCK"].some((name) => existsSync(join(directory, name)));
}

/** Creates the database if it is missing. @throws {CopyError} */
export async function openForCopy(place: EmbeddedPlace, which: "records" | "inbox"): Promise<CopyDatabase> {
  const { clock, strict } = place;
  const tuning = which === "inbox" ? TUNING : RECORDS_TUNING;
  const openTuned: OpenDatabase = (path, { create }) => openDatabase(path, { create, tuning });
  const losses = new KnownLosses({ clock, retentionMax: durationMs(RETENTION_MS_MAX) });
  let own: ReturnType<typeof openDirectory> | undefined;
  try {
    own = openDirectory(which === "inbox" ? inboxDirectory(place) : place.directory);
    const opening = { own, clock, losses, strict, logger: silentLogger, openDatabase: openTuned, isForCopy: true };
    const opened = await openChecked({ ...opening, storeDirectory: place.directory });
    return { ...opened, losses, close: () => opened.database.close().finally(() => own?.close()) };
  } catch (cause) {
    own?.close();
    throw cause instanceof StoreOpenError ? new CopyError(cause.message, { cause }) : cause;
  }
}

export function inboxDirectory({ directory }: EmbeddedPlace): string {
  return join(directory, "inbox");
}

/** All keys that start with a letter. */
export function kindRange(letter: string): KeyRange {
  return { gte: Buffer.from(letter), lt: Buffer.of(letter.charCodeAt(0) + 1) };
}
