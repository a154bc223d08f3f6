/** The payment endpoints of examples/, with the clients of this checkout. The long tests install them elsewhere. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { execute as go, HAS_GO } from "../clients/go/go.ts";
import { build, execute, HAS_JAVA, JAVA_MS_MAX, QUICK_JVM, ROOT, TARGET } from "../clients/java/java.ts";
import { CLIENT, pythonWithTools } from "../clients/python/python.ts";
import { type RunningDatabase, startDatabase } from "../support/database.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { openSql } from "../support/sql.ts";
import { openTcp } from "../support/tcp.ts";

const { path: folder, remove } = freshFolder();
let database: RunningDatabase;
let tcp: Awaited<ReturnType<typeof openTcp>>;
let env: Record<string, string>;

beforeAll(async () => {
  database = await startDatabase("postgres");
  tcp = await openTcp(`${database.place.path}/.s.PGSQL.5432`);
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder}/store` });
  env = { ONCEWARD_ADDRESS: ready.listen, DATABASE_URL: `host=${database.place.path} user=test dbname=postgres` };
});
afterAll(async () => {
  await killAll();
  await tcp?.stop();
  await database?.stop();
  remove();
});

/** Each builds its example, and returns a function that starts it. */
const EXAMPLES = {
  async Go() {
    await go({ folder: "examples/go" }, "go", "build", "-o", join(folder, "payments"), ".");
    return () => spawnSidecar({ ...env, LISTEN: "127.0.0.1:0" }, [join(folder, "payments")]);
  },
  async Java() {
    await build();
    const path = `${folder}:${TARGET}/lib/*`;
    await execute(
      ROOT,
      {},
      "javac",
      "-proc:none",
      "-cp",
      path,
      "-d",
      folder,
      "examples/java/src/main/java/Payments.java",
    );
    const DATABASE_URL = `jdbc:postgresql://127.0.0.1:${tcp.port}/postgres?user=test&sslmode=disable`;
    return () => spawnSidecar({ ...env, DATABASE_URL, PORT: "0" }, ["java", ...QUICK_JVM, "-cp", path, "Payments"]);
  },
  async Python() {
    const python = await pythonWithTools();
    const args = ["-m", "uvicorn", "--port", "0", "--app-dir", "examples/python", "payments:app"];
    return () => spawnSidecar({ ...env, ...CLIENT }, [python, ...args]);
  },
};

it.for([
  ["Go", HAS_GO],
  ["Java", HAS_JAVA],
  ["Python", true],
] as const)(
  "the %s example charges once, before and after it is killed",
  { timeout: JAVA_MS_MAX },
  async ([language, isInstalled], { skip }) => {
    skip(!isInstalled, `${language} is not installed`);
    const start = await EXAMPLES[language]();
    const sql = openSql(database.place);
    onTestFinished(() => void sql.close());
    await sql.run("CREATE TABLE IF NOT EXISTS accounts (id INT PRIMARY KEY, balance BIGINT);");
    await sql.run("INSERT INTO accounts VALUES (1, 1000) ON CONFLICT (id) DO UPDATE SET balance = 1000;");
    const first = { payment: `${language}-17`, balance: 900 };
    const second = { payment: `${language}-18`, balance: 800 };
    for (const receipts of [
      [first, first],
      [first, second, second],
    ]) {
      const server = start();
      const listening = /(?:listening|running) on \S*?(127\.0\.0\.1:\d+)\s/;
      const output = () => server.stdout() + server.stderr();
      await expect.poll(output).toMatch(listening);
      for (const receipt of receipts) {
        const url = `http://${listening.exec(output())?.[1]}/payments/${receipt.payment}`;
        // A new process on a busy machine can miss the client's timeout. Its caller then retries.
        await expect.poll(async () => (await fetch(url, { method: "POST" })).json()).toEqual(receipt);
      }
      server.signal("SIGKILL");
    }
    expect((await sql.run("SELECT balance FROM accounts;")).rows).toEqual(["800"]);
  },
);

it.skipIf(!HAS_JAVA)("the jars that the Java example needs have the licence", { timeout: JAVA_MS_MAX }, async () => {
  await build();
  const jars = globSync(join(TARGET, "lib/onceward-{client,proto}-*.jar"));
  expect(jars).toHaveLength(2);
  for (const jar of jars) expect(await execute(ROOT, {}, "jar", "tf", jar)).toContain("META-INF/LICENSE\n");
});
