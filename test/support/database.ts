/** Databases for effects to happen in: private servers on a Unix socket each, stopped by their pid. */
import { type ChildProcessByStdio, spawn, spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { findTool } from "./tools.ts";

/** No database server runs as root; this user has no rights on any system. */
const NOBODY = 65_534;
const START_MS_MAX = 30_000;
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

/** A program's real path: the user it runs as may not be able to read this checkout. */
export function toolPath(name: string): string {
  const file = findTool(name);
  if (file === undefined) throw new Error(`${name} is missing: npm run test:all installs it, or says what to install`);
  return realpathSync(file);
}

/** With a port, PostgreSQL also listens on the loopback interface. */
export async function startDatabase(kind: DatabaseKind, port?: number): Promise<RunningDatabase> {
  const path = mkdtempSync(join(tmpdir(), `onceward-${kind}-`));
  const remove = () => rmSync(path, { recursive: true, force: true });
  if (kind === "sqlite") return { place: { kind, path: join(path, "accounts.db") }, stop: async () => remove() };
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
  if (user !== undefined) chownSync(path, user.uid, user.gid);
  const child = kind === "postgres" ? startPostgres(path, user, port) : startMariadb(path, user);
  const ended = new Promise((resolve) => child.once("error", resolve).once("close", resolve));
  const stop = async () => {
    end(child);
    await ended;
    remove();
  };
  try {
    await ready(child);
  } catch (error) {
    await stop();
    throw error;
  }
  return { place: { kind, path }, stop };
}

type ServerProcess = ChildProcessByStdio<null, null, Readable>;
/** What both servers say on stderr once they serve. */
const READY = /ready (to accept|for) connections/;

/** Whom a server runs as; undefined = whoever runs the tests. */
type User = { readonly uid: number; readonly gid: number } | undefined;

function startPostgres(folder: string, user: User, port: number | undefined): ServerProcess {
  const data = join(folder, "data");
  const options = { ...user, cwd: folder, env: { LC_ALL: "C" } };
  const args = ["-D", data, "-U", "test", "--auth", "trust", "--no-sync"];
  const made = spawnSync(toolPath("initdb"), args, { ...options, encoding: "utf8", timeout: START_MS_MAX });
  if (made.status !== 0) throw new Error(`initdb failed: ${made.stdout}${made.stderr}`);
  const tcp = port === undefined ? ["-c", "listen_addresses="] : ["-h", "127.0.0.1", "-p", String(port)];
  const where = ["-D", data, "-k", folder, ...tcp];
  return spawn(toolPath("postgres"), where, { ...options, stdio: ["ignore", "ignore", "pipe"] });
}

/** Without any table of rights, which would take a script of its own to make. */
function startMariadb(folder: string, user: User): ServerProcess {
  // A folder in the server's own is a database.
  const database = join(folder, DATABASE);
  mkdirSync(database);
  if (user !== undefined) chownSync(database, user.uid, user.gid);
  const where = [`--datadir=${folder}`, `--socket=${join(folder, "socket")}`, "--skip-networking"];
  const args = ["--no-defaults", ...where, "--skip-grant-tables", "--innodb-log-file-size=8M"];
  const options = { ...user, cwd: folder, env: { LC_ALL: "C" } };
  return spawn(toolPath("mariadbd"), args, { ...options, stdio: ["ignore", "ignore", "pipe"] });
}

/** The one signal at which both servers end at once and leave nothing behind. */
function end(child: ServerProcess): boolean {
  return child.kill("SIGQUIT");
}

/** Resolves once the server says so; from then on its words are let go. */
async function ready(child: ServerProcess): Promise<void> {
  const stray = () => end(child);
  process.once("exit", stray);
  child.once("exit", () => process.off("exit", stray));
  const late = setTimeout(stray, START_MS_MAX);
  const said: string[] = [];
  for await (const line of createInterface(child.stderr)) {
    said.push(line);
    if (READY.test(line)) break;
  }
  clearTimeout(late);
  if (!READY.test(said.at(-1) ?? "")) throw new Error(`the database did not start: ${said.join("\n")}`);
  child.stderr.resume();
}
