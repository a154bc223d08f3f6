/** A database that cannot be used leaves the sidecar ready, and the warning names the fix. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { outboxScript } from "../../src/store/postgres/outbox/schema.ts";
import { onceward } from "../cli/process.ts";
import { POLL } from "../service/inbox/lab.ts";
import { PASSWORD, ROLE } from "../support/postgres-server.ts";
import { TOKENS } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";
import { insertOf, type OutboxLab, openOutbox, SCRIPT, usePostgres } from "./lab.ts";

const server = usePostgres();
const WITH_ROW = `${SCRIPT} ${insertOf("1")};`;

async function expectWarning(lab: OutboxLab, fix: string) {
  await expect.poll(() => lab.warnings(), POLL).toMatchObject({ OUTBOX_UNAVAILABLE: expect.stringContaining(fix) });
  const { OUTBOX_UNAVAILABLE: message = "" } = await lab.warnings();
  expect((await fetch(`http://${lab.sidecar().ops}/readyz`)).status).toBe(200);
  expect([await lab.metric("outbox_up"), await lab.metric("outbox_rows")]).toEqual([0, 0]);
  expect(JSON.stringify([message, lab.logged, await lab.status()])).not.toContain(PASSWORD);
  expect(message).not.toContain("ONCEWARD_");
  return message;
}

async function expectRecovery(lab: OutboxLab) {
  await lab.receives(["1"]);
  await expect.poll(() => lab.warnings(), POLL).toEqual({});
  expect(await lab.metric("outbox_up")).toBe(1);
}

it.for(["SELECT", "DELETE", "UPDATE (pending)"])("prints the GRANT that restores %s", async (privilege) => {
  const lab = await openOutbox(server(), { script: `${WITH_ROW} REVOKE ${privilege} ON onceward_outbox FROM ${ROLE}` });
  await lab.sql(/GRANT.*/.exec(await expectWarning(lab, "permission denied"))?.[0] ?? "");
  await expectRecovery(lab);
});

it.for([
  ["RENAME TO other", "onceward schema --outbox"],
  ["DROP pending CASCADE", "onceward schema --outbox"],
  [
    "DROP CONSTRAINT onceward_outbox_body_check, ALTER body TYPE jsonb USING body::jsonb",
    "body is jsonb: change it to text",
  ],
  ["DROP id, ADD id uuid PRIMARY KEY DEFAULT gen_random_uuid()", "id is uuid: change it to bigint"],
  ["ALTER created_at TYPE timestamp(3)", "change it to timestamp with time zone"],
  ["DROP CONSTRAINT onceward_outbox_pkey, ADD PRIMARY KEY (id, created_at)", "make id alone the primary key"],
  ["SET UNLOGGED", "SET LOGGED"],
  ["ENABLE ROW LEVEL SECURITY", "rows: grant BYPASSRLS, or move the table to a private schema"],
])("names the fix after %s", async ([change, fix = ""]) => {
  const lab = await openOutbox(server(), { script: `${WITH_ROW} ALTER TABLE onceward_outbox ${change}` });
  await expectWarning(lab, fix);
  await lab.sql(`DROP TABLE IF EXISTS onceward_outbox; ${WITH_ROW}`);
  await expectRecovery(lab);
});

it.for([
  ["ascii", "ENCODING SQL_ASCII LOCALE 'C' TEMPLATE template0", "off", "use UTF8"],
  ["readonly", "", "on", "use the primary's address"],
])("rejects the database %s", async ([name, options, readOnly, fix = ""]) => {
  await server().sql(`CREATE DATABASE ${name} ${options}`);
  await server().sql(`${WITH_ROW} ALTER DATABASE ${name} SET default_transaction_read_only = ${readOnly}`, name);
  await expectWarning(await openOutbox(server(), { environment: { SHOP_URL: server().url(name) } }), fix);
});

