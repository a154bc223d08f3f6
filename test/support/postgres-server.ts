/** A PostgreSQL server of a test's own, which the test can crash, copy and promote, and PgBouncer in front of it. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  chownSync,
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { Client } from "pg";
import type { Host } from "../network/network.ts";
import { toolPath } from "./database.ts";
import { eventually } from "./eventually.ts";
import { SERVER_USER, toolEnvironment } from "./tools.ts";

export const ADMIN = "admin";
/** The sidecars' role. It is no superuser, and it owns its databases. */
export const ROLE = "sidecar";
export const PASSWORD = "s3cret-pw";
const START_MS_MAX = 120_000;

let programs: string | undefined;
let template: Promise<string> | undefined;

/** The folder of the server's programs. TEST_POSTGRES names that of another version. */
export function programFolder(): string {
  programs ??= process.env.TEST_POSTGRES ?? dirname(realpathSync(toolPath("postgres")));
  return programs;
}

function serverFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "onceward-pg-"));
  if (SERVER_USER !== undefined) chownSync(folder, SERVER_USER.uid, SERVER_USER.gid);
  return folder;
}

/** Connects until that works. */
async function untilAccepting(child: ChildProcess, connect: () => Promise<unknown>, log: () => string): Promise<void> {
  const connected = async () => (child.exitCode === null ? void (await connect()) : "exited");
  const fault = await eventually(connected, { timeout: START_MS_MAX }).catch((error: unknown) => error);
  if (fault !== undefined) throw new Error(`did not start: ${log()}`, { cause: fault });
}

export interface PostgresServerParts {
  /** Lines for postgresql.conf. */
  readonly settings?: readonly string[];
  /** Also listens on this port of the loopback interface. */
  readonly port?: number;
  /** Runs in this host's network namespace, and also listens on its address. */
  readonly host?: Host;
}

/** It listens on a Unix socket, so that no other process can take its address while it is stopped. */
export class PostgresServer {
  readonly folder = serverFolder();
  readonly data = join(this.folder, "data");
  readonly port: number;
  readonly #isOnLoopback: boolean;
  readonly #onExit = () => void this.#child?.kill("SIGQUIT");
  #host: Host | undefined;
  #child: ChildProcess | undefined;
  #databases = 0;

