/** Tells a crash, a failover and a restore apart. All three invalidate `onceward.run`. */
import { DatabaseError } from "pg";
import type { Query } from "./connection.ts";

/** Identifies the history of the data. A part is absent if the server does not report it. */
export interface Lineage {
  /** The OID of `onceward.meta`, which changes when the schema is created again. */
  readonly table?: string | undefined;
  /** The system identifier, which a server shares with its replicas and base backups. */
  readonly system?: string | undefined;
  /** It changes with each promotion and each point-in-time recovery. */
  readonly timeline?: string | undefined;
}

export interface Server extends Lineage {
  /** True if it was a streaming replica, and has not restarted since its promotion. */
  readonly wasReplica: boolean;
}

/** In order of the data that they can lose. Files that were put back on the same timeline look like a crash. */
export const CAUSES = ["crash", "failover", "restore"] as const;
export type Cause = (typeof CAUSES)[number];

/** Must run in a transaction. Some providers remove or restrict the functions that it calls. */
export async function readServer(query: Query): Promise<Server> {
  const [own] = await query<{ oid: string }>("SELECT 'onceward.meta'::regclass::oid::text AS oid");
  const [control] = await queryIfSupported<{ system: string }>(
    query,
    "SELECT system_identifier::text AS system FROM pg_control_system()",
  );
  const [log] = await queryIfSupported<{ timeline: string; was_replica: boolean }>(
    query,
    `SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8) AS timeline,
      pg_last_wal_receive_lsn() IS NOT NULL AS was_replica`,
  );
  return { table: own?.oid, system: control?.system, timeline: log?.timeline, wasReplica: log?.was_replica === true };
}

/** Runs a statement without parameters in a transaction. If the server rejects it, it has no rows and no effect. */
async function queryIfSupported<Row>(query: Query, sql: string): Promise<Row[]> {
  const rows = await query<Row>(`SAVEPOINT optional; ${sql}`).catch((error: unknown) =>
    error instanceof DatabaseError ? [] : Promise.reject(error),
  );
  await query("ROLLBACK TO optional; RELEASE optional");
  return rows;
}

/** What has replaced the data. `before` is undefined if only releases up to 0.11.0 have served the store. */
export function causeOf(before: Lineage | undefined, server: Server): Cause {
  if (before === undefined) return server.wasReplica ? "failover" : "crash";
  const differs = (part: keyof Lineage) => Boolean(before[part] && server[part] && before[part] !== server[part]);
  if (differs("table") || differs("system")) return "restore";
  if (!differs("timeline")) return "crash";
  return server.wasReplica ? "failover" : "restore";
}
