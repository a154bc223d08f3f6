import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Clock } from "../../base/clock.ts";
import { RETENTION_MS_MAX } from "../../base/limits.ts";
import { type DurationMs, durationMs } from "../../base/units.ts";
import type { Strict } from "../../config/safety.ts";
import { type FormatRange, PLAIN_FORMATS } from "../../domain/store-format.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { FORMAT_1_RAISED } from "../advice.ts";
import { LazyInbox } from "../inbox/access.ts";
import type { InboxTestOptions } from "./inbox/open.ts";
import { ID_KEYS } from "./keys.ts";
import { type OpenDatabase, openDatabase } from "./leveldb/database.ts";
import { KnownLosses } from "./losses.ts";
import { openChecked, openDirectory } from "./open-database.ts";
import type { RunningRecordCache } from "./running-cache.ts";
import { EmbeddedStore } from "./store.ts";
import { SWEEP_EVERY_MS } from "./sweep.ts";

/** The subdirectory with the inbox's database. LevelDB ignores it. */
const INBOX_DIRECTORY = "inbox";

/** Options of {@link openEmbeddedStore}. Those from `sweepEveryMs` on are for tests. */
export interface EmbeddedOptions {
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly strict?: Strict;
  /** By default that of a sidecar without a key file. */
  readonly formatRange?: FormatRange;
  /** Longest time that any namespace keeps a result; by default the longest that the settings allow. */
  readonly retentionMax?: DurationMs;
  /** True if `onceward copy --merge` opens it, which also works on a store that a loss has stopped. */
  readonly isForMerge?: boolean;
  /** How often to look for expired records, ms. */
  readonly sweepEveryMs?: number;
  /** Opens the database, so that a test can stand between the store and its disk. */
  readonly openDatabase?: OpenDatabase;
  /** The cache of running records, so that a test can empty it as a restart does. */
  readonly running?: RunningRecordCache;
  /** The known losses, so that a test can add one while the store serves. */
  readonly losses?: KnownLosses;
  readonly inbox?: InboxTestOptions;
}

/**
 * Opens the store in a directory. A missing directory is created, readable by its owner alone. Only the last writes are
 * read.
 * @throws {StoreOpenError} if another process has it open, it cannot be written, a newer onceward has written it, or
 * some of it is missing.
 */
export async function openEmbeddedStore(options: EmbeddedOptions): Promise<EmbeddedStore> {
  const { clock, logger, running, strict, isForMerge = false, sweepEveryMs = SWEEP_EVERY_MS } = options;
  const { retentionMax = durationMs(RETENTION_MS_MAX), formatRange = PLAIN_FORMATS } = options;
  const { losses = new KnownLosses({ clock, retentionMax }) } = options;
  const own = openDirectory(resolve(options.directory));
  const opening = {
    own,
    clock,
    losses,
    logger,
    strict,
    filtered: ID_KEYS,
    isForMerge,
    format: formatRange.min,
    formatMax: formatRange.max,
  };
  const open = () => openChecked({ ...opening, openDatabase: options.openDatabase ?? openDatabase });
  const directory = join(own.path, INBOX_DIRECTORY);
  let store: EmbeddedStore;
  const inbox = new LazyInbox({
    mayExist: () => existsSync(directory),
    load: async () => {
      const { openEmbeddedInbox } = await import("./inbox/open.ts");
      const parent = { own, formats: store.formats };
      const checks = { strict, isForMerge, storeDirectory: own.path };
      return openEmbeddedInbox({ ...options.inbox, parent, directory, clock, logger, checks, retentionMax });
    },
  });
  try {
    const opened = await open();
    if (opened.wasRaised) logger.info({ directory: own.path }, FORMAT_1_RAISED);
    const deps = { own, clock, logger, running, sweepEveryMs, losses, inbox, formatRange };
    store = new EmbeddedStore({ ...deps, ...opened, reopen: open });
    return store;
  } catch (cause) {
    own.close();
    throw cause;
  }
}
