/** A restore is noticed even if it gets the transaction id that once created the schema, and nothing else is. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { schemaScript } from "../../../src/store/postgres/schema.ts";
import { onceward } from "../../cli/process.ts";
import { copy, countReplays, embedded, folder, gapsOf, readySidecar, runEffects, sidecarOn } from "../../copy/lab.ts";
import { keySettings } from "../../encryption/keys.ts";
import { type PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { countKept, effect, isInGap, owned, POLL, server, storeAt } from "./lab.ts";

const STRICT = { ONCEWARD_STRICT: "true" };

/** As the guide says. Autovacuum could take a transaction id. */
async function provision() {
  const db = await server({ settings: ["autovacuum = off"] });
  const database = await db.newDatabase();
  return { db, database, url: db.url(database), sql: (text: string) => db.sql(text, database) };
}

/** Charges A, dumps, charges B, loses the host, and restores the dump on a server that was set up in the same way. */
async function loseHost(...options: readonly string[]) {
  const old = await provision();
  const store = await storeAt(old.url);
  await effect(store, "a0");
  await old.db.client("pg_dump", "--format=custom", "--file=dump", old.database);
  const lostAt = await effect(store, "b0");
  await store.close();
  const next = await provision();
  const dump = join(old.db.folder, "dump");
  await next.db.client("pg_restore", "--single-transaction", ...options, "--dbname", next.database, dump);
  expect(await next.sql("SELECT FROM onceward.run WHERE xid = xmin"), "the ids are equal").toHaveLength(1);
  return { ...next, lostAt };
}

describe("a restore on a rebuilt server", () => {
  it("stops a strict sidecar until the loss is accepted", async () => {
    const { url, lostAt } = await loseHost();
    const store = await storeAt(url, { strict: true });
    expect(store.status().reason).toMatch(/strict: it was re/);
    await expect.poll(() => store.lossConfirmation?.waiting(), POLL).toHaveLength(1);
    expect(isInGap(store, lostAt)).toBe(true);
    await store.lossConfirmation?.accept(["main"]);
    expect([await countKept(store, "a", 1), await countKept(store, "b", 1)]).toEqual([1, 0]);
    await store.close();
    expect((await storeAt(url, { strict: true })).status().reason).toBe("");
  });

  it("is a gap window, also if the tables get their owner afterwards", async () => {
    const { url, sql, lostAt } = await loseHost("--no-owner");
    await sql(`ALTER TABLE onceward.run OWNER TO ${ROLE}; GRANT ALL ON SCHEMA onceward TO ${ROLE};
      GRANT ALL ON ALL TABLES IN SCHEMA onceward TO ${ROLE}`);
    const store = await storeAt(url);
    await expect.poll(() => isInGap(store, lostAt), POLL).toBe(true);
  });

  it("is a gap window in a copy that is made before any sidecar has served it", async () => {
    const [{ url, lostAt }, target] = [await loseHost(), embedded()];
    await copy(url, target, "--finish");
    const gaps = await gapsOf(await readySidecar(target));
    expect(gaps.filter(({ from, to }) => from <= lostAt && lostAt <= to)).toHaveLength(1);
  });

  it("is still a gap window after a copy from it was started", async () => {
    const { url, lostAt } = await loseHost();
    await copy(url, embedded());
    const store = await storeAt(url);
    await expect.poll(() => isInGap(store, lostAt), POLL).toBe(true);
  });

  it("stays ready if a release before 0.11.0 has already served it", async () => {
    const { url, sql } = await loseHost();
    // Such a sidecar missed the restore and wrote its row. A dump has no transaction ids, so it cannot record that.
    await sql("UPDATE onceward.writers SET at = at + 1");
    expect((await storeAt(url, { strict: true })).status()).toMatchObject({ reason: "", gaps: [] });
  });
});

describe("there is no gap window", () => {
  async function used() {
    const provisioned = await provision();
    await fill(provisioned.url);
    return provisioned;
  }
  async function fill(url: string) {
    const sidecar = await readySidecar(url);
    await runEffects(sidecar, 3);
    await sidecar.stop();
  }
  async function expectWhole(url: string, environment = {}) {
    const sidecar = await sidecarOn(url, { ...STRICT, ...environment });
    await expect.poll(sidecar.readiness, POLL).toMatch(/^200|accept-loss/);
    expect([await gapsOf(sidecar), await countReplays(sidecar, 3)]).toEqual([[], 3]);
  }
  function psql(db: PostgresServer, database: string, script: string) {
    writeFileSync(join(db.folder, "script.sql"), script);
    return db.client("psql", "--single-transaction", "--set=ON_ERROR_STOP=1", "--file=script.sql", database);
  }

  it("after the schema was created with psql -1", async () => {
    const { db, database, url } = await provision();
    await psql(db, database, schemaScript(ROLE));
    await fill(url);
    await expectWhole(url);
  });

  it("after a copy into a new database", async () => {
    const [source, { url }] = [embedded(), await provision()];
    await fill(source);
    await copy(source, url);
    await expectWhole(url);
  });

  it("after an upgrade of the format", async () => {
    const { url } = await used();
    const keys = keySettings(folder());
    const sidecar = await readySidecar(url, { ONCEWARD_ENCRYPTION_KEYS: keys.ONCEWARD_ENCRYPTION_KEYS });
    const { stdout } = await onceward(["upgrade", "--format=3", "--yes", "--force", `--address=${sidecar.address}`]);
    expect(stdout).toContain("UPGRADED");
    await sidecar.stop();
    await expectWhole(url, keys);
  });

  it("in a database that was copied from a template", async () => {
    const { db, database } = await used();
    await db.sql(`CREATE DATABASE second TEMPLATE ${database} OWNER ${ROLE}`);
    await expectWhole(db.url("second"));
  });

  it("after VACUUM FULL", async () => {
    const { url, sql } = await used();
    await sql("VACUUM FULL");
    await expectWhole(url);
  });

  it("after pg_upgrade", async () => {
    const { db, database } = await used();
    await expectWhole(owned(await db.upgraded()).url(database));
  });

  it("for a role that may not read pg_attribute, after a crash that it has survived", async () => {
    const { db, url, sql } = await provision();
    await sql("REVOKE SELECT ON pg_attribute FROM PUBLIC");
    const sidecar = await readySidecar(url);
    await runEffects(sidecar, 3);
    await db.stop();
    await db.resume();
    await expect.poll(() => sql("SELECT FROM onceward.run"), POLL).toHaveLength(1);
    await expectWhole(url);
  });
});
