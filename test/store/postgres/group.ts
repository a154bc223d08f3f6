/** A primary with a replica, and sidecars that each have their own name for the primary. */
import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, type TestContext } from "vitest";
import { folder } from "../../copy/lab.ts";
import type { PostgresParts } from "../../support/postgres-harness.ts";
import type { PostgresServer } from "../../support/postgres-server.ts";
import { POLL, releasedStoreAt, replicaOf, server, storeAt } from "./lab.ts";

const VERSIONS = { "this version": storeAt, "the latest release": releasedStoreAt };
type Version = keyof typeof VERSIONS;

export async function group({ skip }: Pick<TestContext, "skip">, isSynchronous: boolean) {
  const primary = await server();
  const database = await primary.newDatabase();
  // The store passes its check before it gets the replica.
  await (await storeAt(primary.url(database))).close();
  const replica = await replicaOf(primary, isSynchronous);
  /** A sidecar with a name of its own for the primary. */
  async function sidecar(version: Version = "this version", parts: PostgresParts = {}) {
    const name = join(folder(), "db");
    const pointAt = (target: PostgresServer) => {
      rmSync(name, { force: true });
      symlinkSync(target.folder, name);
    };
    pointAt(primary);
    const url = primary.url(database).replace(encodeURIComponent(primary.folder), encodeURIComponent(name));
    const store =
      (await VERSIONS[version](url, { periods: { inspectMs: 200 }, ...parts })) ?? skip("the clone has no history");
    return { store, pointAt };
  }
  const inMeta = async (field: string) =>
    (await replica.sql(`SELECT state::jsonb -> '${field}' AS value FROM onceward.meta`, database))[0]?.value;
  return { primary, replica, database, sidecar, inMeta };
}

/** Starts the replica as the primary, with the commits up to now and without those of `lose`. */
export async function failOverLosing<Lost>(
  primary: PostgresServer,
  replica: PostgresServer,
  lose: () => Promise<Lost>,
) {
  const [{ lsn } = {}] = await primary.sql("SELECT pg_current_wal_lsn() AS lsn");
  await expect.poll(() => replica.sql(`SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`), POLL).toHaveLength(1);
  await replica.stop();
  const lost = await lose();
  await primary.stop();
  await replica.resume();
  await replica.promote();
  return lost;
}
