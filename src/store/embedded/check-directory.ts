import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fencingToken } from "../../base/units.ts";
import { type Strict, stopsAtLoss } from "../../config/safety.ts";
import { syncDirectory } from "../disk.ts";
import { StoreOpenError } from "../port.ts";
import { inspectDirectory } from "./inspect.ts";
import { findLogDamage, keepDamaged, type LogDamage } from "./leveldb/log-damage.ts";
import {
  deleteUnrecordedLosses,
  type FoundLoss,
  readUnrecordedLosses,
  writeUnrecordedLosses,
} from "./unrecorded-losses.ts";

/**
 * Name of a file by which an operator accepts that data is lost. It is deleted once the store has gone on without it.
 */
const ACCEPT_LOSS_FILE = "accept-loss";
/** Name of a file that keeps the store stopped after a merge has opened it, which removes the traces of the loss. */
const UNACCEPTED_FILE = "unaccepted-loss";

export interface CheckOptions {
  readonly strict: Strict;
  /** The directory in ONCEWARD_STORE, if this database is in a subdirectory. */
  readonly storeDirectory?: string;
  /** Opens the database for `onceward copy --merge` even if a loss has stopped it. It stays stopped for sidecars. */
  readonly isForMerge?: boolean;
}

export interface DirectoryCheck {
  /** True if there is no database yet. */
  readonly isNew: boolean;
  /** Losses that LevelDB passes over, and that the database does not know of yet. */
  readonly lost: readonly FoundLoss[];
  /** True if an operator has yet to accept a loss. */
  readonly isStopped: boolean;
}

/**
 * Decides whether LevelDB may open a directory, before LevelDB changes anything there. A second start would no longer
 * find the loss.
 * @throws {StoreOpenError} if LevelDB would start with an empty database, or go on without records that callers may
 * rely on.
 */
export function checkDirectory(directory: string, options: CheckOptions): DirectoryCheck {
  const found = inspectDirectory(directory);
  if (found.kind === "new") return { isNew: true, lost: [], isStopped: false };
  if (found.kind === "broken") {
    const orStartEmpty = "or set ONCEWARD_STORE to another directory to start without records";
    throw new StoreOpenError(`${corrupt(directory, found.what)} Copy it again with all its files, ${orStartEmpty}`);
  }
  const { logs } = found;
  const missing = found.kind === "log_missing" ? found.what : undefined;
  const damage = findLogDamage(directory, logs);
  const acceptLoss = join(directory, ACCEPT_LOSS_FILE);
  const stop = existsSync(acceptLoss) ? undefined : whyStopped(directory, { missing, damage }, options);
  if (stop !== undefined && !options.isForMerge) {
    throw new StoreOpenError(`${stop} To accept the loss and continue, create the empty file ${acceptLoss}`);
  }
  if (stop !== undefined) {
    writeFileSync(join(directory, UNACCEPTED_FILE), "", { mode: 0o600 });
    syncDirectory(directory);
  }
  const lost: FoundLoss[] = [];
  // Later logs have later tokens, so the logs that are left do not say when the missing one began.
  if (missing !== undefined) lost.push({ what: missing, ...(logs.length > 0 && { after: fencingToken(0n) }) });
  if (damage !== undefined) lost.push({ what: damage.what + keepDamaged(directory, damage), after: damage.after });
  return { isNew: false, lost: withUnrecorded(directory, lost), isStopped: stop !== undefined };
}

/** Describes a loss that needs an operator, and what to do before accepting it. */
function whyStopped(
  directory: string,
  { missing, damage }: { readonly missing: string | undefined; readonly damage: LogDamage | undefined },
  { strict, storeDirectory = directory }: CheckOptions,
): string | undefined {
  // A backup moves the log into a table, so one that was made from this very directory has none of the lost writes.
  const command = `onceward copy file:BACKUP embedded:${storeDirectory} --merge --pause`;
  const merge = `If you have a backup that is newer than this directory, first merge it with "${command}".`;
  if (missing !== undefined) return `${corrupt(directory, missing)} Restore the file if you can. ${merge}`;
  if (!stopsAtLoss(strict)) return undefined;
  const prefix = strict ? "strict: " : "";
  if (damage && (damage.isProven || strict)) return `${prefix}${corrupt(directory, damage.what)} ${merge}`;
  if (!existsSync(join(directory, UNACCEPTED_FILE))) return undefined;
  return `${prefix}${directory} has lost records. ${merge}`;
}

function corrupt(directory: string, what: string): string {
  return `${directory} is corrupt: ${what}. Nothing in it was changed.`;
}

/**
 * Adds the losses that earlier starts found but could not record in the database. All of them are written to a file.
 */
function withUnrecorded(directory: string, lost: readonly FoundLoss[]): readonly FoundLoss[] {
  const before = readUnrecordedLosses(directory);
  const more = lost.filter(({ what }) => !before.some((known) => known.what === what));
  const all = [...before, ...more];
  if (more.length > 0) writeUnrecordedLosses(directory, all);
  return all;
}

/** Cleans up once the database has recorded the losses. The operator has to accept the next loss separately. */
export function settleLosses(directory: string, { isStopped }: DirectoryCheck): void {
  deleteUnrecordedLosses(directory);
  if (isStopped) return;
  for (const name of [UNACCEPTED_FILE, ACCEPT_LOSS_FILE]) rmSync(join(directory, name), { force: true });
}
