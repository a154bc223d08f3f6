import { within } from "../../base/wait.ts";
import { sourceIdOf } from "../../domain/inbox/entry.ts";
import { LazyInbox } from "../inbox/access.ts";
import { type IdempotencyStore, StoreOpenError } from "../port.ts";
import { DatabaseClock } from "./clock.ts";
import { Rejection } from "./errors.ts";
import { readSecrets } from "./login.ts";
import { NewerSchema } from "./meta.ts";
import { Session, type SessionDeps } from "./session.ts";
import { type Periods, PostgresStore } from "./store.ts";

export interface PostgresOptions extends Omit<SessionDeps, "time"> {
  /** How long to wait for the database before the store is returned without it, ms. */
  readonly firstCheckMs: number;
  /** For tests. */
  readonly time?: DatabaseClock;
  readonly periods?: Partial<Periods>;
}

/**
 * Opens the store, and creates its schema if there is none. A database that is down or rejects the login is no error:
 * the store's status gives the reason until that is fixed.
 * @throws {StoreOpenError} if a file cannot be read, or the schema is newer than this version.
 */
export async function openPostgresStore(options: PostgresOptions): Promise<IdempotencyStore> {
  try {
    readSecrets(options.login);
  } catch (error) {
    throw error instanceof Rejection ? new StoreOpenError(error.message) : error;
  }
  const session = new Session({ ...options, time: options.time ?? new DatabaseClock() });
  await within(session.check(), options.firstCheckMs);
  const cause = session.obstacle?.error.cause;
  if (cause instanceof NewerSchema) {
    await session.close();
    throw new StoreOpenError(cause.message);
  }
  const inbox = new LazyInbox({
    isShared: true,
    mayExist: () => true,
    hasSource: async (source) => {
      const sql = "SELECT 1 FROM onceward.sources WHERE source = $1 AND record IS NOT NULL";
      return (await session.read(sql, [sourceIdOf(source)])).length > 0;
    },
    load: async () => new (await import("./inbox/store.ts")).PostgresInbox(session),
  });
  return new PostgresStore(session, inbox, {
    sweepMs: 1000,
    duplicatesMs: 1000,
    inspectMs: 30_000,
    ...options.periods,
  });
}