it("names the application's schema, before and after a second table is created in the default one", async () => {
  const lab = await openOutbox(server(), {
    script: `CREATE SCHEMA shop; ${outboxScript("shop.onceward_outbox", ROLE)}`,
  });
  const warning = { OUTBOX_TABLE: expect.stringContaining("does not relay shop.onceward_outbox") };
  await expectWarning(lab, "does not exist");
  expect(await lab.warnings()).toMatchObject(warning);
  await lab.sql(`${SCRIPT} SET search_path = shop; ${insertOf("1")}`);
  await expect.poll(() => lab.warnings(), POLL).toEqual(warning);
  await lab.deploy({ outbox: { table: "shop.onceward_outbox" } });
  await expectRecovery(lab);
});

it("shows another schema's name only to a caller with all namespaces", async () => {
  const rival = `CREATE SCHEMA rival; ${outboxScript("rival.onceward_outbox", ROLE)}`;
  const script = SCRIPT.replace(/CREATE INDEX.*/g, "") + rival;
  const lab = await openOutbox(server(), { script, isSecured: true });
  const OUTBOX_TABLE = expect.stringMatching(/no index for .*does not relay onceward_outbox in another schema/);
  await expect.poll(() => lab.warnings(), POLL).toEqual({ OUTBOX_TABLE });
  const infoFor = async (token: string) =>
    (await onceward(["info"], { env: { ONCEWARD_ADDRESS: lab.sidecar().listen, ONCEWARD_TOKEN: token } })).stdout;
  expect(await infoFor(TOKENS.operator)).toMatch(/^(?!.*rival).*OUTBOX_TABLE/s);
  expect(await infoFor(TOKENS.root)).toContain("does not relay rival.onceward_outbox");
});

it("relays without the indexes, and warns", async () => {
  const lab = await openOutbox(server(), { script: WITH_ROW.replace(/CREATE INDEX.*/g, "") });
  await lab.receives(["1"]);
  expect(await lab.warnings()).toEqual({ OUTBOX_TABLE: expect.stringContaining("onceward schema --outbox") });
});

it("starts while the database is down", async () => {
  const lab = await openOutbox(server());
  await server().stop("SIGINT");
  await lab.deploy({});
  await expectWarning(lab, "check outbox.url").finally(() => server().resume());
  await lab.insert("1");
  await expectRecovery(lab);
});

it("stops waiting for a migration's lock, so that its connections do not pile up", async () => {
  const lab = await openOutbox(server());
  const migration = await lab.connect();
  await migration.query(`BEGIN; LOCK onceward_outbox; ${insertOf("1")}`);
  await expectWarning(lab, "pg_locks");
  await migration.query("COMMIT");
  await expectRecovery(lab);
});

it("reads the password file again for each connection", async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "password");
  await server().sql(WITH_ROW);
  const environment = { SHOP_URL: server().url().replace(`:${PASSWORD}`, "") };
  const lab = await openOutbox(server(), { environment, outbox: { password_file: file } });
  await expectWarning(lab, "outbox.password_file: cannot read");
  writeFileSync(file, `${PASSWORD}-old`);
  await expectWarning(lab, "correct the password in the URL or in outbox.password_file");
  writeFileSync(file, `${PASSWORD}\r\n\r\n`);
  await expectWarning(lab, "outbox.password_file. The password file has a blank line after the password");
  writeFileSync(file, `\uFEFF${PASSWORD}\r\n`);
  await expectRecovery(lab);
});

it("shows the settings without the password", async () => {
  const env = { ONCEWARD_CONFIG: (await openOutbox(server())).file, SHOP_URL: server().url() };
  const [text, json] = await Promise.all([onceward(["config"], { env }), onceward(["config", "--json"], { env })]);
  expect(text.stdout).toMatch(/outbox.table +onceward_outbox +default\noutbox.topics +orders +file/);
  expect(JSON.parse(json.stdout).outbox).toMatchObject({ url: expect.stringMatching(/^postgres:/), poll: "10ms" });
  expect(JSON.stringify([text, json])).not.toContain(PASSWORD);
});
