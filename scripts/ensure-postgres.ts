/**
 * Makes sure that tests can start `initdb`, `postgres` and `psql` by name; Debian keeps them beside the PATH. Its
 * package would also make a database of its own and serve it on port 5432, at once and after each boot, unless it is
 * told not to, which it is for as long as it is being installed.
 */
import { globSync, mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasTool, POSTGRES_MAJOR_MIN } from "../test/support/tools.ts";
import { canInstall, install, linkTool, onPath } from "./support/apt.ts";

const PROGRAMS = ["initdb", "postgres", "psql"] as const;
/** Read by Debian's package when it is installed. */
const NO_DATABASE = "/etc/postgresql-common/createcluster.d/onceward-tests.conf";

/** True when all three can now be started by name from any npm script. */
function areThere(): boolean {
  const installed = onPath("postgres");
  const onThePath = installed === undefined ? [] : [dirname(realpathSync(installed)), dirname(installed)];
  const newestFirst = globSync("/usr/lib/postgresql/*/bin").sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  const folder = [...newestFirst, ...onThePath].find((one) => hasTool("postgres", [one]));
  if (folder === undefined) return false;
  for (const name of PROGRAMS) linkTool(name, join(folder, name));
  return true;
}

function installWithoutDatabase(): boolean {
  mkdirSync(dirname(NO_DATABASE), { recursive: true });
  writeFileSync(NO_DATABASE, "create_main_cluster = false\n");
  try {
    return install("postgresql");
  } finally {
    rmSync(NO_DATABASE);
  }
}

if (!areThere() && !(canInstall() && installWithoutDatabase() && areThere())) {
  process.stderr.write(`Tests need PostgreSQL ${POSTGRES_MAJOR_MIN} or later: install Debian's package postgresql.\n`);
  process.exitCode = 1;
}
