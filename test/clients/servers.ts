/** The servers of each client's tests, shared by the `program.ci.test.ts` files and `npm run test:client`. */
import { startDatabase } from "../support/database.ts";
import { startNats } from "../support/nats.ts";
import { RedisServer } from "../support/redis-server.ts";
import { killAll } from "../support/sidecar.ts";
import { startInbox } from "./java/inbox.ts";
import { startSecuredSidecars } from "./java/secured.ts";
import { startServers } from "./java/servers.ts";
import { startSidecars } from "./sidecars.ts";

export interface Servers {
  /** The variables in which the tests find them. */
  readonly env: Readonly<Record<string, string>>;
  stop(): Promise<void>;
}

/** If one fails to start, stops the others and rejects. */
export async function together(...starting: readonly Promise<Servers>[]): Promise<Servers> {
  const results = await Promise.allSettled(starting);
  const started = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const stop = async () => {
    for (const servers of started) await servers.stop();
    await killAll();
  };
  const failure = results.find((result) => result.status === "rejected");
  if (failure === undefined) return { env: Object.assign({}, ...started.map(({ env }) => env)), stop };
  await stop();
  throw failure.reason;
}

async function database(kind: "postgres" | "mariadb", variable: string): Promise<Servers> {
  const { place, stop } = await startDatabase(kind);
  return { env: { [variable]: place.path }, stop };
}

const databases = () => [database("postgres", "TEST_POSTGRES"), database("mariadb", "TEST_MARIADB")];

async function redis(): Promise<Servers> {
  const server = await RedisServer.start();
  return { env: { TEST_REDIS: server.socket }, stop: () => server.remove() };
}

export async function nats(): Promise<Servers> {
  const { url, stop } = await startNats();
  return { env: { TEST_NATS: url }, stop };
}

export const startPythonServers = () => together(...databases(), redis(), startSidecars());
export const startGoServers = () => together(...databases(), nats(), startSidecars());
export const startJavaServers = () => together(startSecuredSidecars(), startInbox(), startServers());
