/** Databases for effects to happen in: private servers on a Unix socket each, stopped by their pid. */
import { type ChildProcessByStdio, execFile, spawn } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { promisify } from "node:util";
import { afterRunning } from "../../src/base/wait.ts";
import { findTool, SERVER_USER, toolEnvironment } from "./tools.ts";

const START_MS_MAX = 120_000;
/** What the database is called in a server that has to have a name for it. */
export const DATABASE = "postgres";

export type DatabaseKind = "sqlite" | "postgres" | "mariadb";

/** What a process has to know to open one. */
export interface DatabasePlace {
  readonly kind: DatabaseKind;
  /** The file of SQLite, or the folder that holds a server's socket. */
  readonly path: string;
}

export interface RunningDatabase {
  readonly place: DatabasePlace;
  stop(): Promise<void>;
}

export function toolPath(name: string): string {
  const file = findTool(name);
  if (file !== undefined) return file;
  throw new Error(`${name} is missing or does not run: npm run test:all installs it, or says what to install`);
}

/** With a port, PostgreSQL also listens on the loopback interface. */
export async function startDatabase(kind: DatabaseKind, port?: number): Promise<RunningDatabase> {
  const path = mkdtempSync(join(tmpdir(), `onceward-${kind}-`));
  const remove = () => rmSync(path, { recursive: true, force: true });
  if (kind === "sqlite") return { place: { kind, path: join(path, "accounts.db") }, stop: async () => remove() };
  giveToServer(path);
  const child = kind === "postgres" ? await startPostgres(path, port) : startMariadb(path);
  const end = () => quit(child, join(path, PID_FILE));
  const ended = new Promise((resolve) => child.once("error", resolve).once("close", resolve));
  const stop = async () => {
    end();
    await ended;
    remove();
  };
  try {
    await ready(child, end);
  } catch (error) {
    await stop();
    throw error;
  }
  return { place: { kind, path }, stop };
}

type ServerProcess = ChildProcessByStdio<null, null, Readable>;
/** What both servers say on stderr once they serve. */
const READY = /ready (to accept|for) connections/;

const PID_FILE = "server.pid";

function giveToServer(folder: string): void {
  if (SERVER_USER !== undefined) chownSync(folder, SERVER_USER.uid, SERVER_USER.gid);
}

async function startPostgres(folder: string, port: number | undefined): Promise<ServerProcess> {
  const data = join(folder, "data");
  const options = { ...SERVER_USER, cwd: folder, env: toolEnvironment() };
  const args = ["-D", data, "-U", "test", "--auth", "trust", "--no-sync"];
  await promisify(execFile)(toolPath("initdb"), args, { ...options, timeout: START_MS_MAX });
  const tcp = port === undefined ? ["-c", "listen_addresses="] : ["-h", "127.0.0.1", "-p", String(port)];
  const where = ["-D", data, "-k", folder, "-c", `external_pid_file=${join(folder, PID_FILE)}`, ...tcp];
  return spawn(toolPath("postgres"), where, { ...options, stdio: ["ignore", "ignore", "pipe"] });
}

/** Without any table of rights, which would take a script of its own to make. */
function startMariadb(folder: string): ServerProcess {
  // A folder in the server's own is a database.
  const database = join(folder, DATABASE);
  mkdirSync(database);
  giveToServer(database);
  const where = [`--datadir=${folder}`, `--socket=${join(folder, "socket")}`, "--skip-networking"];
  const pidFile = `--pid-file=${join(folder, PID_FILE)}`;
  const args = ["--no-defaults", ...where, pidFile, "--skip-grant-tables", "--innodb-log-file-size=8M"];
  const options = { ...SERVER_USER, cwd: folder, env: toolEnvironment() };
  return spawn(toolPath("mariadbd"), args, { ...options, stdio: ["ignore", "ignore", "pipe"] });
}

/** Both servers exit immediately on SIGQUIT. The child may be a wrapper that does not forward signals. */
function quit(child: ServerProcess, pidFile: string): void {
  if (child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(Number.parseInt(readFileSync(pidFile, "utf8"), 10), "SIGQUIT");
  } catch {
    child.kill("SIGQUIT"); // The server has not written the file yet, or is exiting.
  }
}

/** Resolves once the server says so; from then on its words are let go. */
async function ready(child: ServerProcess, end: () => void): Promise<void> {
  process.once("exit", end);
  child.once("exit", () => process.off("exit", end));
  // A plain timer would stop a server that became ready while this process was blocked.
  const cancelLimit = afterRunning(START_MS_MAX, end);
  const said: string[] = [];
  for await (const line of createInterface(child.stderr)) {
    said.push(line);
    if (READY.test(line)) break;
  }
  cancelLimit();
  if (!READY.test(said.at(-1) ?? "")) throw new Error(`the database did not start: ${said.join("\n")}`);
  child.stderr.resume();
}
