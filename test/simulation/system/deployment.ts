/** Three sidecars on a Redis Cluster or PostgreSQL, a service behind each, two workers per client, and the ledger. */
import { delimiter, join } from "node:path";
import { execute, OWN_NODE, succeed } from "../../package/stranger.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { RedisCluster } from "../../support/redis-cluster.ts";
import { accessFileText, ENTRIES, TOKENS, writeCredentials } from "../../support/secured.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import { type ChaosStore, FaultyCluster } from "../store/faults.ts";
import { FaultyPostgres } from "../store/postgres.ts";
import { CLIENTS, type Client } from "./check.ts";
import type { Installed } from "./install.ts";
import { openLedger } from "./ledger.ts";
import { Link } from "./link.ts";
import { Member, type Program } from "./member.ts";

export const PLANTS = {
  "early-ack": "the webhook handler responds before it commits, so events are lost",
  "guard-retry": "the guard forwards a retry after an unknown outcome, so payments are duplicated",
  "no-durability": "the sidecars do not wait for a replica, so a failover loses records",
  forget: "one record with an unknown outcome is removed, so it is not listed",
} as const;
export type Plant = keyof typeof PLANTS;

export const SYSTEM_STORES = ["cluster", "postgres"] as const;
export type SystemStore = (typeof SYSTEM_STORES)[number];

/** The namespace of the guard and the inbox. The clients use `default`. */
export const PROXY_NAMESPACE = "payments";
/** Short, so that a freeze can outlast it. */
export const LEASE_MS = 5000;
const SIDECARS = 3;
const WORKERS_PER_CLIENT = 2;
const INBOX_RETRIES = { timeout: "5s", backoff_base: "500ms", backoff_cap: "5s", breaker_pause_max: "5s" };

interface Options {
  readonly store: SystemStore;
  readonly installed: Installed;
  /** For credentials, settings and logs. */
  readonly folder: string;
  readonly plants: readonly Plant[];
  readonly cleanup: AsyncDisposableStack;
}

export type Deployment = Awaited<ReturnType<typeof deploy>>;

export async function deploy(options: Options) {
  const { installed, folder, plants, cleanup } = options;
  const ledger = await openLedger(cleanup);
  const startStore = options.store === "postgres" ? startPostgres : startRedis;
  const { store, links, settings: storeSettings } = await startStore(cleanup, !plants.includes("no-durability"));
  const { settings, caller } = configure(options);
  const members: Member[] = [];
  cleanup.defer(async () => void (await Promise.all(members.map((member) => member.kill()))));
  const start = (name: string, { command, env }: Program, more: Program["env"]) => {
    const member = new Member({ command, env: { ...env, ...more } }, join(folder, `${name}.log`));
    members.push(member);
    return member.start();
  };
  const [services, sidecars]: [Member[], Member[]] = [[], []];
  for (let n = 0; n < SIDECARS; n++) {
    const service = await start(
      `service-${n}`,
      { command: [process.execPath, join(import.meta.dirname, "service.ts")] },
      {
        DATABASE_URL: ledger.url("guard"),
        WEBHOOK_DATABASE_URL: ledger.url("webhook"),
        ACKNOWLEDGE_EARLY: plants.includes("early-ack") ? "true" : "",
      },
    );
    const sidecar: Program = { command: [installed.onceward, "serve"], env: { ...settings, ...storeSettings } };
    services.push(service);
    sidecars.push(await start(`sidecar-${n}`, sidecar, { ONCEWARD_HTTP_UPSTREAM: service.http.address }));
  }
  const addressOf = (n: number) => ({ ONCEWARD_ADDRESS: `https://${sidecars[n % SIDECARS]?.grpc.address}` });
  const workers: Record<Client, Member[]> = { typescript: [], python: [], go: [], java: [] };
  for (const [index, client] of CLIENTS.entries()) {
    const env = { ...caller, DATABASE_URL: ledger.url(client), JDBC_URL: ledger.jdbcUrl(client) };
    for (let n = 0; n < WORKERS_PER_CLIENT; n++) {
      workers[client].push(
        await start(`${client}-${n}`, installed.workers[client], { ...env, ...addressOf(index + n) }),
      );
    }
  }
  const env = { ...addressOf(0), ONCEWARD_CALLER_CA: caller.ONCEWARD_CALLER_CA, ONCEWARD_TOKEN: TOKENS.root };
  const operator = { folder, node: OWN_NODE, env };
  /** Runs the installed CLI as an operator, and returns the JSON objects that it prints. */
  async function onceward<Printed>(...args: readonly string[]): Promise<Printed[]> {
    const printed = await succeed(operator, installed.onceward, ...args, "--json");
    return (printed.match(/.+/g) ?? []).map((line) => JSON.parse(line));
  }
  /** Like `onceward`, for a command that may fail. */
  const run = (args: readonly string[]) => execute(operator, installed.onceward, ...args);
  return { ledger, store, storeLinks: links, members, services, sidecars, workers, onceward, run };
}

