/** What a checkout needs: PostgreSQL with the shop's tables, and a sidecar. */
import { readFileSync } from "node:fs";
import pg from "pg";
import { reservePort } from "../support/ports.ts";
import { PASSWORD, PostgresServer, ROLE } from "../support/postgres-server.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import { PRODUCTS } from "./scenarios.ts";

export type Database = Awaited<ReturnType<typeof startShopDatabase>>;

export async function startShopDatabase(cleanup: AsyncDisposableStack, schemaFile: string) {
  const server = await PostgresServer.start({ port: await reservePort(), settings: ["fsync = off"] });
  cleanup.defer(() => server.remove());
  const name = await server.newDatabase();
  const url = `postgres://${ROLE}:${PASSWORD}@127.0.0.1:${server.port}/${name}`;
  const pool = new pg.Pool({ connectionString: url, application_name: "trial", ssl: false, max: 2 });
  cleanup.defer(() => pool.on("error", () => {}).end());
  await pool.query(readFileSync(schemaFile, "utf8"));
  for (const { sku, cents, stock } of PRODUCTS) {
    await pool.query("INSERT INTO products (sku, cents, stock) VALUES ($1, $2, $3)", [sku, cents, stock]);
  }
  const cut =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1 AND application_name <> 'trial'";
  const escapedLogin = `${ROLE}:${PASSWORD.replace("-", "%2D")}`;
  const age = "UPDATE orders SET created_at = now() - make_interval(mins => $2) WHERE customer = $1";
  return {
    url,
    /** It has an escaped password, and a host with an underscore. The `host` parameter saves a DNS entry for that. */
    unusualUrl: `postgres://${escapedLogin}@shop_db.localhost:${server.port}/${name}?host=127.0.0.1`,
    pool,
    cutConnections: () => pool.query(cut, [ROLE]),
    setOrderAge: (customer: string, minutes: number) => pool.query(age, [customer, minutes]),
  };
}

export type Sidecar = Awaited<ReturnType<typeof startSidecar>>;

export async function startSidecar(cleanup: AsyncDisposableStack, settings: Readonly<Record<string, string>> = {}) {
  const folder = freshFolder();
  cleanup.defer(folder.remove);
  const address = `127.0.0.1:${await reservePort()}`;
  const start = () =>
    startProcess({ ...settings, ONCEWARD_STORE: `embedded:${folder.path}`, ONCEWARD_LISTEN: address });
  let running = start();
  await running;
  const kill = async (current: typeof running) => {
    const { signal, exited } = await current;
    signal("SIGKILL");
    await exited;
  };
  cleanup.defer(() => kill(running));
  return {
    address,
    /** Kills it, and starts it on the same store. */
    restart(): { readonly killed: Promise<void>; readonly ready: Promise<unknown> } {
      const killed = kill(running);
      running = killed.then(start);
      return { killed, ready: running };
    },
  };
}