  private constructor(port: number | undefined) {
    this.port = port ?? 5432; // on a Unix socket, it is only a part of the file's name
    this.#isOnLoopback = port !== undefined;
    process.once("exit", this.#onExit);
  }

  static async start({ settings = [], port, host }: PostgresServerParts = {}): Promise<PostgresServer> {
    const server = new PostgresServer(port);
    server.#host = host;
    // Copying is much faster than initdb.
    template ??= (async () => {
      const first = new PostgresServer(undefined);
      process.once("exit", () => rmSync(first.folder, { recursive: true, force: true }));
      await first.#initialize();
      return first.data;
    })();
    await promisify(execFile)("cp", ["-a", await template, server.data]);
    server.allow(
      `local all ${ADMIN} trust`,
      `local replication ${ADMIN} trust`,
      "local all all scram-sha-256",
      `host all all ${host === undefined ? "127.0.0.1/32" : "samenet"} scram-sha-256`,
    );
    server.configure("shared_buffers = 32MB", ...settings);
    await server.resume();
    await server.sql(`CREATE ROLE ${ROLE} LOGIN PASSWORD '${PASSWORD}'`);
    return server;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** The path of its Unix socket. */
  get socket(): string {
    return join(this.folder, `.s.PGSQL.${this.port}`);
  }

  /** The server's main process and its children. Needs Linux. */
  get pids(): number[] {
    const isChild = (name: string) => {
      try {
        return readFileSync(`/proc/${name}/stat`, "utf8").split(") ").at(-1)?.split(" ")[1] === String(this.pid);
      } catch {
        return false; // it has exited
      }
    };
    if (this.#child?.exitCode !== null) return [];
    return [
      this.pid,
      ...readdirSync("/proc")
        .filter((name) => /^\d+$/.test(name) && isChild(name))
        .map(Number),
    ];
  }

  get log(): string {
    return readFileSync(join(this.folder, "log"), "utf8");
  }

  url(database = "postgres", user = ROLE): string {
    return `postgres://${user}:${PASSWORD}@${encodeURIComponent(this.folder)}:${this.port}/${database}`;
  }

  /** Returns the name of a new database that {@link ROLE} owns. */
  async newDatabase(): Promise<string> {
    const name = `store${++this.#databases}`;
    await this.sql(`CREATE DATABASE ${name} OWNER ${ROLE}`);
    return name;
  }

  /** Connects as a superuser. */
  async connect(database = "postgres"): Promise<Client> {
    const client = new Client({ host: this.folder, port: this.port, user: ADMIN, database, ssl: false });
    await client.on("error", () => {}).connect();
    return client;
  }

  /** Runs statements as a superuser, and returns the rows of the last one. */
  async sql<Row = Record<string, unknown>>(text: string, database = "postgres"): Promise<Row[]> {
    const client = await this.connect(database);
    try {
      return [await client.query(text)].flat().at(-1)?.rows ?? [];
    } finally {
      await client.end();
    }
  }

  /** These two take effect at the next start or {@link reload}. */
  configure(...settings: readonly string[]): void {
    appendFileSync(join(this.data, "postgresql.conf"), `${settings.join("\n")}\n`);
  }

  allow(...rules: readonly string[]): void {
    writeFileSync(join(this.data, "pg_hba.conf"), `${rules.join("\n")}\n`);
  }

  async reload(): Promise<void> {
    const loadedAt = async () => JSON.stringify(await this.sql("SELECT pg_conf_load_time()::text"));
    const before = await loadedAt();
    this.#child?.kill("SIGHUP");
    await eventually(async () => (await loadedAt()) !== before);
  }

  /** Writes a file that only the server can read, and returns its path. */
  file(name: string, text: string | Buffer): string {
    const path = join(this.folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    if (SERVER_USER !== undefined) chownSync(path, SERVER_USER.uid, SERVER_USER.gid);
    return path;
  }

  async resume(): Promise<void> {
    const address = this.#host?.address ?? (this.#isOnLoopback ? "127.0.0.1" : "");
    const listen = ["-k", this.folder, "-p", String(this.port), "-h", address];
    const serve = [join(programFolder(), "postgres"), "-D", this.data, ...listen] as const;
    // Entering a namespace needs root, so nsenter changes the user afterwards.
    const user = [`--setuid=${SERVER_USER?.uid}`, `--setgid=${SERVER_USER?.gid}`];
    const [program, ...args] = this.#host?.command(...user, ...serve) ?? serve;
    const log = openSync(join(this.folder, "log"), "a");
    const child = spawn(program, args, {
      ...(this.#host === undefined ? this.#options() : { env: toolEnvironment() }),
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.#child = child;
    await untilAccepting(
      child,
      () => this.sql("SELECT"),
      () => this.log,
    );
  }

  /** `SIGQUIT` is a crash: every process exits without writing anything. `SIGINT` is a clean shutdown. */
  async stop(signal: "SIGQUIT" | "SIGINT" = "SIGQUIT"): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null) return;
    child.kill(signal);
    await once(child, "exit");
  }

  /** Stops all its processes until the returned function is called. */
  freeze(): () => void {
    this.#child?.kill("SIGSTOP"); // first, so that it neither starts nor reaps a child
    const { pids } = this;
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    const thaw = () => {
      process.off("exit", thaw);
      for (const pid of pids.toReversed()) process.kill(pid, "SIGCONT");
    };
    process.once("exit", thaw);
    return thaw;
  }

  /** A base backup, which is not started. As a replica, it follows this server under the name `standby`. */
  async baseBackup({ asReplica = false, host }: { asReplica?: boolean; host?: Host } = {}): Promise<PostgresServer> {
    const copy = new PostgresServer(undefined);
    copy.#host = host;
    const from = ["-d", `host=${this.folder} port=${this.port} user=${ADMIN} application_name=standby`];
    await copy.#run("pg_basebackup", ...from, "-D", copy.data, "--no-sync", "-c", "fast", ...(asReplica ? ["-R"] : []));
    return copy;
  }

  /** Stops this server, and moves its data with `pg_upgrade` to a new one of the same version. */
  async upgraded(): Promise<PostgresServer> {
    const next = new PostgresServer(undefined);
    await this.stop("SIGINT");
    await next.#initialize();
    await next.#run("pg_upgrade", "-b", programFolder(), "-d", this.data, "-D", next.data, "-U", ADMIN);
    await next.resume();
    return next;
  }

  /** Not with `pg_promote()`, because a replica may cancel that query while it replays its log. */
  async promote(): Promise<void> {
    // A server that is promoted before it has tried to stream looks like a point-in-time recovery.
    await eventually(async () => (await this.sql("SELECT WHERE pg_last_wal_receive_lsn() IS NOT NULL")).length === 1);
    await this.#run("pg_ctl", "promote", "-D", this.data);
  }

  /** Runs one of PostgreSQL's client programs as a superuser, and returns its output. */
  client(program: string, ...args: readonly string[]): Promise<string> {
    return this.#run(program, "-h", this.folder, "-p", String(this.port), "-U", ADMIN, ...args);
  }

  async remove(): Promise<void> {
    await this.stop();
    process.off("exit", this.#onExit);
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #initialize(): Promise<void> {
    await this.#run("initdb", "-D", this.data, "-U", ADMIN, "--auth", "trust", "--no-sync", "-E", "UTF8");
  }

  #options() {
    return { ...SERVER_USER, cwd: this.folder, env: toolEnvironment() };
  }

  async #run(program: string, ...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(join(programFolder(), program), args, this.#options())).stdout;
  }
}

/** PgBouncer in transaction mode. Its few server connections make sure that its clients share them. */
export async function startPooler(first: PostgresServer) {
  const folder = serverFolder();
  const [config, users] = [join(folder, "pgbouncer.ini"), join(folder, "users")];
  const pointAt = (server: PostgresServer) => {
    const lines = [
      ...["[databases]", `* = host=${server.folder} port=${server.port}`, "[pgbouncer]", "listen_addr ="],
      ...[`unix_socket_dir = ${folder}`, "listen_port = 6432", "pool_mode = transaction", "default_pool_size = 4"],
      ...["auth_type = scram-sha-256", `auth_file = ${users}`, "server_login_retry = 0.1", "server_round_robin = 1"],
    ];
    writeFileSync(config, lines.join("\n"));
  };
  pointAt(first);
  writeFileSync(users, `"${ROLE}" "${PASSWORD}"\n`);
  // It changes its user itself, because that user may not be able to read the checkout.
  const user = SERVER_USER === undefined ? [] : ["-u", "nobody"];
  const child = spawn(toolPath("pgbouncer"), ["-q", ...user, config], { cwd: folder, stdio: "ignore" });
  const kill = () => void child.kill("SIGKILL");
  process.once("exit", kill);
  // The socket's file exists before PgBouncer listens on it.
  const connect = () => {
    const socket = createConnection(join(folder, ".s.PGSQL.6432"));
    return once(socket, "connect").finally(() => socket.destroy());
  };
  await untilAccepting(child, connect, () => "PgBouncer");
  return {
    url: (database: string) =>
      `postgres://${ROLE}:${PASSWORD}@${encodeURIComponent(folder)}:6432/${database}?pgbouncer=true`,
    /** Sends new transactions to another server, without closing the clients' connections. */
    pointAt(server: PostgresServer): void {
      pointAt(server);
      child.kill("SIGHUP");
    },
    async remove(): Promise<void> {
      process.off("exit", kill);
      kill();
      await once(child, "exit");
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
