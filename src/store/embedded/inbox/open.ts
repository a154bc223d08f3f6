import type { Clock } from "../../../base/clock.ts";
import type { DurationMs } from "../../../base/units.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import { withRemedy } from "../../disk.ts";
import type { LoadedInbox } from "../../inbox/access.ts";
import { StoreOpenError } from "../../port.ts";
import type { CheckOptions } from "../check-directory.ts";
import type { OwnDirectory } from "../directory.ts";
import type { EmbeddedFormats } from "../formats.ts";
import { type OpenDatabase, openDatabase } from "../leveldb/database.ts";
import { KnownLosses } from "../losses.ts";
import { openChecked, openDirectory } from "../open-database.ts";
import { FreeSpace, readFreeBytes } from "./free-space.ts";
import { HEAD_KEYS } from "./keys.ts";
import { loadSources } from "./load.ts";
import { PayloadFiles } from "./payload-files.ts";
import { EmbeddedInbox, type LoadedDatabase } from "./store.ts";

/**
 * LevelDB maps each open table into memory, and every page that was read counts as resident until the table is closed.
 * These are its lowest limits, 64 tables of 1 MiB, so that memory does not grow with the backlog.
 */
export const TUNING = { maxOpenFiles: 74, maxFileSize: 1024 * 1024, writeBufferSize: 4 * 1024 * 1024 } as const;

/** Lets a test stand between the inbox and its disk. */
export interface InboxTestOptions {
  readonly openDatabase?: OpenDatabase;
  readonly readFreeBytes?: () => number;
}

interface InboxOptions extends InboxTestOptions {
  /** The directory and the format of the records. */
  readonly parent: { readonly own: OwnDirectory; readonly formats: EmbeddedFormats };
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly checks: CheckOptions;
  readonly retentionMax: DurationMs;
}

/**
 * Opens or creates the inbox's database, with the same checks as the records' database.
 * @throws {StoreOpenError}
 */
export async function openEmbeddedInbox(options: InboxOptions): Promise<LoadedInbox> {
  const { directory, clock, logger, checks, retentionMax } = options;
  const { formats } = options.parent;
  const replaced = options.parent.own.findReplaced();
  if (replaced !== undefined) throw new StoreOpenError(`${replaced} was removed or replaced: restart this sidecar`);
  const own = openDirectory(directory);
  const losses = new KnownLosses({ clock, retentionMax });
  const files = new PayloadFiles(directory);
  const openTuned: OpenDatabase = (path, opening) =>
    (options.openDatabase ?? openDatabase)(path, { ...opening, tuning: TUNING });
  const open = async (): Promise<LoadedDatabase> => {
    const opened = await openChecked({
      own,
      clock,
      losses,
      logger,
      ...checks,
      formatMax: formats.max,
      filtered: HEAD_KEYS,
      openDatabase: openTuned,
    });
    try {
      await files.cleanUp(opened.database);
      return { ...opened, sources: await loadSources(opened.database) };
    } catch (cause) {
      await opened.database.close();
      own.noteClosed();
      throw new StoreOpenError(`cannot load the inbox in ${directory}: ${withRemedy(cause)}`, { cause });
    }
  };
  const space = new FreeSpace(options.readFreeBytes ?? (() => readFreeBytes(directory)), clock);
  try {
    return new EmbeddedInbox(await open(), { own, clock, logger, losses, files, space, formats, reopen: open });
  } catch (cause) {
    own.close();
    throw cause;
  }
}
