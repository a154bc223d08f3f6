/** Two sidecars on a Redis, a worker for each client, the upstream, the ledger, and a PostgreSQL to move to. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { parseEnv } from "node:util";
import { findRedisCli } from "../../../scripts/support/system-programs.ts";
import { tokenDigest } from "../../../src/config/access/grant.ts";
import { pythonWithTools } from "../../clients/python/python.ts";
import { releasedGo, releasedJava } from "../../contract/released-programs.ts";
import { releasedPath } from "../../contract/tree.ts";
import { OWN_NODE } from "../../package/stranger.ts";
import { authority } from "../../support/certificates.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { toolPath } from "../../support/database.ts";
import { PASSWORD, PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { documentedAcl } from "../../support/redis-acl.ts";
import { AOF_ALWAYS, RedisServer } from "../../support/redis-server.ts";
import { TOKENS, WORKLOAD } from "../../support/secured.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import { CLIENTS, type Client } from "../system/check.ts";
import { LEASE_MS, PROXY_NAMESPACE } from "../system/deployment.ts";
import type { Installed } from "../system/install.ts";
import { openLedger } from "../system/ledger.ts";
import { Member, type Program } from "../system/member.ts";
import type { Plant } from "./manual.ts";
import { Operator } from "./operator.ts";
import { Upstream } from "./upstream.ts";

const SIDECARS = 2;
/** The operation of the guarded payments, as in docs/reconcile.md. */
export const OPERATION = "charge";
export const CALLER_NAMESPACES = ["default", PROXY_NAMESPACE].join(",");
/** In the settings file. Events wait in the inbox for as long as a procedure takes. */
export const NO_DEAD_LETTERS = "max_attempts: 0";

export type Version = "released" | "current";

export interface SiteOptions {
  readonly installed: Installed;
  readonly folder: string;
  readonly plants: readonly Plant[];
  readonly version: Version;
  readonly store: "redis" | "postgres";
  readonly isStrict: boolean;
  /** Whether sidecars of the latest release run at any time. The workers then have its clients throughout. */
  readonly meetsRelease: boolean;
  /** These clients log in with a certificate, and the others with a token. */
  readonly certified: readonly Client[];
}

export type Site = Awaited<ReturnType<typeof openSite>>;

export async function openSite(options: SiteOptions, cleanup: AsyncDisposableStack) {
  const { installed, folder, plants } = options;
  const directory = join(folder, "operator");
  const file = (name: string) => join(directory, name);
  writeFiles(directory);
  const bins = { released: releasedBin(folder), current: dirname(installed.onceward) };
  const [ledger, stores] = [await openLedger(cleanup), await startStores(cleanup)];
  const members: Member[] = [];
  cleanup.defer(async () => void (await Promise.all(members.map((member) => member.kill()))));
  const start = (name: string, { command, env }: Program, more: Program["env"] = {}) => {
    const member = new Member({ command, env: { ...env, ...more } }, join(folder, `${name}.log`));
    members.push(member);
    return member.start();
  };
  const service = await start(
    "service",
    { command: [process.execPath, join(import.meta.dirname, "../system/service.ts")] },
    { DATABASE_URL: ledger.url("guard"), WEBHOOK_DATABASE_URL: ledger.url("webhook") },
  );
  const upstream = new Upstream({ service: service.http.address, secret: SENDER_SECRETS.stripe });
  cleanup.defer(() => upstream.close());
  const passwords = {
    ONCEWARD_REDIS_PASSWORD_FILE: file("redis.password"),
    ONCEWARD_POSTGRES_PASSWORD_FILE: file("postgres.password"),
  };
  const fixed = {
    ...passwords,
    ONCEWARD_CONFIG: file("onceward.yaml"),
    ONCEWARD_ACCESS: file("access.yaml"),
    ONCEWARD_TLS_CERTIFICATE: file("tls.crt"),
    ONCEWARD_TLS_PRIVATE_KEY: file("tls.key"),
    ONCEWARD_TLS_CLIENT_CA: file("ca.crt"),
    ONCEWARD_LEASE: `${LEASE_MS}ms`,
    ...(options.isStrict && { ONCEWARD_STRICT: "true" }),
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_UPSTREAM: await upstream.open(),
    ONCEWARD_HTTP_NAMESPACE: PROXY_NAMESPACE,
  };
  /** What the next sidecar starts with. */
  const next = { version: options.version, store: options.store, encryption: {} as Record<string, string> };
  const settings = (): Record<string, string> => ({
    ...fixed,
    ...parseEnv(readFileSync(file("fingerprint.env"), "utf8")),
    ...next.encryption,
    ...(next.version === "current" && { ONCEWARD_JOURNAL: "90d" }),
    ONCEWARD_STORE: stores.urls[next.store],
  });
  const sidecarProgram = (): Program => ({
    command: [join(bins[next.version], "onceward"), "serve"],
    env: { ...settings(), PATH: [OWN_NODE, process.env.PATH].join(delimiter) },
  });
  const sidecars: Member[] = [];
  for (let n = 0; n < SIDECARS; n++) {
    sidecars.push(await start(`sidecar-${n}`, sidecarProgram()));
  }
  const addresses = sidecars.map(({ grpc }) => ({ ONCEWARD_ADDRESS: `https://${grpc.address}` }));
  const trust = { ONCEWARD_CALLER_CA: file("ca.crt") };
  const workers: Record<Client, Member[]> = { typescript: [], python: [], go: [], java: [] };
  const programs = options.meetsRelease ? await releasedWorkers(folder) : installed.workers;
  for (const [n, client] of CLIENTS.entries()) {
    const credential = options.certified.includes(client)
      ? { ONCEWARD_CALLER_CERTIFICATE: file("client.crt"), ONCEWARD_CALLER_PRIVATE_KEY: file("client.key") }
      : { ONCEWARD_TOKEN_FILE: file("payments.token") };
    const database = { DATABASE_URL: ledger.url(client), JDBC_URL: ledger.jdbcUrl(client) };
    const env = { ...trust, ...credential, ...database, ...addresses[n % SIDECARS] };
    workers[client].push(await start(client, programs[client], env));
  }
  const tools = join(folder, "tools");
  mkdirSync(tools);
  symlinkSync(await findRedisCli(), join(tools, "redis-cli"));
  symlinkSync(toolPath("psql"), join(tools, "psql"));
  const operator = new Operator({
    folder: directory,
    // The CLI may be no newer than the sidecars.
    get path() {
      return [bins[next.version], tools];
    },
    env: { ...trust, ...passwords, ...addresses[0], ONCEWARD_TOKEN_FILE: file("operator.token") },
    transcript: join(folder, "operator.log"),
    plants,
  });
  const parts = { ledger, upstream, operator, members, sidecars, workers };
  return { ...parts, ...stores, file, bins, next, addresses, settings, sidecarProgram };
}

