/** One connection to a database, whatever that is: a statement at a time, as a service would. */
import { spawn } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { DatabaseSync } from "node:sqlite";
import { DATABASE, type DatabasePlace, toolPath } from "./database.ts";
import { toolEnvironment } from "./tools.ts";

/** Longest wait for another transaction, ms. */
const BUSY_MS_MAX = 20_000;
/** What a client prints after the lines of each answer, before the number of rows. */
const END = "answered: ";

interface Answer {
  /** Rows that were written; means nothing after a SELECT. */
  readonly changed: number;
  /** Rows that were read, a line each. */
  readonly rows: readonly string[];
}

export interface Sql {
  run(statement: string): Promise<Answer>;
  close(): void;
}

/** With each `:name` replaced by its value, as a driver does it. */
export function withValues(statement: string, values: Readonly<Record<string, string | number>>): string {
  return statement.replace(/(?<!:):([a-z]+)/g, (_, name: string) => {
    const value = values[name];
    if (value === undefined) throw new Error(`no value for :${name}`);
    return typeof value === "number" ? String(value) : `'${value.replaceAll("'", "''")}'`;
  });
}

export function openSql({ kind, path }: DatabasePlace): Sql {
  if (kind === "sqlite") return openSqlite(path);
  if (kind === "postgres") {
    const args = ["-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-h", path, "-U", "test", DATABASE];
    return openShell("psql", args, `\\echo ${END}:ROW_COUNT`);
  }
  const args = ["--no-defaults", "--batch", "--skip-column-names", "--unbuffered", "--socket", join(path, "socket")];
  return openShell("mariadb", [...args, DATABASE], `SELECT CONCAT('${END}', ROW_COUNT());`);
}

function openSqlite(path: string): Sql {
  const database = new DatabaseSync(path, { timeout: BUSY_MS_MAX });
  return {
    async run(statement) {
      const prepared = database.prepare(statement);
      if (prepared.columns().length === 0) return { changed: Number(prepared.run().changes), rows: [] };
      return { changed: 0, rows: prepared.all().map((row) => Object.values(row).join("|")) };
    },
    close: () => database.close(),
  };
}

/** The server's own client, which is as good a caller as any driver. */
function openShell(program: string, args: readonly string[], end: string): Sql {
  const child = spawn(toolPath(program), args, { cwd: tmpdir(), env: toolEnvironment() });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  let complaint = "";
  child.stderr.on("data", (chunk) => {
    complaint += chunk;
  });
  // It ends at the first error: what it does not read any more is told by the lines that do not come.
  child.stdin.on("error", () => {});
  return {
    async run(statement) {
      child.stdin.write(`${statement}\n${end}\n`);
      const rows: string[] = [];
      for (;;) {
        const { done, value = "" } = await lines.next();
        if (done) throw new Error(`${program} has ended at "${statement}": ${complaint}`);
        if (value.startsWith(END)) return { changed: Number(value.slice(END.length)), rows };
        rows.push(value);
      }
    },
    close: () => child.stdin.end(),
  };
}
