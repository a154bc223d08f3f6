/** What every test of a queue consumer needs besides a broker: a sidecar, a PostgreSQL table and consumer processes. */
import { join } from "node:path";
import pg from "pg";
import { SCHEMA } from "../../clients/typescript/src/index.ts";
import { DATABASE, startDatabase } from "../support/database.ts";
import { eventually } from "../support/eventually.ts";
import { freshFolder, type SidecarProcess, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { openTcp } from "../support/tcp.ts";

type Env = Readonly<Record<string, string>>;

/**
 * A consumer. For each message `{"id": "order-17"}` it runs `INSERT INTO orders (id) VALUES (…)` in a `repeatable`
 * `inTx`. It gets ONCEWARD_ADDRESS, the variables of its queue, and the database as DATABASE_URL and JDBC_URL.
 */
export interface Program {
  readonly command: readonly [string, ...string[]];
  readonly env?: Env;
}

export interface Consumer extends SidecarProcess {
  /** Its database user, which no other process has. */
  readonly user: string;
  hasExited(): boolean;
}

export type Lab = Awaited<ReturnType<typeof openLab>>;

export { eventually };

/** `settings` are those of the sidecar. The table `orders` has no unique key, so that a duplicate shows. */
export async function openLab(settings: Env = {}) {
  const folder = freshFolder();
  const env = { ONCEWARD_STORE: `embedded:${folder.path}/store`, ...settings };
  let [sidecar, database] = await Promise.all([startProcess(env), startDatabase("postgres")]);
  const address = sidecar.ready.listen;
  const tcp = await openTcp(join(database.place.path, ".s.PGSQL.5432"));
  const sql = new pg.Client({ host: database.place.path, user: "test", database: DATABASE });
  await sql.connect();
  await sql.query(`${SCHEMA}; CREATE TABLE orders (n BIGSERIAL, id TEXT NOT NULL)`);
  const consumers: Consumer[] = [];
  let users = 0;
  const killConsumers = () => Promise.all(consumers.splice(0).map(kill));
  return {
    address,
    sql,
    /** The ids in `orders`, in the order of their inserts. */
    rows: async (): Promise<string[]> => (await sql.query("SELECT id FROM orders ORDER BY n")).rows.map(({ id }) => id),
    async startConsumer({ command, env: own }: Program, queue: Env): Promise<Consumer> {
      const user = `consumer_${++users}`;
      await sql.query(`CREATE ROLE ${user} LOGIN SUPERUSER`);
      const place = `127.0.0.1:${tcp.port}/${DATABASE}`;
      const urls = {
        DATABASE_URL: `postgresql://${user}@${place}`,
        JDBC_URL: `jdbc:postgresql://${place}?user=${user}`,
      };
      const started = spawnSidecar({ ONCEWARD_ADDRESS: address, ...urls, ...queue, ...own }, command);
      let hasExited = false;
      void started.exited.then(() => {
        hasExited = true;
      });
      const consumer = { ...started, user, hasExited: () => hasExited };
      consumers.push(consumer);
      return consumer;
    },
    killConsumers,
    killSidecar: () => kill(sidecar),
    /** Starts the sidecar again, with the same address and store. */
    async restartSidecar(changed: Env = {}) {
      sidecar = await startProcess({ ...env, ...changed, ONCEWARD_LISTEN: address });
    },
    async stop() {
      await Promise.all([killConsumers(), kill(sidecar), sql.end()]);
      await Promise.all([tcp.stop(), database.stop()]);
      folder.remove();
    },
  };
}

export async function kill(child: SidecarProcess): Promise<void> {
  child.signal("SIGKILL");
  await child.exited;
}

/** Retries `connect` until the server accepts it. Rejects with the server's output if it exits first. */
export function whenReady<T>(server: SidecarProcess, connect: () => Promise<T>): Promise<T> {
  const exited = server.exited.then(() => Promise.reject(new Error(`${server.stdout()}${server.stderr()}`)));
  return Promise.race([eventually(connect, { timeout: 240_000 }), exited]);
}
