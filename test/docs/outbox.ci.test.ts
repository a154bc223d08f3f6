/** Runs the quick start of docs/outbox.md, and the recipe "Publishing an event" in each language. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { json } from "node:stream/consumers";
import { afterAll, afterEach, expect, it, onTestFinished } from "vitest";
import { SCHEMA } from "../../clients/typescript/src/index.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { outboxScript } from "../../src/store/postgres/outbox/schema.ts";
import { execute as go } from "../clients/go/go.ts";
import { build, JAVA_MS_MAX, javaCommand } from "../clients/java/java.ts";
import { CLIENT, execute, pythonWithTools } from "../clients/python/python.ts";
import { reservePort } from "../support/ports.ts";
import { PASSWORD, PostgresServer, programFolder, ROLE } from "../support/postgres-server.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { blockOf, page } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";
import { recipeOf } from "./recipes/blocks.ts";

const folder = freshFolder();
const server = await PostgresServer.start({ port: await reservePort() });
await server.sql(`CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'`);
afterEach(killAll);
afterAll(() => server.remove().finally(folder.remove));

it("leads from an empty server to a delivery", { timeout: 180_000 }, async () => {
  const text = page("docs/outbox.md").replace(":5432", `:${server.port}`);
  const PATH = [programFolder(), process.env.PATH].join(delimiter);
  const psql = { PATH, PGHOST: server.folder, PGPORT: String(server.port), PGUSER: "admin" };
  const outputs = await followQuickStart(text, "outbox", psql);
  expect(outputs.slice(-3)).toEqual(["INSERT 0 1\n", '{"type":"paid","order":17}\n', "0\n"]);
});

const JAVASCRIPT = `import pg from "pg";
import { openOnceward } from "./clients/typescript/src/index.ts";
const onceward = openOnceward();
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
${recipeOf("publish")}
for (const id of process.argv.slice(1)) await book({ id, cents: 100 }).catch(console.log);
onceward.close();`;

const PYTHON = `import json, os, sys, onceward, psycopg
client = onceward.Client()
DATABASE_URL = os.environ["DATABASE_URL"]
${blockOf(page("docs/workflows.md"), "publish-python")}
for payment_id in sys.argv[1:]:
    try:
        book(payment_id, 100)
    except Exception as error:
        print(error, error.__cause__)`;

/** Each returns a command that books the payments in its arguments, and prints only errors. */
const PROGRAMS: Readonly<Record<string, () => Promise<[string, ...string[]]>>> = {
  TypeScript: async () => [process.execPath, "--input-type=module", "-e", JAVASCRIPT],
  Python: async () => [await pythonWithTools(), "-c", PYTHON],
  async Go() {
    const program = join(folder.path, "publishing");
    await go({ folder: "test/clients/go" }, "go", "build", "-o", program, "./publishing");
    return [program];
  },
  Java: () => build().then(() => javaCommand("Publishing")),
};

/** A payment that is not allowed fails at the commit, after its event was inserted. */
const TABLES = `${SCHEMA}; ${outboxScript("onceward_outbox", ROLE)}
  CREATE TABLE allowed (id text PRIMARY KEY);
  CREATE TABLE payments (id text CONSTRAINT is_allowed REFERENCES allowed INITIALLY DEFERRED, cents int);
  GRANT ALL ON payments, onceward_effects TO app;
  GRANT INSERT ON onceward_outbox TO app`;

async function startTarget() {
  const received: unknown[] = [];
  const target = createServer(async (request, response) => {
    received.push(await json(request));
    response.end();
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void target.close());
  const settings = {
    outbox: { url: "env:SHOP_URL", topics: ["payments"] },
    topics: [{ name: "payments", targets: ["audit"] }],
    targets: { audit: { url: `http://127.0.0.1:${(target.address() as AddressInfo).port}/`, sign: "none" } },
  };
  const config = join(folder.path, "onceward.yaml");
  writeFileSync(config, JSON.stringify(settings));
  return { config, received };
}

it.each(Object.entries(PROGRAMS))(
  "publishes one event per committed payment in %s",
  { timeout: JAVA_MS_MAX },
  async (language, prepare) => {
    const command = await prepare();
    const database = await server.newDatabase();
    const sql = (text: string) => server.sql(text, database);
    const events = async () =>
      (await sql("SELECT body::json FROM onceward_outbox ORDER BY id")).map(({ body }) => body);
    const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/${language}` });
    const env = {
      ...CLIENT,
      ONCEWARD_ADDRESS: ready.listen,
      DATABASE_URL: `postgres://app:${PASSWORD}@127.0.0.1:${server.port}/${database}`,
      JDBC_URL: `jdbc:postgresql://127.0.0.1:${server.port}/${database}?user=app&password=${PASSWORD}`,
    };
    const payments = ["a", "b"].map((id) => ({ id, cents: 100 }));

    await sql(`${TABLES}; INSERT INTO allowed VALUES ('a')`);
    expect(await execute({ env }, ...command, "a", "a", "b")).toContain("is_allowed");
    expect(await events(), "after a commit, a retry and a rollback").toEqual(payments.slice(0, 1));

    // The second store is empty, so the retries run the effect again, as they do after a crash.
    const empty = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/${language}-empty` });
    await sql("INSERT INTO allowed VALUES ('b')");
    expect(await execute({ env: { ...env, ONCEWARD_ADDRESS: empty.ready.listen } }, ...command, "a", "b")).toBe("");
    expect(await sql("SELECT * FROM payments ORDER BY id")).toEqual(payments);
    expect(await events()).toEqual(payments);

    const { config, received } = await startTarget();
    const store = `embedded:${folder.path}/${language}-relay`;
    await startProcess({ ONCEWARD_STORE: store, ONCEWARD_CONFIG: config, SHOP_URL: server.url(database) });
    await expect.poll(events).toEqual([]);
    await expect.poll(() => received).toEqual(expect.arrayContaining(payments));
    expect(received).toHaveLength(2);
  },
);

it("accepts the settings of the quick start after those of the webhook guide", () => {
  const settingsOf = (path: string) => /\.yaml <<'END'\n(.*?)END/s.exec(page(path))?.[1];
  const file = join(folder.path, "joined.yaml");
  writeFileSync(file, ["docs/webhooks.md", "docs/outbox.md"].map(settingsOf).join(""));
  const secrets = { STRIPE_WEBHOOK_SECRET: SENDER_SECRETS.stripe, SHIPPING_SECRET: SENDER_SECRETS.standard };
  const { settings } = loadSettings({ ...secrets, SHOP_URL: server.url("shop"), ONCEWARD_CONFIG: file }, parseYaml);
  expect(settings).toMatchObject({ webhooks: [{ path: "/hooks/stripe" }], outbox: { topics: ["orders"] } });
});