interface StartedStore {
  readonly store: ChaosStore;
  /** Through which the sidecars reach it. */
  readonly links: readonly Link[];
  readonly settings: Readonly<Record<string, string>>;
}

async function startPostgres(cleanup: AsyncDisposableStack, isDurable: boolean): Promise<StartedStore> {
  const store = cleanup.adopt(await FaultyPostgres.start({ isSynchronous: isDurable }), (started) => started.remove());
  const settings = { ONCEWARD_STORE: store.url, ...(!isDurable && { ONCEWARD_DURABILITY: "none" }) };
  return { store, links: [store.link], settings };
}

/** Only the initial nodes have links. */
async function startRedis(cleanup: AsyncDisposableStack, isDurable: boolean): Promise<StartedStore> {
  const cluster = await RedisCluster.start({ replicas: 1, aof: "always", failAfterMs: 3000 });
  cleanup.defer(() => cluster.remove());
  const links = await Promise.all(cluster.nodes.map(({ port }) => new Link().open(Number(port))));
  for (const link of links) cleanup.defer(() => link.close());
  const map = cluster.nodes.map(({ port }, n) => `127.0.0.1:${port}=${links[n]?.address}`);
  const settings = {
    ONCEWARD_STORE: cluster.url(),
    ONCEWARD_REDIS_ADDRESS_MAP: map.join(","),
    ONCEWARD_DURABILITY: isDurable ? "replicas:1" : "none",
  };
  return { store: new FaultyCluster(cluster), links, settings };
}

/** Writes the credentials and the settings file. Returns the variables of a sidecar and of a worker. */
function configure({ folder, plants }: Options) {
  const { write, server, ca } = writeCredentials(join(folder, "config"));
  const file = {
    http: { routes: [{ match: { path: "/payments" }, ambiguous: plants.includes("guard-retry") ? "retry" : "hold" }] },
    webhooks: [{ path: "/hooks/stripe", scheme: "stripe", secrets: "env:STRIPE_SECRET", targets: ["upstream"] }],
    targets: { upstream: INBOX_RETRIES },
  };
  const settings = {
    PATH: [OWN_NODE, process.env.PATH].join(delimiter),
    STRIPE_SECRET: SENDER_SECRETS.stripe,
    ONCEWARD_CONFIG: write("onceward.json", JSON.stringify(file)),
    ONCEWARD_ACCESS: write("access.yaml", accessFileText(ENTRIES.filter(({ tokens }) => tokens !== undefined))),
    ONCEWARD_TLS_CERTIFICATE: server.good.certificate,
    ONCEWARD_TLS_PRIVATE_KEY: server.good.privateKey,
    ONCEWARD_LEASE: `${LEASE_MS}ms`,
    ONCEWARD_JOURNAL: "90d",
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_NAMESPACE: PROXY_NAMESPACE,
  };
  return { settings, caller: { ONCEWARD_CALLER_CA: ca, ONCEWARD_TOKEN_FILE: write("caller.token", TOKENS.caller) } };
}
