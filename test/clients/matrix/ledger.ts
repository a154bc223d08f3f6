/** The application's PostgreSQL. A deferred trigger makes chosen commits fail or wait. */
import { DATABASE, startDatabase } from "../../support/database.ts";
import { openSql } from "../../support/sql.ts";
import { openTcp } from "../../support/tcp.ts";

const SCHEMA = `
  CREATE TABLE payments (id bigserial PRIMARY KEY, ref text NOT NULL, cents integer NOT NULL);
  CREATE TABLE commit_faults (ref text PRIMARY KEY, fault text NOT NULL);
  CREATE FUNCTION at_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    CASE (SELECT fault FROM commit_faults WHERE ref = NEW.ref)
      WHEN 'fail' THEN RAISE 'the commit fails' USING ERRCODE = 'check_violation';
      WHEN 'wait' THEN PERFORM pg_advisory_xact_lock_shared(1);
      ELSE NULL;
    END CASE;
    RETURN NULL;
  END $$;
  CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON payments DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION at_commit();
  SELECT pg_advisory_lock(1)`;

export type Ledger = Awaited<ReturnType<typeof startLedger>>;

export async function startLedger() {
  const database = await startDatabase("postgres");
  const tcp = await openTcp(`${database.place.path}/.s.PGSQL.5432`);
  const sql = openSql(database.place);
  let last: Promise<readonly string[]> = Promise.resolve([]);
  const query = (statement: string) => {
    last = last.then(async () => (await sql.run(`${statement};`)).rows);
    return last;
  };
  await query(SCHEMA);
  return {
    env: { PGHOST: "127.0.0.1", PGPORT: String(tcp.port), PGUSER: "test", PGDATABASE: DATABASE },
    ids: async (ref: string) => (await query(`SELECT id FROM payments WHERE ref = '${ref}'`)).map(Number),
    insert: async (ref: string) =>
      Number(await query(`INSERT INTO payments VALUES (DEFAULT, '${ref}', 1) RETURNING id`)),
    setCommitFault: (ref: string, fault: "fail" | "wait") =>
      query(`INSERT INTO commit_faults VALUES ('${ref}', '${fault}')`),
    clearCommitFault: (ref: string) => query(`DELETE FROM commit_faults WHERE ref = '${ref}'`),
    waitingCommits: async () =>
      (await query("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")).length,
    releaseCommits: () => query("SELECT pg_advisory_unlock(1)"),
    async stop() {
      sql.close();
      await tcp.stop();
      await database.stop();
    },
  };
}
