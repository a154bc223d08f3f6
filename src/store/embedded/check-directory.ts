import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fencingToken } from "../../base/units.ts";
import { StoreOpenError } from "../port.ts";
import { inspectDirectory } from "./inspect.ts";
import { findLogDamage, keepDamaged } from "./leveldb/log-damage.ts";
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

export interface DirectoryCheck {
  /** True if there is no database yet. */
  readonly isNew: boolean;
  /** Losses that LevelDB passes over, and that the database does not know of yet. */
  readonly lost: readonly FoundLoss[];
}

/**
 * Decides whether LevelDB may open a directory, before LevelDB changes anything there. A second start would no longer
 * find the loss.
 * @throws {StoreOpenError} if LevelDB would start with an empty database, or go on without records that callers may
 * rely on.
 */
export function checkDirectory(directory: string, strict: boolean | undefined): DirectoryCheck {
  const found = inspectDirectory(directory);
  if (found.kind === "new") return { isNew: true, lost: [] };
  const acceptLoss = join(directory, ACCEPT_LOSS_FILE);
  const explain = (what: string) => `${directory} is corrupt: ${what}. Nothing in it was changed.`;
  if (found.kind === "broken") {
    const orStartEmpty = "or set ONCEWARD_STORE to another directory to start without records";
    throw new StoreOpenError(`${explain(found.what)} Copy it again with all its files, ${orStartEmpty}`);
  }
  const { logs } = found;
  const isAccepted = existsSync(acceptLoss);
  const orAcceptLoss = `to accept the loss and continue, create the empty file ${acceptLoss}`;
  if (found.kind === "log_missing" && !isAccepted) {
    throw new StoreOpenError(`${explain(found.what)} Restore the file; ${orAcceptLoss}`);
  }
  const damage = findLogDamage(directory, logs);
  if (damage !== undefined && strict && !isAccepted) {
    throw new StoreOpenError(`strict: ${explain(damage.what)} Restore an intact backup; ${orAcceptLoss}`);
  }
  const lost: FoundLoss[] = [];
  // Later logs have later tokens, so the logs that are left do not say when the missing one began.
  if (found.kind === "log_missing")
    lost.push({ what: found.what, ...(logs.length > 0 && { after: fencingToken(0n) }) });
  if (damage !== undefined) lost.push({ what: damage.what + keepDamaged(directory, damage), after: damage.after });
  return { isNew: false, lost: withUnrecorded(directory, lost) };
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
export function settleLosses(directory: string): void {
  rmSync(join(directory, ACCEPT_LOSS_FILE), { force: true });
  deleteUnrecordedLosses(directory);
}
