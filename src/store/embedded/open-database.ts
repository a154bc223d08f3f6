/** Opens a LevelDB directory after checking it for damage. The records and the inbox each have one. */

import type { Clock } from "../../base/clock.ts";
import { epochMs, type FencingToken, fencingToken } from "../../base/units.ts";
import { DEFAULT_FORMAT, type StoreFormat } from "../../domain/store-format.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { HAS_FORMAT_1, NEEDS_KEY_FILE } from "../advice.ts";
import { withDatabaseRemedy, withRemedy } from "../disk.ts";
import { StoreOpenError } from "../port.ts";
import { type CheckOptions, checkDirectory, settleLosses } from "./check-directory.ts";
import { describeCopyMark, readCopyMark } from "./copy-mark.ts";
import { makeDirectory, OwnDirectory } from "./directory.ts";
import { formatOfLayout, formatWrites } from "./formats.ts";
import {
  EVERY_KEY,
  FIRST_LAYOUT,
  FORMAT_KEY,
  type KeyRange,
  LAYOUT_KEY,
  LAYOUTS,
  TOKEN_KEY,
  UPGRADED_KEY,
} from "./keys.ts";
import type { Database, OpenDatabase } from "./leveldb/database.ts";
import type * as frozen from "./leveldb/frozen-database.ts";
import type { KnownLosses } from "./losses.ts";

/** Creates the directory if it is missing. @throws {StoreOpenError} */
export function openDirectory(path: string): OwnDirectory {
  try {
    makeDirectory(path);
  } catch (cause) {
    throw new StoreOpenError(`cannot create the directory ${path}: ${withRemedy(cause)}`, { cause });
  }
  try {
    return new OwnDirectory(path);
  } catch (cause) {
    throw new StoreOpenError(openFailure(path, cause), { cause });
  }
}

interface OpenContext extends CheckOptions {
  readonly own: OwnDirectory;
  readonly clock: Clock;
  readonly losses: KnownLosses;
  readonly logger: Logger;
  readonly openDatabase: OpenDatabase;
  /** The keys that are often looked up before they exist: see `leveldb/key-filter.ts`. */
  readonly filtered?: KeyRange;
  /** The format of a new database; 2 if absent. */
  readonly format?: StoreFormat;
  /** The highest format to open; any if absent. */
  readonly formatMax?: StoreFormat;
  /** Opens the database even if `onceward copy` has marked it. */
  readonly isForCopy?: boolean;
}

export interface OpenedDatabase {
  readonly database: Database;
  /** The last fencing token that was minted in this database. */
  readonly lastToken: FencingToken;
  readonly format: StoreFormat;
  /** This open has raised it from format 1. */
  readonly wasRaised?: boolean;
}

/** Opens the database once its directory has been checked, and records what is missing. */
export async function openChecked(opening: OpenContext): Promise<OpenedDatabase> {
  const { own, losses, openDatabase, logger, filtered, formatMax = 3 } = opening;
  const onFailure = (err: unknown) =>
    logger.warn(
      { err, directory: own.path },
      "cannot read the stored ids: new keys cause more disk writes until a retry",
    );
  let database: Database | undefined;
  try {
    const check = checkDirectory(own.path, opening);
    database = await openDatabase(own.path, {
      create: check.isNew,
      ...(filtered && { filter: { range: filtered, onFailure, scanKeys } }),
    });
    own.noteOpened();
    const { isEmpty, format, wasRaised = false } = await checkLayout(database, opening);
    if (format > formatMax) throw new StoreOpenError(`${own.path}: ${NEEDS_KEY_FILE}`);
    const token = fencingToken(database.read(TOKEN_KEY)?.readBigUInt64BE(0) ?? 0n);
    losses.read(database);
    if (isEmpty) await losses.add(database, { what: "", from: epochMs(0) });
    for (const { what, after = token } of check.lost) await recordLoss({ what, after }, database, opening);
    settleLosses(own.path, check);
    return { database, format, wasRaised, lastToken: token > losses.lastToken ? token : losses.lastToken };
  } catch (cause) {
    await database?.close();
    own.noteClosed();
    throw cause instanceof StoreOpenError
      ? cause
      : new StoreOpenError(openFailure(own.path, cause, opening.isForCopy || opening.isForMerge), { cause });
  }
}

/** Loads the reader of tables when it is first needed. */
async function* scanKeys(...args: Parameters<typeof frozen.scanKeys>): AsyncGenerator<unknown> {
  yield* (await import("./leveldb/frozen-database.ts")).scanKeys(...args);
}

/** Records a loss in the database and logs it. Writes acknowledged until the token `after` are not lost. */
async function recordLoss(
  { what, after }: { readonly what: string; readonly after: FencingToken },
  database: Database,
  { own, losses, logger }: OpenContext,
): Promise<void> {
  await losses.add(database, { what, from: epochMs(Number(after / 1000n)) });
  logger.error({ directory: own.path }, `acknowledged records are lost: ${what}`);
}

/** Checks that this version can read the database. A new one gets its format, and a sidecar raises format 1 to 2. */
async function checkLayout(
  database: Database,
  { own: { path: directory }, clock, format: configured = DEFAULT_FORMAT, isForCopy, isForMerge }: OpenContext,
): Promise<Pick<OpenedDatabase, "format" | "wasRaised"> & { readonly isEmpty: boolean }> {
  const copy = readCopyMark(database);
  if (copy !== undefined && !isForCopy) throw new StoreOpenError(`${directory} ${describeCopyMark(copy)}`);
  const found = copy?.layout ?? database.read(LAYOUT_KEY)?.toString();
  const known = formatOfLayout(found);
  const upgraded = database.read(UPGRADED_KEY);
  // `onceward copy` raises nothing, so that a backup before an upgrade leaves the way back open.
  if (found === FIRST_LAYOUT && isForMerge) throw new StoreOpenError(`${directory} ${HAS_FORMAT_1}`);
  if (known !== undefined && (upgraded !== undefined || isForCopy)) return { isEmpty: false, format: known };
  if (known === undefined && found !== undefined) {
    const readable = [FIRST_LAYOUT, ...Object.values(LAYOUTS)].join(", ");
    const versions = `layout ${found}, and this one reads layouts ${readable}`;
    const remedy = "use that version, or another directory: records are not migrated";
    throw new StoreOpenError(`${directory} was written by another version of onceward (${versions}): ${remedy}`);
  }
  const isEmpty = (await database.keys(EVERY_KEY, 1)).length === 0;
  // The version is the first entry that is ever written, so damage at the beginning of the log may have removed it.
  if (found === undefined && !isEmpty && database.read(TOKEN_KEY) === undefined) {
    throw new StoreOpenError(`${directory} holds a database that is not onceward's: use another directory`);
  }
  const format = known ?? (isEmpty ? configured : database.read(FORMAT_KEY) === undefined ? DEFAULT_FORMAT : 3);
  // One atomic batch, so that after a crash the database has either format.
  await database.write(formatWrites(format, isEmpty ? 0 : Number(upgraded ?? clock.now())));
  return { isEmpty, format, wasRaised: found === FIRST_LAYOUT };
}

function openFailure(directory: string, cause: unknown, isForCopy = false): string {
  const inner = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause;
  if (inner instanceof Error && "code" in inner && inner.code === "LEVEL_LOCKED") {
    const orElse = isForCopy ? "name it as sidecar:<address> for a backup or --merge" : "use another directory";
    return `another onceward has ${directory} open: one process owns a directory, so stop it or ${orElse}`;
  }
  return `cannot open the database in ${directory}: ${withDatabaseRemedy(inner, directory)}`;
}