/** Writes a new CA, and the server and client certificates that it signs. */
export function writeCertificates(directory: string, name: string): void {
  const ca = authority(name);
  const pairs = { tls: ca.issue("localhost", { names: ["localhost", "127.0.0.1"] }), client: ca.issue(WORKLOAD) };
  mkdirSync(directory);
  writeFileSync(join(directory, "ca.crt"), ca.certificate);
  for (const [stem, { certificate, privateKey }] of Object.entries(pairs)) {
    writeFileSync(join(directory, `${stem}.crt`), certificate);
    writeFileSync(join(directory, `${stem}.key`), privateKey);
  }
}

/** The files have the names that the manual uses. */
function writeFiles(directory: string): void {
  writeCertificates(directory, "First CA");
  mkdirSync(join(directory, "secrets"));
  const fingerprintSecret = `k1=${Buffer.alloc(32, "first").toString("base64")}`;
  const files = {
    "payments.token": TOKENS.caller,
    "operator.token": TOKENS.root,
    "redis.password": PASSWORD,
    "postgres.password": PASSWORD,
    "secrets/old": SENDER_SECRETS.stripe,
    "old.secret": fingerprintSecret,
    "fingerprint.env": `ONCEWARD_FINGERPRINT_SECRETS=${fingerprintSecret}`,
    "access.yaml": `callers:
  - { name: on-call, role: operator, namespaces: "*", token_sha256: "${tokenDigest(TOKENS.root)}" }
  - { name: workload, role: caller, namespaces: [${CALLER_NAMESPACES}], certificate: "${WORKLOAD}" }
  - { name: payments-api, role: caller, namespaces: [default], token_sha256: "${tokenDigest(TOKENS.caller)}" }`,
    "onceward.yaml": `http:
  routes: [{ match: { path: /payments }, operation: ${OPERATION} }]
webhooks:
  - { path: /hooks/stripe, scheme: stripe, secrets: [file:${directory}/secrets/old], targets: [upstream] }
targets:
  upstream: { ${NO_DEAD_LETTERS}, backoff_base: 500ms, backoff_cap: 3s, breaker_pause_max: 1s }`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), `${text}\n`);
}

/** Returns a folder whose `onceward` runs the release from git's history. */
function releasedBin(folder: string): string {
  const bin = join(folder, "released");
  const command = `NODE_COMPILE_CACHE='${bin}/cache' exec '${process.execPath}' '${releasedPath("src/main.ts")}' "$@"`;
  mkdirSync(bin);
  writeFileSync(join(bin, "onceward"), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return bin;
}

async function releasedWorkers(parent: string): Promise<Record<Client, Program>> {
  const folder = join(parent, "released-workers");
  mkdirSync(folder);
  return {
    typescript: { command: [process.execPath, releasedPath("test/simulation/system/worker.ts")] },
    python: {
      command: [await pythonWithTools(), releasedPath("test/clients/python/ledger_worker.py")],
      env: { PYTHONPATH: releasedPath("clients/python/src") },
    },
    go: { command: await releasedGo(folder, { module: "test/clients/go", name: "./ledger" }) },
    java: { command: await releasedJava(folder, "LedgerWorker") },
  };
}

/** The Redis user has only the permissions that docs/reference/redis.md lists. */
async function startStores(cleanup: AsyncDisposableStack) {
  const config = [`user onceward on >${PASSWORD} ${documentedAcl("inbox", "copy")}`];
  const redis = cleanup.adopt(await RedisServer.start({ tcp: true, args: AOF_ALWAYS, config }), (one) => one.remove());
  const postgres = cleanup.adopt(await PostgresServer.start(), (one) => one.remove());
  const database = await postgres.newDatabase();
  const postgresUrl = (user: string) => postgres.url(database, user).replace(`:${PASSWORD}`, "");
  return {
    redis,
    postgres,
    urls: { redis: `redis://onceward@127.0.0.1:${redis.port}`, postgres: postgresUrl(ROLE) },
    adminUrls: { redis: redis.tcpUrl(), postgres: postgresUrl("admin") },
    /** Restarts Redis with its configuration file, but without any data. */
    loseRedis: () => redis.restartEmpty(),
  };
}
