import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { startDatabase, toolPath } from "./database.ts";
import { freshFolder } from "./sidecar.ts";
import { openSql } from "./sql.ts";
import { findTool, hasTool, SERVER_USER } from "./tools.ts";

afterEach(() => vi.unstubAllEnvs());

/** A folder with these shell scripts. */
function folderWith(scripts: Readonly<Record<string, string>>): string {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  chmodSync(path, 0o755);
  for (const [name, script] of Object.entries(scripts)) {
    writeFileSync(join(path, name), `#!/bin/sh\n${script}\n`);
    chmodSync(join(path, name), 0o755);
  }
  return path;
}

const postgres = (version: string) => `echo "postgres (PostgreSQL) ${version}"`;
const POSTGRES = { postgres: postgres("15.4"), initdb: postgres("15.4"), psql: postgres("17.1") };
const mariadbd = (version: string) => `echo "$0  Ver ${version}-MariaDB for Linux"`;

it.each<[string, string, Record<string, string>, boolean]>([
  ["postgres", "complete", POSTGRES, true],
  ["postgres", "a beta", { ...POSTGRES, postgres: postgres("19beta1"), initdb: postgres("19beta1") }, true],
  ["postgres", "without its client", { postgres: POSTGRES.postgres, initdb: POSTGRES.initdb }, false],
  ["postgres", "without initdb", { postgres: POSTGRES.postgres, psql: POSTGRES.psql }, false],
  ["postgres", "with a wrapper that finds no client", { ...POSTGRES, psql: "exit 1" }, false],
  ["postgres", "with the initdb of another version", { ...POSTGRES, initdb: postgres("16.1") }, false],
  ["postgres", "too old", { ...POSTGRES, postgres: postgres("9.6.24"), initdb: postgres("9.6.24") }, false],
  ["mariadbd", "complete", { mariadbd: mariadbd("10.11.6"), mariadb: "true" }, true],
  ["mariadbd", "too old", { mariadbd: mariadbd("10.4.32"), mariadb: "true" }, false],
  ["mariadbd", "without its client", { mariadbd: mariadbd("11.4.2") }, false],
  ["chromium", "a stub that asks to install it", { chromium: "exit 1" }, false],
])("%s, %s, is used only if it works", (name, _how, scripts, isUsable) => {
  expect(hasTool(name, [folderWith(scripts)])).toBe(isUsable);
});

it("passes over a folder, a dangling link and a broken shim with the program's name", () => {
  const [directory, dangling] = [folderWith({}), folderWith({})];
  mkdirSync(join(directory, "chromium"));
  symlinkSync("removed", join(dangling, "chromium"));
  const [broken, working] = [folderWith({ chromium: "exit 127" }), folderWith({ chromium: "true" })];
  expect(findTool("chromium", [directory, dangling, broken, working])).toBe(join(working, "chromium"));
});

it("uses a server in root's private folder only through a link that leads out of it", ({ skip }) => {
  skip(SERVER_USER === undefined, "only root starts servers as another user");
  const [installed, linked, shared] = [folderWith(POSTGRES), folderWith({}), folderWith(POSTGRES)];
  for (const name of Object.keys(POSTGRES)) symlinkSync(join(shared, name), join(linked, name));
  for (const folder of [installed, linked]) chmodSync(folder, 0o700);
  expect([hasTool("postgres", [installed]), hasTool("postgres", [linked])]).toEqual([false, true]);
});

it.for([
  ["postgres", "postgres", ["postgres", "initdb", "psql"]],
  ["mariadb", "mariadbd", ["mariadbd", "mariadb"]],
] as const)("starts, queries and stops %s through links to one wrapper", async ([kind, server, names], { skip }) => {
  skip(!hasTool(server), `needs ${server}`);
  // Like Debian's pg_wrapper it goes by its name, and like some shims it needs a variable and does not use exec.
  const cases = names.map((name) => `${name}) '${toolPath(name)}' "$@" ;;`).join("\n");
  const folder = folderWith({
    wrapper: `[ -n "$SHIM_ROOT" ] && case "$(basename "$0")" in\n${cases}\n*) false ;; esac\nexit $?`,
  });
  for (const name of names) symlinkSync("wrapper", join(folder, name));
  vi.stubEnv("PATH", [folder, process.env.PATH].join(delimiter));
  vi.stubEnv("SHIM_ROOT", folder);
  vi.stubEnv("PGPORT", "1");
  expect(names.map(toolPath)).toEqual(names.map((name) => join(folder, name)));

  const { place, stop } = await startDatabase(kind);
  const sql = openSql(place);
  const answer = await sql.run("SELECT 6 * 7;").finally(() => {
    sql.close();
    return stop();
  });
  expect(answer.rows).toEqual(["42"]);
});
