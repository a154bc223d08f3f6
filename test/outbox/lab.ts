/** The inbox's lab with an outbox table, in a database of its own. */
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { outboxScript } from "../../src/store/postgres/outbox/schema.ts";
import { type InboxConfig, openLab, POLL } from "../service/inbox/lab.ts";
import { PostgresServer, ROLE } from "../support/postgres-server.ts";

export const SCRIPT = outboxScript("onceward_outbox", ROLE);
type Columns = Record<string, unknown>;

export interface OutboxConfig extends InboxConfig {
  /** Runs before the sidecar starts, instead of {@link SCRIPT}. */
  readonly script?: string;
}

export type OutboxLab = Awaited<ReturnType<typeof openOutbox>>;

/** One server for the tests of a file. */
export function usePostgres(): () => PostgresServer {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start({ settings: ["fsync = off"] });
  });
  afterAll(() => server.remove());
  return () => server;
}

/** The sidecar's role does not own the table, so it has only what the script grants. */
export async function openOutbox(server: PostgresServer, config: OutboxConfig = {}) {
  const database = await server.newDatabase();
  const sql = (text: string) => server.sql(text, database);
  await sql(config.script ?? SCRIPT);
  const withOutbox = (given: InboxConfig) => ({
    ...given,
    outbox: { url: "env:SHOP_URL", topics: ["orders"], poll: "10ms", ...given.outbox },
    environment: { SHOP_URL: server.url(database), ...given.environment },
  });
  const lab = await openLab(withOutbox(config));
  const connect = async () => {
    const client = await server.connect(database);
    onTestFinished(() => client.end());
    return client;
  };
  const until = (columns: string, where: string, expected: readonly Columns[]) =>
    expect.poll(() => sql(`SELECT ${columns} FROM onceward_outbox WHERE ${where} ORDER BY id`), POLL).toEqual(expected);
  const relayed = () => until("id", "check_at IS NULL AND error IS NULL", []);
  return Object.assign(lab, {
    ...{ sql, connect, relayed, url: server.url(database) },
    queue: (target: string) => `${lab.namespace}/orders/${target}`,
    /** A row whose event an earlier store has taken with it. */
    lost: { body: "lost", pending: `{${lab.namespace}/orders/a}`, check_at: "epoch" },
    deploy: (changed: InboxConfig) => lab.restart(withOutbox(changed)),
    /** Commits the rows together. A string is a row's body and key. */
    insert: (...rows: readonly (string | Columns)[]) => sql(rows.map(insertOf).join(";")),
    receives: (bodies: readonly string[], target = "a") => expect.poll(() => lab.bodies(target), POLL).toEqual(bodies),
    rows: (expected: readonly Columns[]) => until(Object.keys(expected[0] ?? { body: "" }).join(), "true", expected),
    /** Waits until the rows are relayed. None is checked from then on, until `check` is called. */
    async holdChecks() {
      await relayed();
      await sql("UPDATE onceward_outbox SET check_at = 'infinity' WHERE check_at IS NOT NULL");
    },
    async check() {
      await sql("UPDATE onceward_outbox SET check_at = 'epoch' WHERE check_at IS NOT NULL");
      await until("id", "check_at = 'epoch'", []);
      await relayed();
    },
    pause: (target: string) => lab.call("PauseQueue", { source: "orders", target, reason: "test" }),
    resume: (target: string) => lab.call("ResumeQueue", { source: "orders", target, reason: "test" }),
    status: async () => (await lab.call("ListQueues", {})).sources.find(({ source }) => source === "orders"),
    async warnings() {
      const { warnings } = await lab.client().call("AdminService/GetServerInfo", {});
      const own = warnings.filter(({ code }) => code.startsWith("OUTBOX"));
      return Object.fromEntries(own.map(({ code, message }) => [code, message]));
    },
    /** The sum of the series that have this label value. */
    async metric(name: string, label = "") {
      const lines = (await (await fetch(`http://${lab.sidecar().ops}/metrics`)).text()).split("\n");
      const series = lines.filter((line) => line.startsWith(`onceward_${name}`) && line.includes(label));
      expect(series, name).not.toEqual([]);
      return series.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
    },
  });
}

export function insertOf(row: string | Columns): string {
  const columns = { topic: "orders", ...(typeof row === "string" ? { body: row, key: row } : row) };
  const values = Object.values(columns).map((value) => (value === null ? "NULL" : `$v$${value}$v$`));
  return `INSERT INTO onceward_outbox (${Object.keys(columns)}) VALUES (${values})`;
}

export function ago(ms: number): string {
  return new Date(Date.now() - ms).toISOString();
}
