/** Makes sure that the PHP example's test has PHP, its PostgreSQL driver and its linter. */
import { spawnSync } from "node:child_process";
import { canInstall, install, onPath } from "./support/apt.ts";

const PACKAGES = ["php-cli", "php-pgsql", "php-codesniffer"] as const;

function areThere(): boolean {
  return spawnSync("php", ["--ri", "pdo_pgsql"], { timeout: 30_000 }).status === 0 && onPath("phpcs") !== undefined;
}

if (!areThere() && !(canInstall() && install(...PACKAGES) && areThere())) {
  process.stderr.write(`The PHP example needs PHP 8.1 or later: install Debian's packages ${PACKAGES.join(", ")}.\n`);
  process.exitCode = 1;
}
