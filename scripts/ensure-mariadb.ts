/**
 * Makes sure that tests can start `mariadbd` and `mariadb` by name. Debian's package `mariadb-server` would also start
 * a service on port 3306; the two packages below hold these programs, and start nothing.
 */
import { findTool } from "../test/support/tools.ts";
import { BIN, canInstall, install, linkTool, pathFolders } from "./support/apt.ts";

const PACKAGES = ["mariadb-server-core", "mariadb-client-core"] as const;
/** Debian's folder for servers, which is only on root's PATH. */
const SERVERS = "/usr/sbin";

/** True when both can now be started by name from any npm script. */
function areThere(): boolean {
  const folders = [...pathFolders().filter((folder) => folder !== BIN), SERVERS];
  const [server, client] = [findTool("mariadbd", folders), findTool("mariadb", folders)];
  if (server === undefined || client === undefined) return false;
  linkTool("mariadbd", server);
  linkTool("mariadb", client);
  return true;
}

if (!areThere() && !(canInstall() && install(...PACKAGES) && areThere())) {
  process.stderr.write(`Tests need MariaDB 10.5 or later: install Debian's packages ${PACKAGES.join(" and ")}.\n`);
  process.exitCode = 1;
}
