/** The data of a serving embedded store at one time, as the source of a backup. */

import type { Clock } from "../../base/clock.ts";
import { RETENTION_MS_MAX } from "../../base/limits.ts";
import { durationMs, fencingToken } from "../../base/units.ts";
import type { LazyInbox } from "../inbox/access.ts";
import type { StoreSnapshot } from "../port.ts";
import type { CopyDatabase } from "./copy/open.ts";
import { EmbeddedSource } from "./copy/source.ts";
import { formatOfLayout } from "./formats.ts";
import type { EmbeddedInbox } from "./inbox/store.ts";
import { LAYOUT_KEY, TOKEN_KEY } from "./keys.ts";
import type { Database } from "./leveldb/database.ts";
import { freezeDatabase } from "./leveldb/frozen-database.ts";
import type { ReopeningDatabase } from "./leveldb/reopening-database.ts";
import { KnownLosses } from "./losses.ts";

interface SnapshotDeps {
  readonly directory: string;
  readonly clock: Clock;
  readonly disk: ReopeningDatabase;
  readonly inbox: LazyInbox;
}

/** The inbox is frozen first, so that a delivery's record is never older than the delivery. */
export async function takeSnapshot({ directory, clock, disk, inbox }: SnapshotDeps): Promise<StoreSnapshot> {
  const takenAt = clock.now();
  const frozen: Database[] = [];
  try {
    const loaded = (await inbox.find()) as EmbeddedInbox | undefined; // as `openEmbeddedStore` loads it
    if (loaded !== undefined) frozen.push(await loaded.freeze(freezeDatabase));
    frozen.push(await freezeDatabase(disk.database(), directory));
    const [records, events] = frozen.map((one) => forCopy(one, clock)).reverse() as [CopyDatabase, CopyDatabase?];
    const source = new EmbeddedSource({ directory, clock, strict: false }, { records, inbox: events, mark: undefined });
    return { source, takenAt };
  } catch (cause) {
    for (const database of frozen) await database.close();
    throw cause;
  }
}

function forCopy(database: Database, clock: Clock): CopyDatabase {
  const losses = new KnownLosses({ clock, retentionMax: durationMs(RETENTION_MS_MAX) });
  losses.read(database);
  const token = fencingToken(database.read(TOKEN_KEY)?.readBigUInt64BE(0) ?? 0n);
  const lastToken = token > losses.lastToken ? token : losses.lastToken;
  const format = formatOfLayout(database.read(LAYOUT_KEY)?.toString()) ?? 2;
  return { database, losses, lastToken, format, close: () => database.close() };
}
