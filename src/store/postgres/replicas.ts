/** Finds the replicas that a failover could promote, and whether commits wait for them. */
import type { Query } from "./connection.ts";

/** Which of the physical replicas a commit waits for. Without a replica, it is `all` if commits would wait for one. */
export type WaitsFor = "none" | "some" | "all";

export interface Replicas {
  readonly waitsFor: WaitsFor;
  /** Says why a failover can lose acknowledged writes, with the fix. Undefined if it cannot. */
  readonly risk: string | undefined;
}

/**
 * A logical subscriber is connected to a database, and a backup or a log archiver replays nothing. A role without
 * pg_read_all_stats sees only their names. Unlike the view pg_stat_replication, its function is rarely restricted.
 */
const PHYSICAL_REPLICAS = `
  SELECT application_name AS name, s.state IS NULL AS is_hidden
  FROM pg_stat_get_wal_senders() s JOIN pg_stat_activity USING (pid)
  WHERE datname IS NULL AND CASE WHEN s.state IS NULL THEN application_name NOT IN ('pg_basebackup', 'pg_receivewal')
    ELSE s.replay_lsn IS NOT NULL END
  ORDER BY 1`;

/** @param standbys the server's `synchronous_standby_names` */
export async function readReplicas(query: Query, standbys: string): Promise<Replicas> {
  const replicas = await query<{ name: string; is_hidden: boolean }>(PHYSICAL_REPLICAS);
  const [first] = replicas;
  if (first === undefined) return { waitsFor: standbys === "" ? "none" : "all", risk: undefined };
  const listed = namesIn(standbys);
  if (listed.includes("*") || replicas.some(({ name }) => listed.includes(name.toLowerCase()))) {
    return { waitsFor: replicas.length === 1 ? "all" : "some", risk: undefined };
  }
  const orGrant = first.is_hidden ? ". If it is only a backup tool, grant pg_read_all_stats to the sidecar's role" : "";
  const risk =
    `commits do not wait for the replica "${first.name}", so a failover can lose the latest records: add it to ` +
    `synchronous_standby_names, or set ONCEWARD_DURABILITY=none to accept that${orGrant}`;
  return { waitsFor: "none", risk };
}

/** The words of a list such as `ANY 1 (a, "b-2")`. PostgreSQL ignores their case, even in quotes. */
function namesIn(standbys: string): string[] {
  const words = standbys.toLowerCase().matchAll(/"((?:[^"]|"")*)"|[^\s,()]+/g);
  return [...words].map(([word, quoted]) => quoted?.replaceAll('""', '"') ?? word);
}
